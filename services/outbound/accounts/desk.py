"""Operator commands for accounts: decide matches, and release or refuse held suspensions."""

from dataclasses import replace
from typing import Any, Final, Literal, get_args

from sqlalchemy import RowMapping, and_, exists, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts import guard, matches
from services.outbound.accounts.linking import NO_CAUSE, TAKEN
from services.outbound.accounts.matches import Decision, Held
from services.outbound.accounts.matching import plain
from services.outbound.schema import ACCOUNTS, DECISIONS, GUARDS
from shared.choices import MOST_ROWS
from shared.db.unit import Work
from shared.errors import DecisionError
from shared.events import PersonLinked
from shared.lms.writer_port import Candidate
from shared.service.credentials import describe_credential

Verdict = Literal["link", "new", "undo"]
VERDICTS: Final[tuple[Verdict, ...]] = get_args(Verdict)

LISTED: Final = MOST_ROWS
_HIDDEN: Final = "***"


class AccountDesk:
    """Carries out and audits an operator's decisions."""

    def __init__(self, work: Work, who: str) -> None:
        self._work = work
        self._who = who

    async def decide(self, vpd: str, person_id: str, verdict: Verdict, why: str, lms_id: str = "") -> dict[str, Any]:
        """Decide which account belongs to a person.

        ``link``: the candidate ``lms_id`` is theirs. ``new``: none is, so they get a new one. ``undo``: the linked
        account is not theirs, so it gets its former idnumber back and the match is reopened. Raises DecisionError if
        the decision is not possible.
        """
        async with self._work.unit() as unit:
            on_record = (await matches.held(unit.connection, vpd, [person_id])).get(person_id)
            if on_record is None:
                raise DecisionError("nothing is to be decided about this person's account")
            changed = _changed(on_record, verdict, lms_id)
            if changed.lms_id and changed.lms_id != on_record.lms_id:
                owner = (await matches.taken(unit.connection, vpd, [lms_id])).get(lms_id)
                if owner not in (None, person_id):
                    raise DecisionError(f"this account is linked to person {owner}; undo that first")
            now = self._work.clock.now()
            await matches.change(unit.connection, vpd, changed, now)
            state = "asked" if verdict == "undo" else changed.state
            if verdict == "new" and on_record.reason in TAKEN.values():
                state = "own"  # the desired user name or e-mail address belongs to someone else
            forget = verdict == "undo" or on_record.reason == "account-gone"
            await matches.set_account(unit.connection, vpd, person_id, state, forget=forget)
            decision = Decision(person_id, verdict, self._who, why, {"lms_id": lms_id or on_record.lms_id})
            await matches.decided(unit.connection, vpd, decision, now)
            if verdict == "link":
                linked = PersonLinked(
                    vpd=vpd, cause=NO_CAUSE, person_id=person_id, revision=on_record.revision, decided_by="operator"
                )
                unit.emit(linked, person_id, on_record.revision, lms_id)
        return {"person_id": person_id, "decision": verdict, "state": changed.state}

    async def release(self, vpd: str, expected: int, why: str) -> dict[str, Any]:
        """Release the held suspensions. Raises DecisionError if their number is no longer ``expected``."""
        async with self._work.unit() as unit:
            day = self._work.clock.today()
            released = await guard.release(unit, vpd, day, expected=expected, who=self._who, why=why)
        return {"released": released}

    async def refuse(self, vpd: str, expected: int, why: str) -> dict[str, Any]:
        """Record that the held suspensions must stay held. Raises DecisionError."""
        async with self._work.unit() as unit:
            day = self._work.clock.today()
            await guard.refuse(unit, vpd, day, expected=expected, who=self._who, why=why)
        return {"refused": expected}


def _changed(row: Held, verdict: Verdict, lms_id: str) -> Held:
    if verdict == "undo":
        if row.state != "linked":
            raise DecisionError("no account is linked to this person")
        return replace(row, state="returning", reason="undone")
    if row.state != "asked":
        raise DecisionError(f"this has been decided: {row.state}; undo it first")
    if verdict == "new":
        others = tuple({*row.excluded, *(one.lms_id for one in row.candidates)})
        return replace(row, state="new", reason="decided", excluded=others)
    candidate = row.candidate(lms_id)
    if candidate is None:
        raise DecisionError("this account is not among the candidates")
    return replace(row, state="linked", reason="decided", lms_id=lms_id, idnumber_before=candidate.idnumber)


async def open_matches(connection: AsyncConnection, vpd: str, *, reveal: bool) -> list[dict[str, Any]]:
    """Return the matches waiting for an operator, each with its candidate accounts.

    Personal values are masked unless ``reveal``. Whether they agree with the person's is always shown.
    """
    asked = await matches.by_state(connection, vpd, "asked", LISTED)
    query = select(ACCOUNTS.c.person_id, ACCOUNTS.c.person).where(
        ACCOUNTS.c.vpd == vpd, ACCOUNTS.c.person_id.in_([one.person_id for one in asked])
    )
    people = {row.person_id: dict(row.person) for row in await connection.execute(query)}
    return [
        {
            "person_id": one.person_id,
            "reason": one.reason,
            "person": _person(people.get(one.person_id, {}), reveal=reveal),
            "candidates": [_candidate(found, people.get(one.person_id, {}), reveal=reveal) for found in one.candidates],
            "excluded": list(one.excluded),
        }
        for one in asked
    ]


async def open_questions(connection: AsyncConnection, vpd: str) -> dict[str, int]:
    """Return how many decisions of each kind wait for an operator: ``matches`` and ``suspensions``."""
    matches = int(await connection.scalar(_QUESTIONS, {"vpd": vpd}) or 0)
    return {"matches": matches, "suspensions": await guard.still_held(connection, vpd)}


async def decisions(
    connection: AsyncConnection,
    vpd: str,
    subject: str = "",
    *,
    accounts: bool = False,
    after: int = 0,
    limit: int = LISTED,
) -> list[dict[str, Any]]:
    """Return a page of decisions, newest first, for one person, for ``suspensions``, or for all.

    ``accounts`` selects only match decisions. The cursor is the last ``number``. ``stands`` marks a person's latest
    match decision.
    """
    newer = DECISIONS.alias()
    same = (newer.c.vpd == DECISIONS.c.vpd) & (newer.c.subject == DECISIONS.c.subject)
    since = exists().where(same, newer.c.number > DECISIONS.c.number, newer.c.decision.in_(VERDICTS))
    of_accounts = DECISIONS.c.decision.in_(VERDICTS)
    asked = [DECISIONS.c.vpd == vpd]
    asked += [DECISIONS.c.subject == subject] if subject else []
    asked += [of_accounts] if accounts else []
    asked += [DECISIONS.c.number < after] if after else []
    query = select(DECISIONS, and_(of_accounts, ~since).label("stands")).where(*asked)
    return [
        {
            "number": row.number,
            "subject": row.subject,
            "decision": row.decision,
            "who": row.who,
            **describe_credential(row.credential),
            "why": row.why,
            "at": row.decided_at.isoformat(),
            "details": row.details,
            "stands": row.stands,
        }
        for row in await connection.execute(query.order_by(DECISIONS.c.number.desc()).limit(limit))
    ]


async def guards(connection: AsyncConnection, vpd: str) -> list[dict[str, Any]]:
    """Return the days on which suspensions were held, newest first. ``waiting`` counts those still held."""
    query = select(GUARDS).where(GUARDS.c.vpd == vpd).order_by(GUARDS.c.day.desc()).limit(LISTED)
    rows = (await connection.execute(query)).all()
    held = await guard.still_held(connection, vpd)
    newest = next((row.day for row in rows if row.released_at is None), None)
    return [
        {
            "day": row.day.isoformat(),
            "suspensions": row.suspensions,
            "accounts": row.accounts,
            "held_at": row.held_at.isoformat(),
            "released_at": row.released_at.isoformat() if row.released_at else None,
            "waiting": held if row.day == newest else 0,
        }
        for row in rows
    ]


async def account(connection: AsyncConnection, vpd: str, person_id: str) -> dict[str, Any] | None:
    """Return an account's status as keys, states and codes, without personal values."""
    found = await connection.execute(_ACCOUNT, {"vpd": vpd, "person_id": person_id})
    row = found.mappings().one_or_none()
    return None if row is None else _told(row)


async def waiting(
    connection: AsyncConnection, vpd: str, after: str = "", limit: int = LISTED, *, warnings: bool = False
) -> list[dict[str, Any]]:
    """Return the status of accounts that are not created or were refused, by person ID.

    With ``warnings``, return instead the active accounts that have a substituted value.
    """
    rows = await connection.execute(
        _WITH_WARNINGS if warnings else _WAITING, {"vpd": vpd, "after": after, "limit": limit}
    )
    return [_told(row) for row in rows.mappings()]


def _told(row: RowMapping) -> dict[str, Any]:
    return {**row, "closes_on": row["closes_on"].isoformat() if row["closes_on"] else None}


def _person(person: dict[str, Any], *, reveal: bool) -> dict[str, str]:
    names = ("first_name", "last_name", "birth_date", "email", "employee_number")
    return {name: person.get(name, "") if reveal else _mask(person.get(name, "")) for name in names}


def _candidate(found: Candidate, person: dict[str, Any], *, reveal: bool) -> dict[str, Any]:
    told = {
        "first_name": found.first_name,
        "last_name": found.last_name,
        "email": found.email,
        "username": found.username,
        **found.fields,
    }
    return {
        "lms_id": found.lms_id,
        "idnumber": found.idnumber,
        "suspended": found.suspended,
        "agrees": [name for name in ("first_name", "last_name", "email")
                   if plain(str(person.get(name, ""))) == plain(told[name]) != ""],
        "account": {name: value if reveal else _mask(value) for name, value in told.items()},
    }  # fmt: skip


def _mask(value: str) -> str:
    return _HIDDEN if value else ""


_QUESTIONS: Final = text("SELECT count(*) FROM outbound.matches WHERE vpd = :vpd AND state = 'asked'")

_SHOWN: Final = """
SELECT person_id, person->>'state' AS state, seen->>'idnumber' AS idnumber, seen IS NOT NULL AS made,
    CAST(seen->>'suspended' AS boolean) AS suspended, seen->>'account_type' AS account_type, dirty AS waiting, refused,
    matched, closes_on, jobs_refused, (SELECT array_agg(key) FROM jsonb_object_keys(jobs) AS key) AS jobs,
    string_to_array(warnings, ' ') AS warnings
FROM outbound.accounts WHERE vpd = :vpd
"""

_ACCOUNT: Final = text(f"{_SHOWN} AND person_id = :person_id")

_WITH_WARNINGS: Final = text(
    f"{_SHOWN} AND person_id > :after AND warnings <> '' AND NOT CAST(seen->>'suspended' AS boolean) "
    "ORDER BY person_id LIMIT :limit"
)

_WAITING: Final = text(
    f"{_SHOWN} AND person_id > :after AND (refused <> '' OR seen IS NULL AND (dirty OR matched = 'asked')) "
    "ORDER BY person_id LIMIT :limit"
)
