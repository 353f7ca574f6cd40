"""What has to be sent for the site to hold a day in a profile field.

Totara's API adds a day before it goes from the service account's time zone to UTC, so that a day comes out one late
where that zone is not ahead of UTC, in London all winter. The zone cannot be asked for. So it is looked at what came
back, and the day before is sent where that makes it right.
"""

from datetime import date, timedelta

_MONTH = slice(5, 7)


class SiteDates:
    """Which days come out late at one site. Of a day not tried yet, others of its month give the best guess."""

    def __init__(self) -> None:
        self._days: dict[str, bool] = {}
        self._months: dict[str, bool] = {}

    def sent(self, day: str) -> str:
        """Return the day to send for an ISO day that is wanted."""
        late = self._late(day) and day > date.min.isoformat()
        return (date.fromisoformat(day) - timedelta(days=1)).isoformat() if late else day

    def learn(self, wanted: str) -> None:
        """A day came out otherwise than wanted: it is not as was thought."""
        self._days[wanted] = self._months[wanted[_MONTH]] = not self._late(wanted)

    def _late(self, day: str) -> bool:
        return self._days.get(day, self._months.get(day[_MONTH], False))
