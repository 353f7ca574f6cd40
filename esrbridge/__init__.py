"""The command line and the embedded mode: the only place that wires several services together.

The sibling packages (``services``, ``shared``, ``sandbox``) have common names, so they are installed in a folder inside
this package (see ``pyproject.toml``). Our own processes search it first; other programs search it last, through
``esrbridge.pth``, so that their own packages are not shadowed.
"""

import sys
from pathlib import Path

_HERE = Path(__file__).parent


def look_here_first() -> None:
    """Make ``shared``, ``services`` and ``sandbox`` resolve to this release's packages.

    Call this before importing them if the environment contains another package with one of these names.
    """
    installed = _HERE / "_packages"
    packages_path = str(installed if installed.is_dir() else _HERE.parent)
    sys.path[:] = [packages_path, *(entry for entry in sys.path if entry != packages_path)]


def _is_esrbridge_process() -> bool:
    """Return whether this process was started as ``esrbridge`` or ``python -m esrbridge...``."""
    if sys.argv[0] == "-m":  # argv[0] is "-m" while Python is locating the module
        module = sys.orig_argv[sys.orig_argv.index("-m") + 1] if "-m" in sys.orig_argv else ""
        return module.partition(".")[0] == "esrbridge"
    return Path(sys.argv[0]).stem == "esrbridge"


if _is_esrbridge_process():
    look_here_first()
