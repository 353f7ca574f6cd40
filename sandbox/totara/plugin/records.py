"""One user's record in one certification, as the plugin writes it."""

import sqlite3
from dataclasses import dataclass, replace

from sandbox.site_calendar import SiteCalendar
from sandbox.totara import state
from sandbox.totara.certifications import state as certs
from sandbox.totara.certifications.assignments import find_due_dates
from sandbox.totara.certifications.rules import EXPIRY, UnusableSettingsError, calculate_renewal, shift_timestamp
from sandbox.totara.certifications.state import CertificationRecord


@dataclass(frozen=True, slots=True)
class Decision:
    """A completion's outcome, and the record to store if there is one."""

    outcome: str
    code: str = ""
    expires: int = 0
    record: CertificationRecord | None = None


class UserRecord:
    """``latest`` is the current record, or else the one that an assignment would restore."""

    def __init__(self, db: sqlite3.Connection, calendar: SiteCalendar, userid: int, certifid: int, now: int) -> None:
        self._db, self._calendar, self._now = db, calendar, now
        self._key = (userid, certifid)
        self._terms = certs.get_terms(db, certifid, calendar.zone)
        self._history = state.find(db, "certif_history", userid=userid, certifid=certifid)
        self._has_current = bool(state.find(db, "certif_completion", userid=userid, certifid=certifid))
        if self._has_current:
            self.latest = certs.get_record(db, userid, certifid)
        else:
            self.latest = certs.find_unassigned_record(db, userid, certifid) or CertificationRecord()

    def decide(self, day: str) -> Decision:
        """Decide what to do with a completion."""
        if self._calendar.to_day(self.latest.completed) == day:
            return Decision("held", expires=self.latest.expires)
        if any(self._calendar.to_day(row["completed"]) == day for row in self._history):
            return Decision("held")
        try:
            return self._check(self._build(self._calendar.to_midnight(day)))
        except UnusableSettingsError:
            return Decision("refused", "certification-unusable")

    def build_renewal(self, completed: int, *, is_first: bool) -> CertificationRecord | None:
        """Return the record for the user's own newer training, or None if that cannot renew theirs."""
        if not self.latest.is_consistent or self.latest.completed >= completed:
            return None
        try:
            new = self._build(completed)
        except UnusableSettingsError:
            return None
        if is_first:  # the bridge's completions must not shorten it
            new = max(new, self._build_first(completed), key=lambda record: record.expires)
        if new.expires <= self._now or not new.is_consistent:
            return None
        expires = max(new.expires, self.latest.expires)
        baseline = max(new.baseline, self.latest.baseline)
        return replace(new, baseline=baseline, expires=expires, due=expires, opens=max(new.opens, self.latest.opens))

    def store(self, new: CertificationRecord) -> None:
        """Store a completion as the current record, as the one to restore, or as an earlier one."""
        row = certs.history_row(*self._key, new, self._now)
        if new.completed < self.latest.completed:
            state.insert(self._db, "certif_history", row)
        elif self._has_current:
            if self.latest.state == certs.CERTIFIED:
                archived = certs.history_row(*self._key, self.latest, self._now)
                certs.delete_history(self._db, archived)
                state.insert(self._db, "certif_history", archived)
            certs.put_record(self._db, *self._key, new, self._now)
        else:
            self._db.execute("update certif_history set unassigned = 0 where userid = ? and certifid = ?", self._key)
            state.insert(self._db, "certif_history", row | {"unassigned": 1})

    def _check(self, new: CertificationRecord) -> Decision:
        if not new.is_consistent:
            return Decision("refused", "certification-unusable")
        if new.completed < self.latest.completed:
            return Decision("history", record=new)
        if new.expires <= self._now:
            return Decision("refused", "run-out", new.expires)
        if self._has_current and self.latest.has_dates and new.opens <= self._now:
            return Decision("refused", "window-passed", new.expires)
        return Decision("certified", expires=new.expires, record=new)

    def _build_first(self, completed: int) -> CertificationRecord:
        userid, certifid = self._key
        due = find_due_dates(self._db, certifid).get(userid, 0)
        expires, opens = calculate_renewal(self._terms, completed, 0, due)
        return CertificationRecord(certs.CERTIFIED, completed, opens, expires, expires, expires)

    def _build(self, completed: int) -> CertificationRecord:
        terms = self._terms
        earlier = self.latest if self.latest.completed < completed else CertificationRecord()
        due = earlier.due if earlier.state == certs.EXPIRED else 0
        expires, opens = calculate_renewal(terms, completed, earlier.baseline, due)
        last_expiry = earlier.baseline or due
        is_early = completed < shift_timestamp(last_expiry, terms.window, -1, terms.zone)
        if is_early and terms.method == EXPIRY:
            expires = max(last_expiry, shift_timestamp(completed, terms.active, 1, terms.zone))
            opens = shift_timestamp(expires, terms.window, -1, terms.zone)
        return CertificationRecord(certs.CERTIFIED, completed, opens, expires, expires, expires)
