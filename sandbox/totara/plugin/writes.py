"""The plugin's writes. Its evidence has the form of the site's own import."""

import sqlite3
import time

from sandbox import passwords
from sandbox.plugin_messages import revoke, send_once
from sandbox.totara import state
from sandbox.totara.certifications import assignments, upload
from sandbox.totara.certifications import state as certs
from sandbox.totara.certifications.state import CertificationRecord
from sandbox.totara.certifications.upload_file import UploadSettings
from sandbox.totara.plugin.comparison import BridgeChange, Comparison
from sandbox.totara.plugin.listing import EVIDENCE_PREFIX
from sandbox.totara.plugin.records import UserRecord
from sandbox.totara.plugin.renewals import REVOKED, OwnWork
from sandbox.totara.plugin.tables import INFERRED, PRESENT, remove_own_assignment
from shared.common.json_types import Json

UserCertification = tuple[int, int]

_ARCHIVE_WAIVERS = (
    "update course_work set is_archived = 1 where (userid, certifid) = (?, ?) and time <= ? and route like '%rpl'"
)


def shorten_name(competence: str) -> str:
    """Drop the framework from a name such as ``NHS|CSTF|Fire Safety - 1 Year|`` or ``999|LOCAL|Hoists|Level 2``."""
    parts = [part.strip() for part in competence.rstrip("|").split("|")]
    words = []
    if competence.endswith("|"):
        words = parts[-1:]
    elif len(parts) >= 4:
        words = parts[2:]
    return " - ".join(filter(None, words)) or competence


class UserWriter:
    """Writes one user's training. A method that takes an input row returns its outcome."""

    def __init__(self, comparison: Comparison, user: sqlite3.Row) -> None:
        self._comparison = comparison
        self._db = comparison.db
        self._calendar = comparison.calendar
        self._now = comparison.now
        self._user = user

    def record_completion(self, row: Json, *, may_assign: bool) -> Json:
        """Record a completion, unless it is there already or would do harm."""
        if code := self._validate(row):
            return build_outcome("refused", code)
        key = self._find_key(row)
        before = self._load_record(key).latest
        self._comparison.compare_user(self._user)
        outcome = self.store_completion(row, may_assign=may_assign)
        self._comparison.compare_user(self._user, BridgeChange(key[1], row["completed_on"], before))
        if outcome["outcome"] == "certified":
            OwnWork(self._comparison, *key).protect(was_uncertified=before.state != certs.CERTIFIED)
        return outcome

    def store_completion(self, row: Json, *, may_assign: bool) -> Json:
        """Change the site's own records, and not the plugin's feed. A preview does this and rolls back."""
        if code := self._validate(row):
            return build_outcome("refused", code) | {"assigns": False}
        key = self._find_key(row)
        decision = self._load_record(key).decide(row["completed_on"])
        is_assigned = state.find(self._db, "certif_assignment", userid=key[0], certifid=key[1])
        assigns = bool(decision.record and may_assign and not is_assigned)
        if assigns:
            self._assign_silently(key)
        if decision.record:
            self._load_record(key).store(decision.record)
        expires = self._calendar.to_day(decision.expires)
        return build_outcome(decision.outcome, decision.code, expires) | {"assigns": assigns}

    def withdraw_completion(self, row: Json) -> Json:
        """Delete a day's completion, and put back the record that the user would have without it."""
        if code := self._validate(row):
            return build_outcome("refused", code)
        key, day = self._find_key(row), row["completed_on"]
        current, copies = certs.get_record(self._db, *key), self._find_history(key, day)
        is_current = self._calendar.to_day(current.completed) == day
        if not (is_current or copies):
            return build_outcome("absent")
        self._comparison.compare_user(self._user)
        (written,) = state.find(self._db, "plugin_day", userid=key[0], certifid=key[1], day=day)
        self._delete_day(key, written)
        if row.get("reason") == "rejected":
            self._db.execute(_ARCHIVE_WAIVERS, (*key, written["completed"]))
        self._comparison.compare_user(self._user, BridgeChange(key[1], day, current))
        self._remove_assignment(key)
        return build_outcome("withdrawn")

    def send_login_message(self, row: Json) -> Json:
        """Send a first password or the user name, or revoke a password."""
        user, is_invitation = self._user, row["kind"] == "invitation"
        is_in_use = user["lastaccess"] and not passwords.is_removed(self._db, user["id"])
        if (row["kind"] != "username" and user["auth"] != "manual") or (is_invitation and is_in_use):
            return build_outcome("skipped")
        if row["kind"] == "revocation":
            revoke(self._db, user["id"])
            return build_outcome("sent")

        def send() -> bool:
            if user["suspended"] or not user["email"] or user["email"].endswith(".invalid"):
                return False
            subject = state.PASSWORD_SUBJECT if is_invitation else "Your user name has changed"
            state.insert(self._db, "mail", {"address": user["email"], "subject": subject})
            return True

        result = send_once(self._db, user["id"], row["kind"], send)
        return build_outcome("refused", result) if result == "not-sent" else build_outcome(result)

    def add_evidence(self, row: Json) -> Json:
        """Add an item of evidence, replacing one with the same reference and other details."""
        until = f" (until {row['expires_on']})" if row.get("expires_on") else ""
        given = row["name"] + until
        name = shorten_name(row["name"]) + until
        idnumber = EVIDENCE_PREFIX + row["reference"]
        completed_at = self._calendar.to_midnight(row.get("completed_on") or "")
        if not completed_at:
            return build_outcome("refused", "date-invalid")
        if any(self._find_evidence(idnumber, shortname=known, completiondate=completed_at) for known in (name, given)):
            return build_outcome("held")
        self.withdraw_evidence(row)
        self._import_evidence(idnumber, row["completed_on"], name)
        written = {"userid": self._user["id"], "reference": row["reference"], "day": row["completed_on"]}
        state.insert(self._db, "plugin_evidence", written)
        return build_outcome("added")

    def withdraw_evidence(self, row: Json) -> Json:
        """Delete the evidence with a reference."""
        items = self._find_evidence(EVIDENCE_PREFIX + row["reference"])
        self._db.executemany("delete from cert_evidence where id = ?", [(item["id"],) for item in items])
        self._db.execute(
            "delete from plugin_evidence where userid = ? and reference = ?", (self._user["id"], row["reference"])
        )
        return build_outcome("withdrawn" if items else "absent")

    def renew(self, certifid: int, sent: list[Json]) -> None:
        """Follow the user's own work in a certification, including corrections to a register."""
        key = (self._user["id"], certifid)
        work = OwnWork(self._comparison, *key)
        if revoked := work.find_revoked_day():
            self._delete_day(key, revoked)
            state.update(self._db, "plugin_day", revoked["id"], {"prior_state": REVOKED})
            self._comparison.compare_user(self._user)
        if work.renew(sent):
            self._comparison.compare_user(self._user)

    def _delete_day(self, key: UserCertification, written: sqlite3.Row) -> None:
        current, copies = certs.get_record(self._db, *key), self._find_history(key, written["day"])
        self._db.executemany("delete from certif_history where id = ?", [(copy["id"],) for copy in copies])
        rows = [
            item for item in state.find(self._db, "certif_history", userid=key[0], certifid=key[1]) if item["completed"]
        ]
        previous = max(rows, key=lambda item: (item["completed"], item["expires"]), default=None)
        was_newest = previous is None or previous["completed"] < written["completed"]
        if written["is_current"] or (current.state == certs.EXPIRED and was_newest):
            self._reinstate(key, previous, written)
        elif any(copy["unassigned"] for copy in copies):
            self._mark_previous(key, previous, written["prior_state"])

    def _assign_silently(self, key: UserCertification) -> None:
        if certs.assign(self._db, *key, self._now):
            self._db.execute("delete from cert_event where id = last_insert_rowid()")  # it would cause an e-mail
            (assignment,) = state.find(self._db, "certif_assignment", userid=key[0], certifid=key[1])
            values = {"userid": key[0], "assignmentid": assignment["id"], "noticed": time.time_ns()}
            state.insert(self._db, "plugin_assignment", values)

    def _remove_assignment(self, key: UserCertification) -> None:
        """Remove the assignment that an import made, unless a completion from since then is left."""
        days = state.find(self._db, "plugin_day", userid=key[0], certifid=key[1], state=PRESENT)
        for assignment in state.find(self._db, "certif_assignment", userid=key[0], certifid=key[1]):
            for made in state.find(self._db, "plugin_assignment", assignmentid=assignment["id"]):
                if made["noticed"] != INFERRED and all(day["noticed"] < made["noticed"] for day in days):
                    remove_own_assignment(self._db, assignment, self._now)

    def _mark_previous(self, key: UserCertification, previous: sqlite3.Row | None, prior_state: str) -> None:
        is_valid = previous and previous["expires"] > self._now
        if not is_valid and prior_state == certs.EXPIRED:
            self._db.execute(
                "update certif_history set unassigned = 1 where userid = ? and certifid = ? and completed = 0", key
            )
        elif previous and (is_valid or prior_state != certs.ASSIGNED):
            state.update(self._db, "certif_history", previous["id"], {"unassigned": 1})

    def _reinstate(self, key: UserCertification, previous: sqlite3.Row | None, written: sqlite3.Row) -> None:
        prior_state, prior_due = written["prior_state"], written["prior_due"]
        if previous and previous["expires"] > self._now:
            is_open = prior_state == certs.WINDOW_OPEN and previous["opens"] <= self._now
            record = certs.read_history_row(previous, certs.WINDOW_OPEN if is_open else certs.CERTIFIED)
            if not is_open:
                self._db.execute("delete from certif_history where id = ?", (previous["id"],))
        elif previous and prior_state != certs.ASSIGNED:
            record = CertificationRecord(certs.EXPIRED, due=previous["expires"])
        elif prior_state == certs.EXPIRED:
            record = CertificationRecord(certs.EXPIRED, due=prior_due)
        else:
            own_due = prior_due if prior_state == certs.ASSIGNED else 0
            record = CertificationRecord(due=own_due or assignments.find_due_dates(self._db, key[1]).get(key[0], 0))
        certs.put_record(self._db, *key, record, self._now)

    def _validate(self, row: Json) -> str:
        if not state.find(self._db, "certif", idnumber=row["certification"]):
            return "certification-unknown"
        completed_at = self._calendar.to_midnight(row["completed_on"])
        if not completed_at:
            return "date-invalid"
        return "date-in-future" if completed_at > self._now else ""

    def _load_record(self, key: UserCertification) -> UserRecord:
        return UserRecord(self._db, self._calendar, *key, self._now)

    def _import_evidence(self, idnumber: str, day: str, name: str) -> None:
        (last_batch,) = self._db.execute("select coalesce(max(timecreated), 0) from cert_import").fetchone()
        batch = max(self._now, last_batch + 1)  # the import identifies a batch by its second
        values = {"username": self._user["username"], "certificationshortname": name, "certificationidnumber": idnumber}
        state.insert(self._db, "cert_import", values | {"completiondate": day, "duedate": "", "timecreated": batch})
        upload.run(self._db, batch, UploadSettings(action=1, create_evidence=True), self._calendar.zone, batch)

    def _find_key(self, row: Json) -> UserCertification:
        return self._user["id"], state.find(self._db, "certif", idnumber=row["certification"])[0]["id"]

    def _find_history(self, key: UserCertification, day: str) -> list[sqlite3.Row]:
        rows = state.find(self._db, "certif_history", userid=key[0], certifid=key[1])
        return [row for row in rows if self._calendar.to_day(row["completed"]) == day]

    def _find_evidence(self, idnumber: str, **details: str | int) -> list[sqlite3.Row]:
        return state.find(self._db, "cert_evidence", userid=self._user["id"], idnumber=idnumber, **details)


def build_outcome(outcome: str, code: str = "", expires: str = "") -> Json:
    """Return the outcome of one input row."""
    return {"outcome": outcome, "code": code, "expires_on": expires}
