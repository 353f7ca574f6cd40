"""Fixed values for the Totara drivers."""

from datetime import datetime
from typing import Final

from shared.common.clock import LONDON, FixedClock

RELEASED: Final = (
    '{"last_log_id": 0, "last_time": 1795328100, "shipments": {"org": [], "user": [[{"key": "999-1", "quiet": false}]]}'
    ', "rows": {"org:W1": ["97bc6dfcf7769a37017c90dc46998cab", 1795327200], '
    '"user:999-1": ["af7b992d923fb605290a51faee9bd02a", 1795328100]}, "items": {"org:W1": true}, "heard": []}'
)
CLOCK = FixedClock(datetime(2026, 11, 22, 6, tzinfo=LONDON))
