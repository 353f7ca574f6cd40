"""Run a service whose business clock is the modification time of a file that the benchmark controls.

The benchmark runs this instead of ``esrbridge admin serve``. Polls of the LMS also fall due when that clock moves on;
the process is otherwise the same.
"""

import os
import sys
import time
from datetime import datetime
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import Final
from unittest.mock import patch

from shared.common.clock import LONDON, SystemClock
from shared.network.transport.poller import PollSettings
from shared.platform.service.runtime import serve

NAME: Final = "clock"


def set_clock(folder: Path, now: datetime) -> None:
    """Atomically set the clock of all services that use this folder."""
    staged = folder / f"{NAME}.next"
    staged.touch()
    os.utime(staged, (now.timestamp(), now.timestamp()))
    staged.replace(folder / NAME)


if __name__ == "__main__":
    main = import_module(f"services.{sys.argv[1]}.main")
    clock = Path(os.environ["ESRBRIDGE_FILES"]) / NAME
    if main.NAME == "ingest":
        pace = partial(PollSettings, clock=lambda: time.monotonic() + clock.stat().st_mtime)
        patch("services.ingest.lms.readers.PollSettings", pace).start()
    with patch.object(SystemClock, "now", lambda _: datetime.fromtimestamp(clock.stat().st_mtime, LONDON)):
        serve(main.NAME, main.build)
