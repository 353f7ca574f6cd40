"""Operator commands for accounts: decide matches, and release or refuse held suspensions."""

from dataclasses import replace
from typing import Any, Final, Literal, get_args

from sqlalchemy import RowMapping, and_, exists, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts import guard, match_store
from services.outbound.accounts.linking import CONFLICT_REASONS, NO_CAUSE
from services.outbound.accounts.match_store import AuditedDecision, StoredMatch
from services.outbound.accounts.matching import normalise_name
from services.outbound.schema import ACCOUNTS, DECISIONS, GUARDS
from shared.common.credentials import describe_credential
from shared.contracts.choices import MAX_ROWS
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import DecisionError
from shared.events import PersonLinked
from shared.lms.writer_port import Candidate

MatchVerdict = Literal["link", "new", "undo"]
VERDICTS: Final[tuple[MatchVerdict, ...]] = get_args(MatchVerdict)

MAX_LISTED: Final = MAX_ROWS
_HIDDEN: Final = "***"


class AccountCommands:
    """Carries out and audits an operator's decisions."""

    def __init__(self, work: UnitOfWorkFactory, who: str) -> None:
        self._work = work
        self._who = who

    async def decide_match(
        self, vpd: str, person_id: str, verdict: MatchVerdict, why: str, lms_id: str = ""
    ) -> dict[str, Any]:
        """Decide which account belongs to a person.

        ``link``: the candidate ``lms_id`` is theirs. ``new``: none is, so they get a new one. ``undo``: the linked
        account is not theirs, so it gets its former idnumber back and the match is reopened. Raises DecisionError if
        the decision is not possible.
        """
        async with self._work.unit() as uow:
            stored = (await match_store.load_matches(uow.connection, vpd, [person_id])).get(person_id)
            if stored is None:
                raise DecisionError("this person has no account match to decide")
            changed = _apply_verdict(stored, verdict, lms_id)
            if changed.lms_id and changed.lms_id != stored.lms_id:
                owner = (await match_store.find_owners(uow.connection, vpd, [lms_id])).get(lms_id)
                if owner not in (None, person_id):
                    raise DecisionError(f"this account is linked to person {owner}. Undo that link first")
            now = self._work.clock.now()
            await match_store.update_match(uow.connection, vpd, changed, now)
            state = "asked" if verdict == "undo" else changed.state
            if verdict == "new" and stored.reason in CONFLICT_REASONS.values():
                state = "own"  # the desired user name or e-mail address belongs to someone else
            reset = verdict == "undo" or stored.reason == "account-gone"
            await match_store.requeue_account(uow.connection, vpd, person_id, state, reset=reset)
            decision = AuditedDecision(person_id, verdict, self._who, why, {"lms_id": lms_id or stored.lms_id})
            await match_store.record_decision(uow.connection, vpd, decision, now)
            if verdict == "link":
                linked = PersonLinked(
                    vpd=vpd, cause=NO_CAUSE, person_id=person_id, revision=stored.revision, decided_by="operator"
                )
                uow.emit(linked, person_id, stored.revision, lms_id)
        return {"person_id": person_id, "decision": verdict, "state": changed.state}

    async def release_suspensions(self, vpd: str, expected: int, why: str) -> dict[str, Any]:
        """Release the held suspensions. Raises DecisionError if their number is no longer ``expected``."""
        async with self._work.unit() as uow:
            day = self._work.clock.today()
            released = await guard.release(uow, vpd, day, expected=expected, who=self._who, why=why)
        return {"released": released}

    async def refuse_suspensions(self, vpd: str, expected: int, why: str) -> dict[str, Any]:
        """Record that the held suspensions must stay held. Raises DecisionError."""
        async with self._work.unit() as uow:
            day = self._work.clock.today()
            await guard.refuse(uow, vpd, day, expected=expected, who=self._who, why=why)
        return {"refused": expected}


def _apply_verdict(row: StoredMatch, verdict: MatchVerdict, lms_id: str) -> StoredMatch:
    if verdict == "undo":
        if row.state != "linked":
            raise DecisionError("no account is linked to this person")
        return replace(row, state="returning", reason="undone")
    if row.state != "asked":
        raise DecisionError(f"this match has already been decided ({row.state}). Undo the decision first")
    if verdict == "new":
        others = tuple({*row.excluded, *(option.lms_id for option in row.candidates)})
        return replace(row, state="new", reason="decided", excluded=others)
    candidate = row.candidate(lms_id)
    if candidate is None:
        raise DecisionError("this account is not one of the candidates")
    return replace(row, state="linked", reason="decided", lms_id=lms_id, idnumber_before=candidate.idnumber)


async def list_open_matches(connection: AsyncConnection, vpd: str, *, reveal: bool) -> list[dict[str, Any]]:
    """Return the matches waiting for an operator, each with its candidate accounts.

    Personal values are masked unless ``reveal``. Whether they agree with the person's is always shown.
    """
    pending = await match_store.list_by_state(connection, vpd, "asked", MAX_LISTED)
    query = select(ACCOUNTS.c.person_id, ACCOUNTS.c.person).where(
        ACCOUNTS.c.vpd == vpd, ACCOUNTS.c.person_id.in_([match.person_id for match in pending])
    )
    people = {row.person_id: dict(row.person) for row in await connection.execute(query)}
    return [
        {
            "person_id": match.person_id,
            "reason": match.reason,
            "person": _person_json(people.get(match.person_id, {}), reveal=reveal),
            "candidates": [
                _candidate_json(candidate, people.get(match.person_id, {}), reveal=reveal)
                for candidate in match.candidates
            ],
            "excluded": list(match.excluded),
        }
        for match in pending
    ]


async def count_pending_decisions(connection: AsyncConnection, vpd: str) -> dict[str, int]:
    """Count the ``matches`` and ``suspensions`` awaiting an operator's decision."""
    matches = int(await connection.scalar(_QUESTIONS, {"vpd": vpd}) or 0)
    return {"matches": matches, "suspensions": await guard.count_held(connection, vpd)}


async def list_decisions(
    connection: AsyncConnection,
    vpd: str,
    subject: str = "",
    *,
    accounts: bool = False,
    after: int = 0,
    limit: int = MAX_LISTED,
) -> list[dict[str, Any]]:
    """Return a page of decisions, newest first, for one person, for ``suspensions``, or for all.

    ``accounts`` selects only match decisions. The cursor is the last ``number``. ``stands`` marks a person's latest
    match decision.
    """
    newer = DECISIONS.alias()
    same = (newer.c.vpd == DECISIONS.c.vpd) & (newer.c.subject == DECISIONS.c.subject)
    superseded = exists().where(same, newer.c.number > DECISIONS.c.number, newer.c.decision.in_(VERDICTS))
    is_match_decision = DECISIONS.c.decision.in_(VERDICTS)
    conditions = [DECISIONS.c.vpd == vpd]
    conditions += [DECISIONS.c.subject == subject] if subject else []
    conditions += [is_match_decision] if accounts else []
    conditions += [DECISIONS.c.number < after] if after else []
    query = select(DECISIONS, and_(is_match_decision, ~superseded).label("stands")).where(*conditions)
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


async def list_guard_days(connection: AsyncConnection, vpd: str) -> list[dict[str, Any]]:
    """Return the days on which suspensions were held, newest first. ``waiting`` counts those still held."""
    query = select(GUARDS).where(GUARDS.c.vpd == vpd).order_by(GUARDS.c.day.desc()).limit(MAX_LISTED)
    rows = (await connection.execute(query)).all()
    held = await guard.count_held(connection, vpd)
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


async def get_account_status(connection: AsyncConnection, vpd: str, person_id: str) -> dict[str, Any] | None:
    """Return an account's status as keys, states and codes, without personal values."""
    result = await connection.execute(_ACCOUNT, {"vpd": vpd, "person_id": person_id})
    row = result.mappings().one_or_none()
    return None if row is None else _status_json(row)


async def list_pending_accounts(
    connection: AsyncConnection, vpd: str, after: str = "", limit: int = MAX_LISTED, *, warnings: bool = False
) -> list[dict[str, Any]]:
    """Return the status of accounts that are not created, were refused or have uncleared values, by person ID.

    With ``warnings``, return instead the active accounts that have a substituted value.
    """
    rows = await connection.execute(
        _WITH_WARNINGS if warnings else _WAITING, {"vpd": vpd, "after": after, "limit": limit}
    )
    return [_status_json(row) for row in rows.mappings()]


def _status_json(row: RowMapping) -> dict[str, Any]:
    return {**row, "closes_on": row["closes_on"].isoformat() if row["closes_on"] else None}


def _person_json(person: dict[str, Any], *, reveal: bool) -> dict[str, str]:
    names = ("first_name", "last_name", "birth_date", "email", "employee_number")
    return {name: person.get(name, "") if reveal else _mask(person.get(name, "")) for name in names}


def _candidate_json(candidate: Candidate, person: dict[str, Any], *, reveal: bool) -> dict[str, Any]:
    values = {
        "first_name": candidate.first_name,
        "last_name": candidate.last_name,
        "email": candidate.email,
        "username": candidate.username,
        **candidate.fields,
    }
    return {
        "lms_id": candidate.lms_id,
        "idnumber": candidate.idnumber,
        "suspended": candidate.suspended,
        "agrees": [name for name in ("first_name", "last_name", "email")
                   if normalise_name(str(person.get(name, ""))) == normalise_name(values[name]) != ""],
        "account": {name: value if reveal else _mask(value) for name, value in values.items()},
    }  # fmt: skip


def _mask(value: str) -> str:
    return _HIDDEN if value else ""


_QUESTIONS: Final = text("SELECT count(*) FROM outbound.matches WHERE vpd = :vpd AND state = 'asked'")

_SHOWN: Final = """
SELECT person_id, person->>'state' AS state, seen->>'idnumber' AS idnumber, seen IS NOT NULL AS made,
    CAST(seen->>'suspended' AS boolean) AS suspended, seen->>'account_type' AS account_type, dirty AS waiting, refused,
    matched, closes_on, jobs_refused, (SELECT array_agg(key) FROM jsonb_object_keys(jobs) AS key) AS jobs,
    string_to_array(warnings, ' ') AS warnings, uncleared
FROM outbound.accounts WHERE vpd = :vpd
"""

_ACCOUNT: Final = text(f"{_SHOWN} AND person_id = :person_id")

_WITH_WARNINGS: Final = text(
    f"{_SHOWN} AND person_id > :after AND warnings <> '' AND NOT CAST(seen->>'suspended' AS boolean) "
    "ORDER BY person_id LIMIT :limit"
)

_WAITING: Final = text(
    f"{_SHOWN} AND person_id > :after AND (refused <> '' OR uncleared <> '{{}}' "
    "OR seen IS NULL AND (dirty OR matched = 'asked')) ORDER BY person_id LIMIT :limit"
)
