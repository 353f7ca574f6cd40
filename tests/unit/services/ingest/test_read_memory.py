"""A poll holds all of its statuses at once, and a large trust's first has 180,000."""

import json
import tracemalloc

from services.ingest.lms.reader_store import _format_statuses
from shared.lms.products.totara.reader import _to_status
from shared.lms.status_feed import _drop_superseded

ROWS = 5_000
MAX_BYTES_PER_ROW = 450
ITEM = {
    "certification": "FIRE-2Y",
    "status": "certified",
    "completed_at": "2026-03-02T00:00:00+00:00",
    "expires_on": "2028-03-02",
    "window_opens_on": "2027-12-02",
    "origin": "bridge",
    "replaces": "",
    "relisted": False,
    "basis": "",
}


def test_status_takes_little_more_memory_than_its_line():
    items = [json.dumps(ITEM | {"user": f"901-{9_000_000 + number // 10}"}) for number in range(ROWS)]
    tracemalloc.start()
    try:
        statuses = [_to_status(json.loads(item)) for item in items]
        _format_statuses(_drop_superseded(statuses), "a cursor", is_relisted=False)
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak / ROWS < MAX_BYTES_PER_ROW
