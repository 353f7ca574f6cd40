"""Days and timestamps as the plugins of both LMSs exchange them."""

from datetime import date, datetime, time
from functools import lru_cache
from zoneinfo import ZoneInfo


class SiteCalendar:
    """Converts between epoch seconds and days in the site's time zone. 0 and the empty string mean "not set"."""

    def __init__(self, zone: str) -> None:
        self.zone = zone

    def to_day(self, seconds: int) -> str:
        """Return the ISO day of a timestamp."""
        return self.to_timestamp_text(seconds)[: len("YYYY-MM-DD")]

    def to_timestamp_text(self, seconds: int) -> str:
        """Return an ISO timestamp with its offset."""
        return _format_timestamp(seconds, self.zone) if seconds > 0 else ""

    def to_midnight(self, day: str) -> int:
        """Return the first second of an ISO day, or 0 if it is not a valid date."""
        if not is_day(day):
            return 0
        return int(datetime.combine(date.fromisoformat(day), time(), ZoneInfo(self.zone)).timestamp())


def is_day(text: str) -> bool:
    """Whether a text is a valid date as YYYY-MM-DD. The plugins accept none of ISO 8601's other forms."""
    try:
        return date.fromisoformat(text).isoformat() == text
    except ValueError:
        return False


@lru_cache(maxsize=20_000)
def _format_timestamp(seconds: int, zone: str) -> str:
    return datetime.fromtimestamp(seconds, ZoneInfo(zone)).isoformat()
