"""Run a service whose minutely and hourly tasks are accelerated as much as its configurable polling.

The benchmark runs this instead of ``esrbridge admin serve``; the process is otherwise the same.
"""

import sys
from importlib import import_module
from typing import Final

from shared.platform.service.runtime import serve

SPEEDUP: Final = 200


def shorten_intervals() -> None:
    """Shorten our polling intervals: the module constants whose names end with INTERVAL_SECONDS."""
    for name, module in list(sys.modules.items()):
        if name.startswith(("shared.", "services.")):
            for key, value in list(vars(module).items()):
                if key.endswith("INTERVAL_SECONDS") and isinstance(value, float) and value >= 60:
                    setattr(module, key, value / SPEEDUP)


if __name__ == "__main__":
    main = import_module(f"services.{sys.argv[1]}.main")
    shorten_intervals()
    serve(main.NAME, main.build)
