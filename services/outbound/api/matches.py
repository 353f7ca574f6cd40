"""HTTP API for matches: open questions, unmatched accounts, decisions, and the links that a merger makes.

Personal values are masked unless ``reveal``.
"""

import re
from datetime import datetime
from typing import Final

import msgspec
from fastapi import APIRouter
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.decisions import matches
from services.outbound.decisions.matches import MatchDecision, refuse_neighbours_accounts
from services.outbound.decisions.merger_table import import_table
from services.outbound.decisions.stages import PLAN_SUBJECT
from services.outbound.model.accounts import AccountRow
from services.outbound.model.holds import HoldKind
from services.outbound.model.keys import make_idnumber
from services.outbound.model.matches import StoredMatch
from services.outbound.model.mergers import find_partners
from services.outbound.rules.accounts.idnumbers import describe_new_idnumber
from services.outbound.store import decision_store
from services.outbound.store.accounts import handover_store, match_store, people_store
from services.outbound.store.reports import entry_store, report_store
from shared.common.json_types import Json
from shared.config import BridgeConfig, TrustConfig
from shared.contracts.base import RevealQuery, StrictReason
from shared.contracts.choices import MAX_ROWS
from shared.contracts.lms import accounts as contract
from shared.contracts.lms import mergers
from shared.contracts.lms.plan import MASK
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import DecisionError
from shared.identity import Evidence
from shared.lms.writer_port import Candidate
from shared.platform.service.person_fields import resolve_among_keys
from shared.platform.service.routing import Vpd, handle

_PERSON_FIELDS: Final = (
    "first_name",
    "last_name",
    "birth_date",
    "email",
    "employee_number",
    "preferred_name",
    "previous_last_name",
)

_OTHER_SUBJECTS: Final = (*HoldKind, PLAN_SUBJECT, entry_store.SUBJECT, "completion-files")
_NOT_A_PERSON: Final = re.compile(r"|L[0-9]{3,4}-[0-9]{10}|\S+_\S+\.[A-Za-z]+")
"""No subject, a completion's reference or a file's name."""


def make_match_router(work: UnitOfWorkFactory, reader: TrustReader, config: BridgeConfig) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["accounts"])
    policies = {trust.vpd: trust.accounts for trust in config.trusts}

    async def decide(
        vpd: str, decisions: list[MatchDecision], reason: StrictReason, *, is_bulk: bool
    ) -> list[contract.MatchResult]:
        await refuse_neighbours_accounts(work, config, vpd, decisions)
        return await matches.decide_matches(
            work, vpd, decisions, reason.who, reason.why, policies=policies, is_bulk=is_bulk, trust=config.trust(vpd)
        )

    @handle(router, contract.LIST_MATCHES)
    async def list_matches(vpd: Vpd, query: RevealQuery) -> list[contract.OpenMatch]:
        """List people with uncertain matches and their candidate accounts. Set ``reveal`` to see personal values."""
        async with reader.trust(vpd) as connection:
            return await list_open_matches(
                connection, vpd, reveal=query.reveal, limit=MAX_ROWS, trust=config.trust(vpd)
            )

    @handle(router, contract.DECIDE_MATCH, refusal_code=False)
    async def decide_match(vpd: Vpd, person_id: str, body: contract.MatchDecision) -> contract.MatchResult:
        """Link an account, create a new one or undo a link. Returns 409 if the match's state does not allow it."""
        decisions = [MatchDecision(person_id, body.decision, body.lms_id, body.confirmed, previous=body.previous)]
        return (await decide(vpd, decisions, body, is_bulk=False))[0]

    @handle(router, contract.DECIDE_MATCHES, refusal_code=False)
    async def decide_matches(vpd: Vpd, body: contract.MatchDecisions) -> list[contract.MatchResult]:
        """Decide several matches. Returns 409, and stores nothing, if any decision is not possible."""
        decisions = [
            MatchDecision(item.person_id, item.decision, item.lms_id, item.confirmed) for item in body.decisions
        ]
        return await decide(vpd, decisions, body, is_bulk=True)

    @handle(router, contract.LIST_UNMATCHED_ACCOUNTS)
    async def list_unmatched_accounts(vpd: Vpd, query: contract.UnmatchedQuery) -> list[contract.UnmatchedAccount]:
        """List the LMS accounts that matched nobody. To get the next page, set ``after`` to the last LMS ID."""
        async with reader.trust(vpd) as connection:
            return await describe_unmatched(connection, vpd, reveal=query.reveal, after=query.after, limit=query.limit)

    @handle(router, contract.LIST_DECISIONS)
    async def list_decisions(vpd: Vpd, query: contract.DecisionQuery) -> list[contract.StoredDecision]:
        """List automatic and operator decisions, newest first.

        To get the next page, set ``after`` to the last decision's number. Set ``accounts`` to list only match
        decisions.
        """
        subject = query.subject
        if not _NOT_A_PERSON.fullmatch(subject):
            (subject,) = await resolve_among_keys([subject], _OTHER_SUBJECTS, checks_ids=True)
        async with reader.trust(vpd) as connection:
            return await decision_store.list_decisions(
                connection, vpd, subject, accounts=query.accounts, after=query.after, limit=query.limit
            )

    return router


async def list_open_matches(
    connection: AsyncConnection, vpd: str, *, reveal: bool, limit: int | None = None, trust: TrustConfig | None = None
) -> list[contract.OpenMatch]:
    """Return the matches waiting for an operator, each with its candidate accounts and what agrees and differs."""
    questions = await match_store.list_questions(connection, vpd, limit)
    rows = await people_store.load_accounts(connection, vpd, [match.person_id for match in questions])
    by_person = {row.person_id: row for row in rows}
    asked_at = await match_store.load_change_times(connection, vpd, [match.person_id for match in questions])
    labels = await report_store.load_labels(connection, vpd, asked_at, reveal=reveal)
    described = []
    for match in questions:
        person_id = match.person_id
        if person_id not in asked_at:
            continue
        row = by_person.get(person_id)
        person = msgspec.to_builtins(row.person) if row else {}
        question = _describe_question(match, person, labels[person_id], asked_at[person_id], reveal=reveal)
        if trust and row and not match.lms_id:
            for shown, account in zip(question.candidates, match.options, strict=True):
                shown.overwrites = _describe_overwrite(trust, row, account)
        described.append(question)
    return described


def _describe_overwrite(trust: TrustConfig, row: AccountRow, account: Candidate) -> str:
    holder_id = account.idnumber.removeprefix(make_idnumber(trust.vpd, ""))
    if holder_id not in (account.idnumber, row.person_id):
        return "Another record has this account. Linking merges the two, unless both are current in ESR or they differ."
    new_idnumber = describe_new_idnumber(trust, row, account)
    return new_idnumber and f"Linking replaces its ID number, {account.lms_idnumber}, with {new_idnumber}."


async def describe_unmatched(
    connection: AsyncConnection, vpd: str, *, reveal: bool, after: str = "", limit: int | None = None
) -> list[contract.UnmatchedAccount]:
    """Return the accounts that match nobody. ``possible_leaver`` is a leaver whose account it may be, or empty."""
    return [
        contract.UnmatchedAccount(**vars(_describe_account(account, reveal=reveal)), possible_leaver=person_id)
        for account, person_id in await match_store.load_unmatched_page(connection, vpd, after, limit)
    ]


def _describe_question(
    match: StoredMatch, person: Json, label: Json, since: datetime, *, reveal: bool
) -> contract.OpenMatch:
    names = (*_PERSON_FIELDS, *(name for name in ("middle_names",) if person.get(name)))
    return contract.OpenMatch(
        **label,
        person_id=match.person_id,
        reason=match.reason,
        person=_mask({name: person.get(name, "") for name in names}, reveal=reveal),
        candidates=[_describe_candidate(match, account, reveal=reveal) for account in match.options],
        excluded=list(match.excluded),
        since=since,
    )


def _describe_candidate(match: StoredMatch, account: Candidate, *, reveal: bool) -> contract.CandidateAccount:
    evidence = match.evidence.get(account.lms_id, Evidence())
    return contract.CandidateAccount(
        **vars(_describe_account(account, reveal=reveal)),
        agrees=list(evidence.agrees),
        similar=list(evidence.similar),
        differs=list(evidence.differs),
    )


def _describe_account(account: Candidate, *, reveal: bool) -> contract.ExistingAccount:
    values = {name: getattr(account, name) for name in ("first_name", "last_name", "email", "username")}
    values |= {"middle_names": account.middle_names} if account.middle_names else {}
    return contract.ExistingAccount(
        lms_id=account.lms_id,
        idnumber=account.lms_idnumber,
        suspended=account.suspended,
        last_login=account.last_login,
        learning_records=account.learning_records,
        account=_mask({**values, **account.fields}, reveal=reveal),
    )


def _mask(values: dict[str, str], *, reveal: bool) -> dict[str, str]:
    return {name: value if reveal or not value else MASK for name, value in values.items()}


def make_merger_router(work: UnitOfWorkFactory, reader: TrustReader, config: BridgeConfig) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["mergers"])

    @handle(router, mergers.GET_MERGER)
    async def get_merger(vpd: Vpd) -> mergers.MergerStatus:
        """Show the trust's merger partners, count the accounts handed over, and list the leavers that still wait."""
        partners = find_partners(config, vpd)
        async with reader.trust(vpd) as connection:
            counts, waiting = await handover_store.load_progress(connection, vpd, mergers.MAX_LISTED)
        return mergers.MergerStatus(
            old_trusts=list(partners.old_trusts),
            new_trusts=list(partners.new_trusts),
            problems=_list_problems(config, vpd),
            **counts,
            kept_open_people=[mergers.WaitingLeaver(person_id=key, since=since) for key, since in waiting.items()],
        )

    @handle(router, mergers.IMPORT_NUMBERS, refusal_code=False)
    async def import_numbers(vpd: Vpd, body: mergers.NumberTable) -> mergers.ImportedNumbers:
        """Link the new trust's people to their old accounts. Returns 409, and stores nothing, if any row is wrong."""
        old_trusts = find_partners(config, vpd).old_trusts
        if not old_trusts:
            raise DecisionError("; ".join(_list_problems(config, vpd)) or _NOT_THE_NEW_TRUST.format(vpd=vpd))
        return await import_table(work, vpd, old_trusts, body, {trust.vpd: trust.accounts for trust in config.trusts})

    return router


def _list_problems(config: BridgeConfig, vpd: str) -> list[str]:
    """Explain each of the trust's merger agreements that has no effect."""
    trust = config.trust(vpd)
    partners = find_partners(config, vpd)
    return [
        f"trusts {vpd} and {half.trust} must have the same 'lms.url', because accounts are handed over within one site"
        if half.trust in config.list_partners(vpd, "merger", half.role)
        else f"trust {half.trust} has not agreed to the merger. Add the other half to its 'agreements'"
        for half in (trust.agreements if trust else ())
        if half.purpose == "merger" and half.trust not in (*partners.old_trusts, *partners.new_trusts)
    ]


_NOT_THE_NEW_TRUST: Final = (
    "trust {vpd} is not the new trust of a merger. Name the new trust, and give both trusts an agreement with "
    "'purpose: merger'"
)
