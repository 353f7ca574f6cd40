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
from sandbox.totara.certifications.file import UploadSettings
from sandbox.totara.certifications.rules import METHODS, UnusableSettingsError, recertified
from sandbox.totara.engine import RefusedError
from sandbox.totara.state import TotaraSettings
from shared.json_types import Json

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
        self._told: dict[Key, tuple[int, Json]] = {}
        self._sequence = 0

    @property
    def resolvers(self) -> Mapping[str, Callable[..., Any]]:
        """The resolver of each field in the schema."""
        return {
            f"{NAME}_site": self._allowed(self._site),
            f"{NAME}_certifications": self._allowed(self._certifications),
            f"{NAME}_accounts": self._allowed(self._accounts),
            f"{NAME}_standings": self._allowed(self._standings),
            f"{NAME}_record_completions": self._allowed(self._rows(self._record)),
            f"{NAME}_withdraw_completions": self._allowed(self._rows(self._withdraw)),
            f"{NAME}_add_evidence": self._allowed(self._rows(self._add_evidence)),
            f"{NAME}_withdraw_evidence": self._allowed(self._rows(self._withdraw_evidence)),
        }

    def _allowed(self, work: Callable[..., Json]) -> Callable[..., Json]:
        def answer(**given: Json) -> Json:
            if self._settings.plugin_refused:
                raise RefusedError(REFUSED)
            return work(**given)

        return answer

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
        emails = {one.lower() for one in input.get("emails") or []}
        names = {one.lower() for one in input.get("usernames") or []}
        wanted = {one["shortname"]: {_plain(value) for value in one["values"]} for one in input.get("fields") or []}
        items = []
        with database.transaction(self._path) as db:
            kinds = {name: one["datatype"] for name, one in state.definitions(db).items()}
            for row in state.find(db, "user", deleted=0):
                fields = state.fields_of(db, row["id"])
                if (
                    row["idnumber"] in (input.get("idnumbers") or [])
                    or str(row["id"]) in (input.get("ids") or [])
                    or row["email"].lower() in emails
                    or row["username"].lower() in names
                    or any(_plain(fields.get(name, "")) in values for name, values in wanted.items())
                ):
                    shown = {name: row[name] for name in ("idnumber", "username", "email", "firstname", "lastname")}
                    shown |= {"middlename": row["middlename"], "auth": row["auth"], "id": str(row["id"])}
                    shown |= {"suspended": bool(row["suspended"]), "hr_import": bool(row["totarasync"])}
                    told = [{"shortname": key, "data": data, "data_type": kinds[key]} for key, data in fields.items()]
                    items.append(shown | {"fields": told})
        return {"items": items}

    def _standings(self, input: Json) -> Json:  # noqa: A002
        token, _, number = (input.get("cursor") or "").partition(".")
        known = token == self._token and number.isdigit()
        after = int(number) if known else 0
        self._compare()
        rows = sorted(self._told.values(), key=lambda one: one[0])
        prefix, limit = input.get("prefix") or "", input.get("limit") or 2000
        rest = [one for one in rows if one[0] > after and one[1]["user"].startswith(prefix)]
        page = rest[:limit]
        last = page[-1][0] if page else after
        return {
            "items": [row | {"sequence": str(sequence)} for sequence, row in page],
            "cursor": f"{self._token}.{last}",
            "more": len(page) == limit,
            "restarted": bool(token) and not known,
        }

    def _compare(self) -> None:
        with database.transaction(self._path) as db:
            now = dict(self._current(db))
            earlier = dict(self._history(db))
        for key, row in {**now, **earlier}.items():
            if key not in self._told or self._told[key][1] != row:
                self._tell(key, row)
        for key, (_, row) in list(self._told.items()):
            if key not in now and row["status"] not in ("history", "gone"):
                self._tell(key, row | {"status": "gone", "completed_at": "", "expires_on": "", "window_opens_on": ""})

    def _tell(self, key: Key, row: Json) -> None:
        self._sequence += 1
        self._told[key] = (self._sequence, row)

    def _current(self, db: sqlite3.Connection) -> Iterator[tuple[Key, Json]]:
        for row in db.execute(_STANDING.format("certif_completion")):
            key = (row["user"], row["certification"], 0)
            yield key, self._row(row, _STATUS[row["state"]], row["opens"])

    def _history(self, db: sqlite3.Connection) -> Iterator[tuple[Key, Json]]:
        for row in db.execute(_STANDING.format("certif_history")):
            yield (row["user"], row["certification"], row["completed"]), self._row(row, "history", 0)

    def _row(self, row: sqlite3.Row, status: str, opens: int) -> Json:
        return {
            "user": row["user"],
            "certification": row["certification"],
            "status": status,
            "completed_at": self._at(row["completed"]).isoformat() if row["completed"] else "",
            "expires_on": self._day(row["expires"]),
            "window_opens_on": self._day(opens),
        }

    def _rows(self, work: Callable[[sqlite3.Connection, sqlite3.Row, Json], Json]) -> Callable[..., Json]:
        """Wrap a handler to process each input row separately. A row with an unknown user is refused."""

        def answer(input: Json) -> Json:  # noqa: A002
            outcomes = []
            with database.transaction(self._path) as db:
                for row in input["rows"]:
                    users = state.find(db, "user", idnumber=row["user"], deleted=0)
                    outcomes.append(
                        work(db, users[0], row) if len(users) == 1 else _outcome("refused", "unknown-account")
                    )
            return {"outcomes": outcomes}

        return answer

    def _record(self, db: sqlite3.Connection, user: sqlite3.Row, row: Json) -> Json:
        found = state.find(db, "certif", idnumber=row["certification"])
        if not found:
            return _outcome("refused", "certification-unknown")
        at = self._midnight(row["completed_on"])
        if not at or at > self._now():
            return _outcome("refused", "date-in-future" if at else "date-invalid")
        key = (user["id"], found[0]["id"])
        held = certs.record(db, *key)
        if self._earlier(db, key, at) or (held.dated and self._day(held.completed) == row["completed_on"]):
            return _outcome("held", expires=self._day(held.expires))
        due = held.due if held.state == certs.EXPIRED else 0
        if code := "" if held.dated and held.completed > at else self._harm(db, key[1], held, at):
            return _outcome("refused", code)
        self._import(db, user["username"], found[0]["idnumber"], row["completed_on"], self._day(due))
        now = certs.record(db, *key)
        if self._day(now.completed) == row["completed_on"]:
            return _outcome("certified", expires=self._day(now.expires))
        return _outcome("history")

    def _harm(self, db: sqlite3.Connection, certifid: int, held: certs.Record, at: int) -> str:
        """Return the reason code if certifying on this date would do harm; otherwise an empty string."""
        terms = certs.terms(db, certifid, self._settings.zone)
        due = held.due if held.state == certs.EXPIRED else 0
        try:
            expires, opens = recertified(terms, at, held.baseline if held.dated else 0, due)
        except UnusableSettingsError:
            return "certification-unusable"
        if expires <= self._now():
            return "run-out"
        return "window-passed" if held.dated and opens <= self._now() else ""

    def _import(self, db: sqlite3.Connection, username: str, idnumber: str, day: str, due: str, name: str = "") -> None:
        now = self._now()
        while state.find(db, "cert_import", timecreated=now):
            now += 1
        stored = {"username": username, "certificationshortname": name, "certificationidnumber": idnumber}
        state.insert(db, "cert_import", stored | {"completiondate": day, "duedate": due, "timecreated": now})
        upload.run(db, now, UploadSettings(action=1, create_evidence=bool(name)), self._settings.zone, now)

    def _earlier(self, db: sqlite3.Connection, key: tuple[int, int], at: int) -> list[sqlite3.Row]:
        rows = state.find(db, "certif_history", userid=key[0], certifid=key[1], unassigned=0)
        return [row for row in rows if self._day(row["completed"]) == self._day(at)]

    def _withdraw(self, db: sqlite3.Connection, user: sqlite3.Row, row: Json) -> Json:
        found = state.find(db, "certif", idnumber=row["certification"])
        if not found:
            return _outcome("refused", "certification-unknown")
        key = (user["id"], found[0]["id"])
        earlier = self._earlier(db, key, self._midnight(row["completed_on"]))
        for one in earlier:
            db.execute("delete from certif_history where id = ?", (one["id"],))
        held = certs.record(db, *key)
        if not (held.dated and self._day(held.completed) == row["completed_on"]):
            return _outcome("withdrawn" if earlier else "absent")
        others = [
            one
            for one in state.find(db, "certif_history", userid=key[0], certifid=key[1], unassigned=0)
            if one["expires"] > self._now()
        ]
        new = certs.Record()
        if others:
            last = max(others, key=lambda one: one["completed"])
            db.execute("delete from certif_history where id = ?", (last["id"],))
            ends = last["expires"]
            new = certs.Record(certs.CERTIFIED, last["completed"], last["opens"], ends, ends, ends)
        certs.put_record(db, *key, new, self._now())
        return _outcome("withdrawn")

    def _add_evidence(self, db: sqlite3.Connection, user: sqlite3.Row, row: Json) -> Json:
        until = f" (until {row['expires_on']})" if row.get("expires_on") else ""
        name, idnumber = f"{row['name']}{until}", f"ESR-{row['reference']}"
        held = state.find(db, "cert_evidence", userid=user["id"], idnumber=idnumber)
        if any(name in one["name"] for one in held):
            return _outcome("held")
        self._withdraw_evidence(db, user, row)
        self._import(db, user["username"], idnumber, row["completed_on"], "", name)
        return _outcome("added")

    def _withdraw_evidence(self, db: sqlite3.Connection, user: sqlite3.Row, row: Json) -> Json:
        idnumber = f"ESR-{row['reference']}"
        held = state.find(db, "cert_evidence", userid=user["id"], idnumber=idnumber)
        db.execute("delete from cert_evidence where userid = ? and idnumber = ?", (user["id"], idnumber))
        return _outcome("withdrawn" if held else "absent")

    def _midnight(self, day: str) -> int:
        try:
            return int(datetime.combine(date.fromisoformat(day), time(), ZoneInfo(self._settings.zone)).timestamp())
        except ValueError:
            return 0

    def _at(self, seconds: int) -> datetime:
        return datetime.fromtimestamp(seconds, ZoneInfo(self._settings.zone))

    def _day(self, seconds: int) -> str:
        return self._at(seconds).date().isoformat() if seconds else ""


def _outcome(outcome: str, code: str = "", expires: str = "") -> Json:
    return {"outcome": outcome, "code": code, "expires_on": expires}


def _plain(value: str) -> str:
    return value.replace(" ", "").lower()


_STANDING: Final = (
    "select t.*, u.idnumber as user, c.idnumber as certification from {} t join user u on u.id = t.userid "
    "and u.deleted = 0 and u.idnumber <> '' join certif c on c.id = t.certifid and c.idnumber <> '' order by t.id"
)
