"""The command line and the embedded mode: the only place that wires several services together.

The sibling packages (``services``, ``shared``, ``sandbox``) have common names, so they are installed in a folder inside
this package (see ``pyproject.toml``). Our own processes search it first; other programs search it last, through
``esrbridge.pth``, so that their own packages are not shadowed.
"""

import sys
from pathlib import Path

_HERE = Path(__file__).parent


def look_here_first() -> None:
    """Take ``shared``, ``services`` and ``sandbox`` from this release, whatever else is installed.

    For programs that import them and share their environment with a package of such a name.
    """
    installed = _HERE / "_packages"
    packages_path = str(installed if installed.is_dir() else _HERE.parent)
    sys.path[:] = [packages_path, *(entry for entry in sys.path if entry != packages_path)]


def _is_esrbridge_process() -> bool:
    """Whether this process was started as ``esrbridge``, or as ``python -m esrbridge...``."""
    if sys.argv[0] == "-m":  # so it is while Python looks for the module
        module = sys.orig_argv[sys.orig_argv.index("-m") + 1] if "-m" in sys.orig_argv else ""
        return module.partition(".")[0] == "esrbridge"
    return Path(sys.argv[0]).stem == "esrbridge"


if _is_esrbridge_process():
    look_here_first()
