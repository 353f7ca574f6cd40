"""A service whose jobs by the minute or the hour come round as many times as often as those it is told to hasten.

Run by the benchmark in place of ``esrbridge serve``; otherwise the same process.
"""

import sys
from importlib import import_module
from typing import Final

from shared.platform.service.runtime import serve

HASTE: Final = 200


def hasten() -> None:
    """Divide each pause of ours: by our names that end with EVERY, and are seconds."""
    for name, module in list(sys.modules.items()):
        if name.startswith(("shared.", "services.")):
            for key, value in list(vars(module).items()):
                if key.endswith("EVERY") and isinstance(value, float):
                    setattr(module, key, value / HASTE)


if __name__ == "__main__":
    main = import_module(f"services.{sys.argv[1]}.main")
    hasten()
    serve(main.NAME, main.build)
