"""A person's status for each LMS certification, from everything the LMS has reported. No I/O.

A report shows the current completion, a history shows earlier ones, and a completion file lists them singly. Totara
clears a certification's dates when it expires, so they are retained here.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date, datetime
from typing import Final

from msgspec.structs import replace

from services.competency.training.renewal.periods import midnight, to_utc, uk_day
from services.competency.training.renewal.predict import TotaraCertificationState, TotaraStatus
from services.competency.training.translation.decision import Decision
from services.competency.training.translation.lms_records import LmsRecord, LmsRecords
from services.competency.training.translation.training_records import ReportRow
from shared.events import ConflictCode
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
    own_days: frozenset[date] = field(default=frozenset())
    """The days that are not the bridge's copies."""
    reported: str = ""
    """The newest status that the LMS reported, even if ``row`` ignores it. Empty if it never reported one."""

    @property
    def newest(self) -> date | None:
        """The date of the most recent known completion."""
        return max(self.days, default=None)

    @property
    def certified(self) -> bool:
        """Whether the LMS shows a current completion."""
        return self.row is not None and self.row.status in ("certified", "window-open")

    @property
    def is_assigned(self) -> bool:
        """Whether the LMS has assigned the certification to the person."""
        return self.reported in _STATES

    def is_certified_without(self, day: date) -> bool:
        """Whether the LMS shows a current completion other than the one on ``day``."""
        if self.row is None or not self.certified:
            return False
        completion = self.row.completion
        return completion is None or completion.day != day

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
    own: Sequence[LmsRecord],
    copies: Sequence[LmsRecord],
    removed: Sequence[LmsRecord],
    rows: Iterable[tuple[Version, ReportRow]],
) -> Mapping[str, CertificationStatus]:
    """Return a person's status for each certification, from its own completions, current copies and removed days."""
    newest: dict[str, tuple[Version, ReportRow]] = {}
    for version, row in rows:
        before = newest.get(row.certification_idnumber)
        if row.status != "history" and (before is None or before[0].order < version.order):
            newest[row.certification_idnumber] = (version, row)
    own_by_name, copies_by_name, removed_by_name = _group(own), _group(copies), _group(removed)
    statuses = {}
    for name in {*newest, *own_by_name, *copies_by_name, *removed_by_name}:
        records = [*own_by_name[name], *copies_by_name[name]]
        days = frozenset(record.day for record in records)
        current, reported = None, ""
        if name in newest:
            _, row = newest[name]
            current, reported = _current_row(row, days), row.status
        statuses[name] = CertificationStatus(
            row=current,
            days=days,
            last_expiry=max((record.last_expiry for record in records if record.last_expiry), default=None),
            completions=frozenset((record.completion.completed_at, record.completion.expires_on) for record in records),
            withdrawn_days=frozenset(record.day for record in removed_by_name[name]),
            own_days=frozenset(record.day for record in own_by_name[name]),
            reported=reported,
        )
    return statuses


def _group(records: Iterable[LmsRecord]) -> defaultdict[str, list[LmsRecord]]:
    grouped: defaultdict[str, list[LmsRecord]] = defaultdict(list)
    for record in records:
        grouped[record.completion.certification_idnumber].append(record)
    return grouped


def _current_row(row: ReportRow, days: frozenset[date]) -> ReportRow | None:
    """Ignore a row whose completion is wrong and about to be withdrawn; the state after that is not known yet."""
    completion = row.completion
    return row if completion is None or (completion.has_day and completion.day in days) else None


def flag_outdated_current_records(
    decisions: Iterable[Decision], lms: LmsRecords, statuses: Mapping[str, CertificationStatus], today: date
) -> list[Decision]:
    """Return the completions' decisions, with a conflict on each valid completion that should be current and is not.

    Totara's editor changes one row and never moves it. The learner then sees an older completion, or none, and would
    repeat training that ESR and compliance count. The administrator chooses the current record, so it is only reported.
    """
    edited = {record.completion.certification_idnumber for record in (*lms.live, *lms.removed) if record.earlier_days}
    results = []
    for decision in decisions:
        name, provenance = decision.certification, decision.provenance
        is_candidate = name in edited and name in statuses and provenance.is_mapped and not provenance.conflict
        if is_candidate and provenance.day == str(statuses[name].newest):
            edited.remove(name)  # a completion has one decision for each of its competences
            if _is_in_history(decision, lms):
                results.append(_flag_if_not_current(decision, statuses[name], today))
                continue
        results.append(decision)
    return results


def _is_in_history(decision: Decision, lms: LmsRecords) -> bool:
    """Whether the LMS has shown it in the history. One that a restore has lost is left to reconciliation."""
    history = (row.completion for _, row in lms.rows if row.status == "history")
    return any(
        (item.certification_idnumber, str(item.day)) == (decision.certification, decision.provenance.day)
        for item in history
        if item is not None and item.has_day
    )


def _flag_if_not_current(decision: Decision, status: CertificationStatus, today: date) -> Decision:
    day, row = date.fromisoformat(decision.provenance.day), status.row
    expiry = status.expiry_of(day)
    if row is None or row.status == "gone" or expiry is None or expiry <= today:
        return decision
    current = row.completion if status.certified else None
    if current is not None and current.day == day:
        return decision
    seen = f"the one on {current.day}" if current else "none"
    message = (
        f"The completion on {day} is valid, but since a date was changed it is only in the LMS's history. The learner "
        f"sees {seen}. Make it current in the completion editor."
    )
    provenance = replace(decision.provenance, conflict=(ConflictCode.NOT_CURRENT, message), review_on=str(expiry))
    return replace(decision, provenance=provenance)
