"""Works around Totara's off-by-one error when it stores a date in a profile field.

Totara's API adds a day before converting from the service account's time zone to UTC, so dates come out a day late if
that zone is not ahead of UTC, as in London all winter. The zone cannot be queried, so we check the stored date and send
the previous day where that corrects it.
"""

from datetime import date, timedelta

_MONTH = slice(5, 7)


class DateCorrector:
    """Tracks which dates one site stores a day late. An untried date is guessed from others in its month."""

    def __init__(self) -> None:
        self._days: dict[str, bool] = {}
        self._months: dict[str, bool] = {}

    def date_to_send(self, day: str) -> str:
        """Return the date to send so that the site stores this ISO date."""
        late = self._is_stored_late(day) and day > date.min.isoformat()
        return (date.fromisoformat(day) - timedelta(days=1)).isoformat() if late else day

    def record_mismatch(self, day: str) -> None:
        """Record that a date was stored wrongly, reversing the guess for it and its month."""
        self._days[day] = self._months[day[_MONTH]] = not self._is_stored_late(day)

    def _is_stored_late(self, day: str) -> bool:
        return self._days.get(day, self._months.get(day[_MONTH], False))
