"""HTTP API for where people's training is, and whether they can sign in. Other services word nothing themselves."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import date
from itertools import chain
from typing import Final, NamedTuple

from fastapi import APIRouter
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.answers import AccountFacts, Delays, LocatedCompletion, LocatedCopy
from services.outbound.model.copies import RESTORE_KEY_PREFIX
from services.outbound.model.holds import HoldKind
from services.outbound.rules.answers.accounts import answer_sign_in, note_misses
from services.outbound.rules.answers.phrases import answer_wait
from services.outbound.rules.answers.training import answer_completion, answer_copy
from services.outbound.rules.outcomes.sign_in import has_lost_account, judge_sign_in
from services.outbound.store.reports import answer_store as store
from shared.config import TrustConfig
from shared.contracts.attention import answers as contract
from shared.contracts.attention.states import AccountState, CompletionState, CopyState
from shared.contracts.reporting import starters
from shared.platform.service.component import Context
from shared.platform.service.routing import Vpd, handle

_STARTER_STATUSES: Final[dict[AccountState, starters.AccountStatus]] = {
    AccountState.OPEN: "ready",
    AccountState.CLOSING: "ready",
    AccountState.SUSPENSION_HELD: "ready",
    AccountState.SUSPENSION_DECLINED: "ready",
    AccountState.UNVERIFIED: "unverified",
    AccountState.OTHER_TRUST: "other_trust",
    AccountState.NOT_DUE: "suspended",
    AccountState.SUSPENDED: "suspended",
    AccountState.QUESTION: "needs_decision",
    AccountState.DUPLICATE: "needs_decision",
    AccountState.REFUSED: "refused",
    AccountState.WAITING: "waiting",
    AccountState.LOST: "cannot_sign_in",
    AccountState.NO_LOGIN_METHOD: "cannot_sign_in",
    AccountState.NO_PASSWORD: "cannot_sign_in",
}


class _Loaded(NamedTuple):
    """What is known of some records, by person ID."""

    accounts: Mapping[str, AccountFacts]
    copies: Mapping[str, Sequence[LocatedCopy]]
    completions: Mapping[str, dict[str, contract.CompletionStatus]]
    delays: Mapping[str, Delays]


def make_answer_router(context: Context) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["outcomes"])
    reader, clock = context.reader, context.clock

    def get_trust(vpd: str) -> TrustConfig:
        """A trust that is paused or removed can still be read."""
        return context.config.last_said_of(vpd) or TrustConfig(vpd=vpd)

    @handle(router, contract.GET_ANSWERS)
    async def get_answers(vpd: Vpd, body: contract.PeopleRequest) -> contract.PersonAnswers:
        """Say whether the person with these records can sign in, and where their training is."""
        async with reader.trust(vpd) as connection:
            (answers,) = await answer_people(connection, get_trust(vpd), [body.person_ids], clock.today())
        return answers

    @handle(router, contract.LIST_COMPLETION_STATUSES)
    async def list_statuses(vpd: Vpd, body: contract.PeopleRequest) -> dict[str, dict[str, contract.CompletionStatus]]:
        """Say where some people's completions are, by person ID and key."""
        async with reader.trust(vpd) as connection:
            return await _answer_completions(connection, get_trust(vpd), body.person_ids, clock.today())

    @handle(router, contract.GET_STOPPED_COMPLETIONS)
    async def get_stopped_completions(vpd: Vpd) -> contract.StoppedCompletions:
        """Count the completions that wait for someone."""
        async with reader.trust(vpd) as connection:
            return await store.load_stopped_completions(connection, vpd, clock.now())

    @handle(router, starters.LIST_ACCOUNTS)
    async def list_starter_accounts(vpd: Vpd, query: starters.PeriodQuery) -> dict[str, starters.AccountStatus]:
        """Show, by person ID, whether the account is ready for each applicant and each person hired in the period."""
        today = clock.today()
        # Row-level security would keep the index of addresses from being used, and read all accounts for each starter.
        async with context.work.reading() as connection:
            people = await store.list_starters(connection, vpd, query.first, query.last)
            accounts = await store.load_account_facts(connection, get_trust(vpd), people, today)
        return {facts.row.person_id: _STARTER_STATUSES[judge_sign_in(facts, vpd, today)] for facts in accounts}

    return router


async def _answer_completions(
    connection: AsyncConnection, trust: TrustConfig, people: Sequence[str], today: date
) -> dict[str, dict[str, contract.CompletionStatus]]:
    statuses: dict[str, dict[str, contract.CompletionStatus]] = defaultdict(dict)
    for completion in await store.locate_completions(connection, trust, people, today):
        statuses[completion.person_id][completion.key] = answer_completion(completion, today)
    return statuses


async def answer_people(
    connection: AsyncConnection, trust: TrustConfig, people: Sequence[Sequence[str]], today: date
) -> list[contract.PersonAnswers]:
    """Return the answers about some people, each of whom is given as the person IDs of their records."""
    records = [person_id for own in people for person_id in own]
    known = await store.load_account_facts(connection, trust, records, today)
    accounts = {facts.row.person_id: facts for facts in known}
    copies: dict[str, list[LocatedCopy]] = defaultdict(list)
    for copy in await store.locate_copies(connection, trust.vpd, records, today):
        copies[copy.person_id].append(copy)
    completions = await _answer_completions(connection, trust, records, today)
    loaded = _Loaded(accounts, copies, completions, await store.load_delays(connection, trust, records))
    return [await _answer_person(connection, trust.vpd, own, loaded, today) for own in people]


async def _answer_person(
    connection: AsyncConnection, vpd: str, people: Sequence[str], loaded: _Loaded, today: date
) -> contract.PersonAnswers:
    accounts = [loaded.accounts[person_id] for person_id in sorted(loaded.accounts.keys() & people)]
    # Of merged records, the one that holds the account has no `same_as`.
    facts = min(accounts, key=lambda item: (bool(item.row.person.same_as), item.row.seen is None), default=None)
    holder = facts.row.person_id if facts else people[0]
    delays = loaded.delays[holder]
    sign_in = answer_wait("Their new account", "accounts", delays)
    account = None
    if facts:
        state = judge_sign_in(facts, vpd, today)
        is_declined = state is AccountState.SUSPENSION_DECLINED
        who = await store.find_rejecter(connection, vpd, HoldKind.SUSPENSIONS, holder) if is_declined else ""
        sign_in = answer_sign_in(state, facts, delays, who)
        account = None if state is AccountState.OTHER_TRUST else facts.row.seen
    to_lms: dict[str, dict[str, contract.Answer]] = defaultdict(dict)
    back_to_lms: dict[str, dict[str, contract.Answer]] = defaultdict(dict)
    for copy in chain.from_iterable(loaded.copies.get(person_id, ()) for person_id in people):
        answers = back_to_lms if copy.key.startswith(RESTORE_KEY_PREFIX) else to_lms
        answers[copy.person_id][copy.key.removeprefix(RESTORE_KEY_PREFIX)] = answer_copy(copy, sign_in, delays)
    unseen = CompletionState.PLANNED if "completions" in delays.closed_stages else CompletionState.WAITING
    return contract.PersonAnswers(
        holder=holder,
        username=account.username if account else "",
        is_temporary=account is not None and account.account_type == "TEMP",
        sign_in=sign_in,
        has_lost_account=account is not None and facts is not None and has_lost_account(facts),
        to_lms=to_lms,
        back_to_lms=back_to_lms,
        to_esr={person_id: loaded.completions[person_id] for person_id in people if person_id in loaded.completions},
        unseen_by_lms=answer_copy(LocatedCopy("", "", CopyState.WAITING), sign_in, delays),
        unseen_by_esr=answer_completion(LocatedCompletion("", "", unseen), today),
        misses=note_misses([miss for item in accounts for miss in item.misses]),
    )
