"""Counts the work that Totara ignores because its learner was certified or not assigned."""

import sqlite3
import time
from collections.abc import Sequence
from datetime import date
from typing import Final

from sandbox.totara import state
from sandbox.totara.certifications import courses, cron
from sandbox.totara.certifications import state as certs
from sandbox.totara.plugin.bases import BASES
from sandbox.totara.plugin.comparison import Comparison
from sandbox.totara.plugin.records import UserRecord
from sandbox.totara.plugin.renewal_rule import LastTraining
from sandbox.totara.plugin.tables import PRESENT
from shared.common.json_types import Json

REVOKED: Final = "revoked"
"""The ``prior_state`` of a day that was removed with its attendance, which the register can bring back."""

WINDOW_LEAD_SECONDS: Final = 2 * 3600


def unmark_expired(comparison: Comparison, prefix: str) -> None:
    """Unmark the plugin's expired completions of users who were never assigned."""
    comparison.db.execute(
        "update certif_history set unassigned = 0 where unassigned and expires <= ? "
        "and id in (select historyid from plugin_day where origin = 'bridge' or prior_state <> '') "
        "and userid in (select id from plugin_user where instr(key, ?) = 1) "
        "and (userid, certifid) not in (select userid, certifid from prog_completion)",
        (comparison.now, prefix),
    )


class OwnWork:
    """One user's work in one certification."""

    def __init__(self, comparison: Comparison, userid: int, certifid: int) -> None:
        self._db, self._calendar, self._now = comparison.db, comparison.calendar, comparison.now
        self._key = (userid, certifid)
        self._columns = {"userid": userid, "certifid": certifid}
        self._work = state.find(self._db, "course_work", **self._columns)

    def protect(self, *, was_uncertified: bool) -> None:
        """Keep a completion that the bridge recorded from hiding or resetting the user's own work."""
        if not self._is_over_brought_training():
            return
        if certs.get_record(self._db, *self._key).state == certs.ASSIGNED:
            courses.certify_if_complete(self._db, *self._key, self._calendar.zone)
        elif (was_uncertified or self._is_window_due()) and not self.renew():
            self._keep_progress()

    def keep_unfinished(self) -> None:
        """Open the window of a completion of the bridge's before cron does, if that would reset unfinished work."""
        if self._is_over_brought_training():
            self._keep_progress()

    def find_revoked_day(self) -> sqlite3.Row | None:
        """Return the last day if it is a renewal whose attendance has been taken back."""
        absences = {row["time"] for row in self._work if row["route"] == courses.NO_SHOW}
        renewals = [day for day in self._list_days()[-1:] if day["origin"] == "lms" and day["prior_state"]]
        return next((day for day in renewals if day["completed"] in absences), None)

    def renew(self, sent: Sequence[Json] = ()) -> bool:
        """Record a user's newer training, and return whether there was any.

        ``sent`` has the certification's mappings to ESR. Someone who is not assigned needs one for that day.
        """
        completed = self._find_newer_training()
        if not self._is_left_to_plugin(completed, sent):
            return False
        day = self._columns | {"day": self._calendar.to_day(completed)}
        earlier = state.find(self._db, "plugin_day", **day)
        if not completed or (earlier and earlier[0]["prior_state"] != REVOKED):
            return False
        if state.find(self._db, "cert_event", name=certs.COMPLETED_EVENT, time=completed, **self._columns):
            return False  # someone has removed or re-dated that completion
        record = UserRecord(self._db, self._calendar, *self._key, self._now)
        new = record.build_renewal(completed, is_first=all(row["origin"] == "bridge" for row in self._list_days()))
        if new is None:
            return False
        record.store(new)
        self._db.executemany("delete from plugin_day where id = ?", [(row["id"],) for row in earlier])
        values = {"origin": "lms", "completed": completed, "expires": new.baseline, "noticed": time.time_ns()}
        prior = {"prior_state": record.latest.state, "prior_due": record.latest.due}
        state.insert(self._db, "plugin_day", day | values | prior)
        self._keep_progress()
        return True

    def _is_left_to_plugin(self, completed: int, sent: Sequence[Json]) -> bool:
        if courses.is_followed(self._db, *self._key):
            return bool(self._list_days()) and certs.get_record(self._db, *self._key).state != certs.ASSIGNED
        day = self._calendar.to_day(completed)
        return any(mapping["starts"] <= day <= (mapping["until"] or day) for mapping in sent)

    def _describe_last_training(self) -> LastTraining:
        days = self._list_days()
        if not days:
            return LastTraining(date.min, date.min, None)
        own_day = max((self._to_date(day["completed"]) for day in days if day["origin"] != "bridge"), default=None)
        return LastTraining(self._to_date(days[-1]["completed"]), self._to_date(days[-1]["expires"]), own_day)

    def _find_newer_training(self) -> int:
        last = self._describe_last_training()
        done = [row for row in self._work if row["route"] != courses.NO_SHOW and row["time"] <= self._now]
        whole = [row for row in done if row["completes"] or row["route"] == courses.CLASS]
        newer = [row for row in whole if last.is_renewed_by(self._to_date(row["time"]), BASES.get(row["route"], ""))]
        latest = max((int(row["time"]) for row in newer), default=0)
        if not latest or any(row["completes"] for row in newer) or not courses.has_scorm(self._db, self._key[1]):
            return latest
        passes = [row["time"] for row in done if row["route"] == courses.SCORM and not row["is_archived"]]
        passed = min(passes, default=0)  # Totara keeps the first date until the course is reset
        return max(latest, passed) if passed and last.is_renewed_by(self._to_date(passed), "attendance") else 0

    def _keep_progress(self) -> None:
        has_started = any(
            row["route"] in courses.HALVES | courses.BLENDED and not row["is_archived"] for row in self._work
        )
        if has_started and self._is_window_due() and not certs.find_course_completion(self._db, *self._key):
            cron.open_window(self._db, *self._key, self._now, resets_course=False)

    def _is_over_brought_training(self) -> bool:
        days = self._list_days() if self._work else []
        return bool(days) and days[-1]["origin"] == "bridge"

    def _is_window_due(self) -> bool:
        current = certs.get_record(self._db, *self._key)
        return current.state == certs.CERTIFIED and current.opens <= self._now + WINDOW_LEAD_SECONDS

    def _list_days(self) -> list[sqlite3.Row]:
        return sorted(state.find(self._db, "plugin_day", state=PRESENT, **self._columns), key=lambda day: day["day"])

    def _to_date(self, timestamp: int) -> date:
        return date.fromisoformat(self._calendar.to_day(timestamp))
