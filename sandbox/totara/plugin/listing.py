"""The plugin's account search, and its bulk listings of accounts and training."""

import json
import re
import sqlite3
from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Final

from sandbox.totara import bookings, state
from sandbox.totara.certifications.state import PURGE_EVENT
from sandbox.totara.plugin.comparison import Comparison
from sandbox.totara.plugin.tables import REMOVED, SELECT_COMPLETIONS, WITHDRAWN, find_user, is_built_in
from shared.common.json_types import Json

MAX_ACCOUNTS_PER_PAGE: Final = 1000
MIN_RECORDS_PER_PAGE: Final = 4000
"""A page of training ends with the user who takes it past this size."""

EVIDENCE_PREFIX: Final = "ESR-"

_EXPIRY_IN_NAME: Final = re.compile(r" \(until (\d{4}-\d\d-\d\d)\)$")
_SELECT_COMPLETED: Final = f"""
select certifid from ({SELECT_COMPLETIONS.format("userid = :id and completed > 0")})
union select certifid from course_work where userid = :id and completes
"""  # noqa: S608

Record = tuple[str, str, str, str, str, bool, str]


def find_accounts(comparison: Comparison, params: Json) -> Json:
    """Return the accounts that have any of the given identifiers."""
    db = comparison.db
    idnumbers, ids = set(params.get("idnumbers") or []), set(params.get("ids") or [])
    emails = {email.lower() for email in params.get("emails") or []}
    usernames = {username.lower() for username in params.get("usernames") or []}
    for field in params.get("fields") or []:
        values = set(map(_normalise, field["values"]))
        rows = db.execute("select userid, data from user_field where shortname = ?", (field["shortname"],))
        ids |= {str(row["userid"]) for row in rows if _normalise(row["data"]) in values}
    users = [
        user
        for user in state.find(db, "plugin_user", deleted=0)
        if user["key"] in idnumbers
        or user["idnumber"] in idnumbers
        or str(user["id"]) in ids
        or user["email"].lower() in emails
        or user["username"].lower() in usernames
    ]
    return {"items": _describe_accounts(comparison, users)}


def find_deleted_accounts(comparison: Comparison, params: Json) -> Json:
    """Return the given ids of users who are marked as deleted."""
    deleted = (str(user["id"]) for user in state.find(comparison.db, "user", deleted=1))
    return {"ids": [userid for userid in deleted if userid in params["ids"]]}


def list_accounts(comparison: Comparison, params: Json) -> Json:
    """Return a page of the accounts that have a key."""
    users = list(islice(_select_users(comparison.db, params), MAX_ACCOUNTS_PER_PAGE))
    if params.get("link") and params.get("prefix"):
        _link_by_idnumber(comparison.db, users)
    return _build_account_page(comparison, users)


def _link_by_idnumber(db: sqlite3.Connection, users: list[sqlite3.Row]) -> None:
    """Link the users who are known by their idnumber alone, unless several have the same."""
    linked = {row["userid"] for row in db.execute("select userid from plugin_link")}
    for user in users:
        if user["id"] not in linked and not is_built_in(user) and find_user(db, user["key"]):
            db.execute("insert or replace into plugin_link (userid, key) values (?, ?)", (user["id"], user["key"]))


def list_site_accounts(comparison: Comparison, params: Json) -> Json:
    """Return a page of all accounts except the built-in ones."""
    users = comparison.db.execute(
        "select * from plugin_user where deleted = 0 and id > ? order by id", (int(params.get("cursor") or 0),)
    )
    return _build_account_page(comparison, (user for user in users if not is_built_in(user)))


def _build_account_page(comparison: Comparison, remaining: Iterable[sqlite3.Row]) -> Json:
    users = list(islice(remaining, MAX_ACCOUNTS_PER_PAGE))
    cursor, has_more = str(users[-1]["id"]) if users else "", len(users) == MAX_ACCOUNTS_PER_PAGE
    return {"items": _describe_accounts(comparison, users), "cursor": cursor, "more": has_more}


def list_training(comparison: Comparison, params: Json) -> Json:
    """Compare a page of users and return their training."""
    records: list[tuple[object, ...]] = []
    for user in _select_users(comparison.db, params):
        comparison.compare_user(user)
        for record in (*_list_completions(comparison, user["id"]), *_list_evidence(comparison, user["id"])):
            records.append((user["key"], *record))  # noqa: PERF401
        if len(records) >= MIN_RECORDS_PER_PAGE:
            return {"records": json.dumps(records), "cursor": str(user["id"]), "more": True}
    return {"records": json.dumps(records), "cursor": "", "more": False}


def _list_completions(comparison: Comparison, userid: int) -> Iterator[Record]:
    for row in comparison.db.execute(
        "select d.*, c.idnumber from plugin_day d join certif c on c.id = d.certifid and c.idnumber <> '' "
        "where d.userid = ? and d.state <> ? order by d.certifid, d.day",
        (userid, WITHDRAWN),
    ):
        is_removed = row["state"] == REMOVED
        expires_on = "" if is_removed else comparison.calendar.to_day(row["expires"])
        yield "certification", row["idnumber"], row["day"], expires_on, row["origin"], is_removed, row["replaces"]
    for row in comparison.db.execute(
        "select distinct c.idnumber from cert_event e join certif c on c.id = e.certifid and c.idnumber <> '' "
        "where e.userid = ? and e.name = ?",
        (userid, PURGE_EVENT),
    ):
        yield "certification", row["idnumber"], "", "", "", True, ""


def _list_evidence(comparison: Comparison, userid: int) -> Iterator[Record]:
    db = comparison.db
    written = {row["reference"]: row["day"] for row in state.find(db, "plugin_evidence", userid=userid)}
    listed = set()
    for item in state.find(db, "cert_evidence", userid=userid):
        if not item["idnumber"].startswith(EVIDENCE_PREFIX):
            continue
        reference = item["idnumber"].removeprefix(EVIDENCE_PREFIX)
        day, expiry = comparison.calendar.to_day(item["completiondate"]), _EXPIRY_IN_NAME.search(item["shortname"])
        if reference not in written:
            written[reference] = day
            state.insert(db, "plugin_evidence", {"userid": userid, "reference": reference, "day": day})
        listed.add(reference)
        yield "evidence", reference, day, expiry[1] if expiry else "", "bridge", False, ""
    for reference in sorted(written.keys() - listed):
        yield "evidence", reference, written[reference], "", "bridge", True, ""


def _select_users(db: sqlite3.Connection, params: Json) -> list[sqlite3.Row]:
    users = db.execute(
        "select * from plugin_user where deleted = 0 and key <> '' and id > ? and instr(key, ?) = 1 order by id",
        (int(params.get("cursor") or 0), params.get("prefix") or ""),
    )
    idnumbers = set(params.get("idnumbers") or [])
    return [user for user in users if not idnumbers or user["key"] in idnumbers]


def _describe_accounts(comparison: Comparison, users: list[sqlite3.Row]) -> list[Json]:
    db = comparison.db
    kinds = {name: field["datatype"] for name, field in state.get_field_definitions(db).items()}
    lost_bookings = bookings.list_lost(db, comparison.now)
    return [
        {name: user[name] for name in ("username", "email", "firstname", "lastname", "middlename", "auth")}
        | {
            "id": str(user["id"]),
            "idnumber": user["key"],
            "own_idnumber": user["idnumber"],
            "last_login": comparison.calendar.to_day(user["lastaccess"]),
            "learning_records": len({row["certifid"] for row in db.execute(_SELECT_COMPLETED, {"id": user["id"]})}),
            "suspended": bool(user["suspended"]),
            "hr_import": bool(user["totarasync"]),
            "lost_bookings": [
                {"id": str(row["id"]), "seminar": row["seminar"], "day": comparison.calendar.to_day(row["starts"])}
                for row in lost_bookings
                if row["userid"] == user["id"]
            ],
            "fields": [
                {"shortname": name, "data": data, "data_type": kinds[name]}
                for name, data in state.get_profile_fields(db, user["id"]).items()
            ],
        }
        for user in users
    ]


def _normalise(value: str) -> str:
    return value.replace(" ", "").lower()
