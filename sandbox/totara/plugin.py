"""Simulates ESR Bridge's Totara plugin, as observed on a 17.3 site.

It records completions through the site's own import, one row at a time, and finds changes by comparing the current
state with what it last reported.
"""

import sqlite3
import uuid
from collections.abc import Callable, Iterator, Mapping
from datetime import date, datetime, time
from pathlib import Path
from typing import Any, Final
from zoneinfo import ZoneInfo

from sandbox import database
from sandbox.totara import state
from sandbox.totara.certifications import state as certs
from sandbox.totara.certifications import upload
from sandbox.totara.certifications.rules import METHODS, UnusableSettingsError, calculate_renewal
from sandbox.totara.certifications.upload_file import UploadSettings
from sandbox.totara.engine import RefusedError
from sandbox.totara.state import TotaraSettings
from shared.common.json_types import Json

NAME: Final = "local_esrbridge"
REFUSED: Final = (
    "Sorry, but you do not currently have permissions to do that (Exchange training records with ESR Bridge)"
)

_STATUS: Final = {
    certs.ASSIGNED: "assigned",
    certs.CERTIFIED: "certified",
    certs.WINDOW_OPEN: "window-open",
    certs.EXPIRED: "expired",
}
_RENEWALS: Final = {number: name for name, number in METHODS.items()}

Key = tuple[str, str, int]


class SandboxPlugin:
    """Resolves the plugin's queries for the site stored in the SQLite file ``path``."""

    def __init__(self, path: Path, settings: TotaraSettings, now: Callable[[], int]) -> None:
        self._path = path
        self._settings = settings
        self._now = now
        self._token = uuid.uuid4().hex
        self._reported: dict[Key, tuple[int, Json]] = {}
        self._sequence = 0

    @property
    def resolvers(self) -> Mapping[str, Callable[..., Any]]:
        """The resolver of each field in the schema."""
        return {
            f"{NAME}_site": self._require_permission(self._site),
            f"{NAME}_certifications": self._require_permission(self._certifications),
            f"{NAME}_accounts": self._require_permission(self._accounts),
            f"{NAME}_standings": self._require_permission(self._standings),
            f"{NAME}_record_completions": self._require_permission(self._for_each_row(self._record_completion)),
            f"{NAME}_withdraw_completions": self._require_permission(self._for_each_row(self._withdraw_completion)),
            f"{NAME}_add_evidence": self._require_permission(self._for_each_row(self._add_evidence)),
            f"{NAME}_withdraw_evidence": self._require_permission(self._for_each_row(self._withdraw_evidence)),
        }

    def _require_permission(self, handler: Callable[..., Json]) -> Callable[..., Json]:
        def resolve(**arguments: Json) -> Json:
            if self._settings.plugin_refused:
                raise RefusedError(REFUSED)
            return handler(**arguments)

        return resolve

    def _site(self) -> Json:
        zone = self._settings.zone
        return {"protocol": 1, "plugin": "2026121800", "totara": "17.3", "time_zone": zone, "lacks": []}

    def _certifications(self) -> Json:
        with database.transaction(self._path) as db:
            rows = db.execute("select * from certif where idnumber <> '' order by idnumber, id").fetchall()
        return {
            "items": [
                {
                    "idnumber": row["idnumber"],
                    "name": row["shortname"],
                    "renewal": _RENEWALS[row["method"]],
                    "active_period": row["active"],
                    "minimum_active_period": row["minimum"],
                    "window_period": row["window"],
                }
                for row in rows
            ]
        }

    def _accounts(self, input: Json) -> Json:  # noqa: A002 - the name in the schema
        emails = {item.lower() for item in input.get("emails") or []}
        names = {item.lower() for item in input.get("usernames") or []}
        field_values = {
            item["shortname"]: {_normalise(value) for value in item["values"]} for item in input.get("fields") or []
        }
        items = []
        with database.transaction(self._path) as db:
            kinds = {name: item["datatype"] for name, item in state.get_field_definitions(db).items()}
            for row in state.find(db, "user", deleted=0):
                fields = state.get_profile_fields(db, row["id"])
                if (
                    row["idnumber"] in (input.get("idnumbers") or [])
                    or str(row["id"]) in (input.get("ids") or [])
                    or row["email"].lower() in emails
                    or row["username"].lower() in names
                    or any(_normalise(fields.get(name, "")) in values for name, values in field_values.items())
                ):
                    shown = {name: row[name] for name in ("idnumber", "username", "email", "firstname", "lastname")}
                    shown |= {"middlename": row["middlename"], "auth": row["auth"], "id": str(row["id"])}
                    shown |= {"suspended": bool(row["suspended"]), "hr_import": bool(row["totarasync"])}
                    field_list = [
                        {"shortname": key, "data": data, "data_type": kinds[key]} for key, data in fields.items()
                    ]
                    items.append(shown | {"fields": field_list})
        return {"items": items}

    def _standings(self, input: Json) -> Json:  # noqa: A002
        token, _, number = (input.get("cursor") or "").partition(".")
        known = token == self._token and number.isdigit()
        after = int(number) if known else 0
        self._detect_changes()
        rows = sorted(self._reported.values(), key=lambda entry: entry[0])
        prefix, limit = input.get("prefix") or "", input.get("limit") or 2000
        rest = [entry for entry in rows if entry[0] > after and entry[1]["user"].startswith(prefix)]
        page = rest[:limit]
        last = page[-1][0] if page else after
        return {
            "items": [row | {"sequence": str(sequence)} for sequence, row in page],
            "cursor": f"{self._token}.{last}",
            "more": len(page) == limit,
            "restarted": bool(token) and not known,
        }

    def _detect_changes(self) -> None:
        with database.transaction(self._path) as db:
            now = dict(self._current(db))
            earlier = dict(self._history(db))
        for key, row in {**now, **earlier}.items():
            if key not in self._reported or self._reported[key][1] != row:
                self._report_change(key, row)
        for key, (_, row) in list(self._reported.items()):
            if key not in now and row["status"] not in ("history", "gone"):
                self._report_change(
                    key, row | {"status": "gone", "completed_at": "", "expires_on": "", "window_opens_on": ""}
                )

    def _report_change(self, key: Key, row: Json) -> None:
        self._sequence += 1
        self._reported[key] = (self._sequence, row)

    def _current(self, db: sqlite3.Connection) -> Iterator[tuple[Key, Json]]:
        for row in db.execute(_SELECT_STATUS.format("certif_completion")):
            key = (row["user"], row["certification"], 0)
            yield key, self._format_row(row, _STATUS[row["state"]], row["opens"])

    def _history(self, db: sqlite3.Connection) -> Iterator[tuple[Key, Json]]:
        for row in db.execute(_SELECT_STATUS.format("certif_history")):
            yield (row["user"], row["certification"], row["completed"]), self._format_row(row, "history", 0)

    def _format_row(self, row: sqlite3.Row, status: str, opens: int) -> Json:
        return {
            "user": row["user"],
            "certification": row["certification"],
            "status": status,
            "completed_at": self._to_local(row["completed"]).isoformat() if row["completed"] else "",
            "expires_on": self._format_day(row["expires"]),
            "window_opens_on": self._format_day(opens),
        }

    def _for_each_row(self, handler: Callable[[sqlite3.Connection, sqlite3.Row, Json], Json]) -> Callable[..., Json]:
        """Wrap a handler to process each input row separately. A row with an unknown user is refused."""

        def resolve(input: Json) -> Json:  # noqa: A002
            outcomes = []
            with database.transaction(self._path) as db:
                for row in input["rows"]:
                    users = state.find(db, "user", idnumber=row["user"], deleted=0)
                    outcomes.append(
                        handler(db, users[0], row) if len(users) == 1 else _outcome("refused", "unknown-account")
                    )
            return {"outcomes": outcomes}

        return resolve

    def _record_completion(self, db: sqlite3.Connection, user: sqlite3.Row, row: Json) -> Json:
        certifications = state.find(db, "certif", idnumber=row["certification"])
        if not certifications:
            return _outcome("refused", "certification-unknown")
        completed_at = self._midnight(row["completed_on"])
        if not completed_at or completed_at > self._now():
            return _outcome("refused", "date-in-future" if completed_at else "date-invalid")
        key = (user["id"], certifications[0]["id"])
        current = certs.get_record(db, *key)
        if self._find_history(db, key, completed_at) or (
            current.has_dates and self._format_day(current.completed) == row["completed_on"]
        ):
            return _outcome("held", expires=self._format_day(current.expires))
        due = current.due if current.state == certs.EXPIRED else 0
        if (
            code := ""
            if current.has_dates and current.completed > completed_at
            else self._check_certifiable(db, key[1], current, completed_at)
        ):
            return _outcome("refused", code)
        self._import(db, user["username"], certifications[0]["idnumber"], row["completed_on"], self._format_day(due))
        now = certs.get_record(db, *key)
        if self._format_day(now.completed) == row["completed_on"]:
            return _outcome("certified", expires=self._format_day(now.expires))
        return _outcome("history")

    def _check_certifiable(
        self, db: sqlite3.Connection, certifid: int, current: certs.CertificationRecord, completed_at: int
    ) -> str:
        """Return the reason code if certifying on this date would do harm; otherwise an empty string."""
        terms = certs.get_terms(db, certifid, self._settings.zone)
        due = current.due if current.state == certs.EXPIRED else 0
        try:
            expires, opens = calculate_renewal(terms, completed_at, current.baseline if current.has_dates else 0, due)
        except UnusableSettingsError:
            return "certification-unusable"
        if expires <= self._now():
            return "run-out"
        return "window-passed" if current.has_dates and opens <= self._now() else ""

    def _import(self, db: sqlite3.Connection, username: str, idnumber: str, day: str, due: str, name: str = "") -> None:
        now = self._now()
        while state.find(db, "cert_import", timecreated=now):
            now += 1
        stored = {"username": username, "certificationshortname": name, "certificationidnumber": idnumber}
        state.insert(db, "cert_import", stored | {"completiondate": day, "duedate": due, "timecreated": now})
        upload.run(db, now, UploadSettings(action=1, create_evidence=bool(name)), self._settings.zone, now)

    def _find_history(self, db: sqlite3.Connection, key: tuple[int, int], completed_at: int) -> list[sqlite3.Row]:
        rows = state.find(db, "certif_history", userid=key[0], certifid=key[1], unassigned=0)
        return [row for row in rows if self._format_day(row["completed"]) == self._format_day(completed_at)]

    def _withdraw_completion(self, db: sqlite3.Connection, user: sqlite3.Row, row: Json) -> Json:
        certifications = state.find(db, "certif", idnumber=row["certification"])
        if not certifications:
            return _outcome("refused", "certification-unknown")
        key = (user["id"], certifications[0]["id"])
        earlier = self._find_history(db, key, self._midnight(row["completed_on"]))
        for item in earlier:
            db.execute("delete from certif_history where id = ?", (item["id"],))
        current = certs.get_record(db, *key)
        if not (current.has_dates and self._format_day(current.completed) == row["completed_on"]):
            return _outcome("withdrawn" if earlier else "absent")
        others = [
            item
            for item in state.find(db, "certif_history", userid=key[0], certifid=key[1], unassigned=0)
            if item["expires"] > self._now()
        ]
        new = certs.CertificationRecord()
        if others:
            last = max(others, key=lambda item: item["completed"])
            db.execute("delete from certif_history where id = ?", (last["id"],))
            ends = last["expires"]
            new = certs.CertificationRecord(certs.CERTIFIED, last["completed"], last["opens"], ends, ends, ends)
        certs.put_record(db, *key, new, self._now())
        return _outcome("withdrawn")

    def _add_evidence(self, db: sqlite3.Connection, user: sqlite3.Row, row: Json) -> Json:
        until = f" (until {row['expires_on']})" if row.get("expires_on") else ""
        name, idnumber = f"{row['name']}{until}", f"ESR-{row['reference']}"
        current = state.find(db, "cert_evidence", userid=user["id"], idnumber=idnumber)
        if any(name in item["name"] for item in current):
            return _outcome("held")
        self._withdraw_evidence(db, user, row)
        self._import(db, user["username"], idnumber, row["completed_on"], "", name)
        return _outcome("added")

    def _withdraw_evidence(self, db: sqlite3.Connection, user: sqlite3.Row, row: Json) -> Json:
        idnumber = f"ESR-{row['reference']}"
        current = state.find(db, "cert_evidence", userid=user["id"], idnumber=idnumber)
        db.execute("delete from cert_evidence where userid = ? and idnumber = ?", (user["id"], idnumber))
        return _outcome("withdrawn" if current else "absent")

    def _midnight(self, day: str) -> int:
        try:
            return int(datetime.combine(date.fromisoformat(day), time(), ZoneInfo(self._settings.zone)).timestamp())
        except ValueError:
            return 0

    def _to_local(self, seconds: int) -> datetime:
        return datetime.fromtimestamp(seconds, ZoneInfo(self._settings.zone))

    def _format_day(self, seconds: int) -> str:
        return self._to_local(seconds).date().isoformat() if seconds else ""


def _outcome(outcome: str, code: str = "", expires: str = "") -> Json:
    return {"outcome": outcome, "code": code, "expires_on": expires}


def _normalise(value: str) -> str:
    return value.replace(" ", "").lower()


_SELECT_STATUS: Final = (
    "select t.*, u.idnumber as user, c.idnumber as certification from {} t join user u on u.id = t.userid "
    "and u.deleted = 0 and u.idnumber <> '' join certif c on c.id = t.certifid and c.idnumber <> '' order by t.id"
)
