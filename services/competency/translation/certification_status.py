"""A person's status for each LMS certification, from everything the LMS has reported. No I/O.

A report shows the current completion, a history shows earlier ones, and a completion file lists them singly. Totara
clears a certification's dates when it expires, so they are retained here.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import date, datetime
from typing import Final

from services.competency.renewal.periods import midnight, to_utc, uk_day
from services.competency.renewal.predict import TotaraCertificationState, TotaraStatus
from services.competency.translation.training_records import Completion, ReportRow
from shared.facts import Version

_STATES: Final = {
    "assigned": TotaraStatus.ASSIGNED,
    "certified": TotaraStatus.CERTIFIED,
    "window-open": TotaraStatus.WINDOW_OPEN,
    "expired": TotaraStatus.EXPIRED,
}


@dataclass(frozen=True, slots=True)
class CertificationStatus:
    """A person's status for one certification.

    ``row`` is the newest report row, if any. ``days`` holds the UK dates of all known completions. ``last_expiry`` is
    the latest expiry the LMS ever showed. ``completions`` holds each reported timestamp and expiry.
    """

    row: ReportRow | None = None
    days: frozenset[date] = frozenset()
    last_expiry: date | None = None
    completions: frozenset[tuple[datetime, date | None]] = field(default=frozenset())
    withdrawn_days: frozenset[date] = field(default=frozenset())
    """UK dates of completions that the LMS has withdrawn."""

    @property
    def newest(self) -> date | None:
        """The date of the most recent known completion."""
        return max(self.days, default=None)

    @property
    def certified(self) -> bool:
        """Whether the LMS shows a current completion."""
        return self.row is not None and self.row.status in ("certified", "window-open")

    @property
    def due_on(self) -> date | None:
        """For an expired certification, the expiry from which Totara counts the next one."""
        return self.last_expiry if self.row is not None and self.row.status == "expired" else None

    def expiry_of(self, day: date) -> date | None:
        """Return the LMS's expiry for the completion on ``day``, or None."""
        expiries = [expiry for at, expiry in self.completions if expiry is not None and uk_day(at) == day]
        return max(expiries, default=None)

    @property
    def totara_state(self) -> TotaraCertificationState | None:
        """The known state in Totara, or None if there is no report row."""
        row = self.row
        if row is None or row.status not in _STATES:
            return None
        history = frozenset((to_utc(at), midnight(expiry)) for at, expiry in self.completions if expiry is not None)
        if not self.certified or row.completed_at is None or row.expires_on is None:
            due = midnight(self.last_expiry) if self.last_expiry else None
            state = _STATES[row.status] if not self.certified else TotaraStatus.ASSIGNED
            return TotaraCertificationState(state, due=due, history=history)
        completed, expiry = to_utc(row.completed_at), midnight(row.expires_on)
        opens = midnight(row.window_opens_on) if row.window_opens_on else completed
        return TotaraCertificationState(
            _STATES[row.status],
            completed=completed,
            expires=expiry,
            window_opens=opens,
            baseline=expiry,
            due=expiry,
            history=history - {(completed, expiry)},
        )


NO_STATUS: Final = CertificationStatus()


def certification_statuses(
    completions: Iterable[Completion],
    rows: Iterable[tuple[Version, ReportRow]],
    withdrawn_completions: Iterable[Completion] = (),
) -> Mapping[str, CertificationStatus]:
    """Return a person's status for each certification that the LMS has reported."""
    withdrawn: dict[str, set[date]] = defaultdict(set)
    for completion in withdrawn_completions:
        withdrawn[completion.certification_idnumber].add(completion.day)
    newest: dict[str, tuple[Version, ReportRow]] = {}
    for version, row in rows:
        before = newest.get(row.certification_idnumber)
        if row.status != "history" and (before is None or before[0].order < version.order):
            newest[row.certification_idnumber] = (version, row)
    by_certification: dict[str, list[Completion]] = defaultdict(list)
    for completion in completions:
        by_certification[completion.certification_idnumber].append(completion)
    return {
        certification: CertificationStatus(
            newest[certification][1] if certification in newest else None,
            frozenset(completion.day for completion in by_certification[certification]),
            max(
                (completion.expires_on for completion in by_certification[certification] if completion.expires_on),
                default=None,
            ),
            frozenset(
                (completion.completed_at, completion.expires_on) for completion in by_certification[certification]
            ),
            frozenset(withdrawn[certification]),
        )
        for certification in {*newest, *by_certification, *withdrawn}
    }
