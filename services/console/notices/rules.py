"""Which notifications a channel is due. No I/O here.

An alert names each cause once, however many records it has, and its resolution is reported too. The morning summary
lists every open issue, or says that there is none.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from typing import Final, Literal

from shared.attention.matters import Cause, Matter, What
from shared.clock import LONDON
from shared.config.notices import Place

Kind = Literal["alert", "over", "summary"]

ALERT_DELAY: Final = timedelta(minutes=10)
ALERT_DELAYS: Final[Mapping[What, timedelta]] = {What.LMS_WAITS: timedelta(hours=1), What.FILE_HELD: timedelta(hours=1)}
"""How long an issue lasts before its alert: many end unaided, such as an LMS that is being updated."""


@dataclass(frozen=True, slots=True)
class Found:
    """An issue, and since when the bridge has known of it."""

    matter: Matter
    found_at: datetime

    @property
    def cause(self) -> Cause:
        """What an alert is sent once for."""
        return self.matter.cause


@dataclass(frozen=True, slots=True)
class Notice:
    """The content of a notification."""

    kind: Kind
    matters: Sequence[Matter]
    unread: Sequence[str] = ()
    """Services that did not respond, so their issues are unknown."""
    day: date | None = None
    """The day whose summary it is."""


@dataclass(frozen=True, slots=True)
class Due:
    """What a channel is due now, with the causes that these notifications alert to and resolve."""

    notices: Sequence[Notice]
    told: Collection[Cause] = ()
    over: Collection[Cause] = ()


def due(
    place: Place,
    found: Iterable[Found],
    told: Collection[Cause],
    unread: Sequence[str],
    last_summary: date | None,
    now: datetime,
    *,
    one_shot: bool = False,
) -> Due:
    """Return the notifications that a channel is due now. ``alerted``: the causes it has had an alert for.

    A ``one_shot`` run cannot wait: it alerts without delay, and before the summary's time it sends yesterday's summary
    if that was missed. Otherwise a run scheduled for six o'clock would never send one.
    """
    local = now.astimezone(LONDON)
    time, issues = local.strftime("%H:%M"), {issue.cause: issue for issue in found}
    notices: list[Notice] = []
    if place.summary and (one_shot or time >= place.summary):
        day = local.date() - timedelta(days=0 if time >= place.summary else 1)
        if last_summary is None or last_summary < day:
            notices.append(Notice("summary", [issue.matter for issue in issues.values()], unread, day))
    if place.quiet is not None and place.quiet.holds(time):
        return Due(notices)
    new = [
        issue
        for cause, issue in issues.items()
        if cause not in told and issue.matter.what in place.alerts and (one_shot or _has_lasted(issue, now))
    ]
    over = [] if unread else [cause for cause in told if cause not in issues]
    if new:
        notices.append(Notice("alert", [issue.matter for issue in new]))
    if over:
        notices.append(Notice("over", [Matter(vpd, what, 0, code) for vpd, what, code in sorted(over)]))
    return Due(notices, [issue.cause for issue in new], over)


def _has_lasted(issue: Found, now: datetime) -> bool:
    return now - issue.found_at >= ALERT_DELAYS.get(issue.matter.what, ALERT_DELAY)
