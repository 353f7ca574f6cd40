"""Run ``ingest`` without an in-flight limit, to measure file to broker with no consumers.

The benchmark runs this instead of ``esrbridge admin serve ingest``; the process is otherwise the same.
"""

from typing import Final

from services.ingest import main
from services.ingest.splitting import splitter
from shared.platform.service.runtime import serve

UNLIMITED: Final = 100_000_000

if __name__ == "__main__":
    splitter.MAX_IN_FLIGHT = splitter.MAX_IN_FLIGHT_SHARED = UNLIMITED  # type: ignore[misc]
    serve(main.NAME, main.build)
