"""Matches people to pre-existing LMS accounts, and links them or refers the match to an operator."""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from time import monotonic

import structlog

from services.outbound.accounts import match_queue, match_store
from services.outbound.accounts.match_store import AuditedDecision, MatchAttempt, StoredMatch
from services.outbound.accounts.matching import Match, MatchReason, match_account, match_conflict, normalise_name
from services.outbound.accounts.pending import AccountResult, AccountRow, save_results
from services.outbound.desired_state import make_idnumber
from services.outbound.domain import AccountStep
from shared import events
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.lms.linking_port import AccountLink, SupportsLinks
from shared.lms.writer_port import Account, Accounts, AccountSearchCriteria, Candidate, OperationResult

NOT_FOUND_CODES = frozenset({"unknown-account"})
"""Refusal codes meaning that no account has the idnumber. During an unlink, the last attempt was interrupted."""

IDNUMBER_RESTORED = "idnumber-changed"
"""Marks an account whose idnumber has just been restored, until its step is done."""

UNLINK_RETRY_SECONDS = 60.0
"""Time before retrying an account that could not be unlinked."""

NO_CAUSE = events.Cause("", "", 0)

CONFLICT_REASONS: Mapping[str, MatchReason] = {"username-taken": "username-taken", "email-taken": "email-taken"}
"""Refusal codes meaning that an existing account may be the person's."""

NamesLookup = Callable[[Sequence[AccountRow]], Awaitable[Mapping[str, str]]]
"""Returns directory user names by person ID."""

log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class MatchGroups:
    """People without an account, split into those who need a new one and those with one to adopt."""

    new: tuple[AccountRow, ...]
    linked: tuple[tuple[AccountRow, StoredMatch], ...]


class AccountLinker:
    """Matches one trust's people to its LMS accounts."""

    def __init__(self, work: UnitOfWorkFactory, trust: TrustConfig, accounts: Accounts) -> None:
        self._work = work
        self._trust = trust
        self._accounts = accounts
        self._not_before = 0.0
        self.unlinking: frozenset[str] = frozenset()
        """People whose link was undone but not yet reverted in the LMS. They are not matched again meanwhile."""

    async def run(self, names_lookup: NamesLookup) -> int:
        """Match a batch of the people who have no account yet, and return their number. Writes only links."""
        vpd = self._trust.vpd
        async with self._work.reading() as connection:
            rows = await match_queue.load_unmatched(connection, vpd, self._trust.lms.rows)
        if not rows:
            return 0
        if self._trust.accounts.link.by == "nothing":
            await self.save_matches(
                [MatchAttempt(row.person_id, row.revision, Match("new", "no-candidate"), ()) for row in rows]
            )
            return len(rows)
        verdicts = await self._match(rows, await names_lookup(rows))
        if isinstance(self._accounts, SupportsLinks) and await self._accounts.can_link():
            async with self._work.reading() as connection:
                linked = [person_id for person_id, verdict in verdicts.items() if verdict == "link"]
                stored = await match_store.load_matches(connection, vpd, linked)
            await self._accounts.link_accounts(
                [AccountLink(make_idnumber(vpd, match.person_id), match.lms_id) for match in stored.values()]
            )
        return len(rows)

    async def refresh(self, names_lookup: NamesLookup) -> None:
        """Read the site again, and match again everyone without an account whom no operator has decided."""
        async with self._work.engine.begin() as connection:
            await match_queue.requeue_undecided(connection, self._trust.vpd)
        while await self.run(names_lookup):
            pass

    async def classify(self, rows: Sequence[AccountRow], names: Mapping[str, str]) -> MatchGroups:
        """Match the people not yet matched, store the results, and group everyone by the action needed.

        ``names`` holds directory user names by person ID. People referred to an operator are omitted.
        """
        unmatched = [row for row in rows if row.matched == ""]
        if unmatched and self._trust.accounts.link.by != "nothing":
            verdicts = await self._match(unmatched, names)
        else:
            verdicts = dict.fromkeys((row.person_id for row in unmatched), "new")
        linked = [row for row in rows if verdicts.get(row.person_id, row.matched) in ("link", "linked")]
        async with self._work.reading() as connection:
            stored = await match_store.load_matches(connection, self._trust.vpd, [row.person_id for row in linked])
        return MatchGroups(
            tuple(row for row in rows if verdicts.get(row.person_id, row.matched) in ("new", "own")),
            tuple((row, stored[row.person_id]) for row in linked if row.person_id in stored),
        )

    async def refer_conflicts(self, refused: Sequence[tuple[AccountRow, Account, OperationResult]]) -> set[str]:
        """Refer user name and e-mail conflicts to an operator, and return the people referred.

        People who were already given generated values are not referred again.
        """
        refused = [entry for entry in refused if entry[0].matched != "own"]
        criteria = [
            replace(self._criteria_for(row, {}), username=desired.username, email=desired.email)
            for row, desired, _ in refused
        ]
        candidate_lists = await self._accounts.find_candidates(criteria)
        attempts = []
        for (row, _, result), search, matches_found in zip(refused, criteria, candidate_lists, strict=True):
            match = match_conflict(search, CONFLICT_REASONS[result.code], matches_found)
            # Refer even if no account is found: an LMS may hide who has the e-mail address.
            among = [candidate for candidate in matches_found if candidate.lms_id in match.among]
            attempts.append(MatchAttempt(row.person_id, row.revision, match, among))
        await self.save_matches(attempts)
        return {attempt.person_id for attempt in attempts}

    async def recover_missing(self, lost: Sequence[tuple[AccountRow, AccountStep]]) -> list[AccountResult]:
        """Search for accounts that are no longer found by their idnumber.

        If it was changed, as directory logins can do, it is restored and the step is retried. If the account is
        missing, it is referred to an operator unless it only needed suspending.
        """
        results: list[AccountResult] = []
        attempts: list[MatchAttempt] = []
        previous_accounts = [row.seen or step.account for row, step in lost]
        candidate_lists = await self._accounts.find_candidates(
            [self._criteria_from_account(row, seen) for (row, _), seen in zip(lost, previous_accounts, strict=True)]
        )
        for (row, step), seen, candidates in zip(lost, previous_accounts, candidate_lists, strict=True):
            # The LMS ID alone is not enough: a restored or rebuilt site may have reassigned it.
            similar = [candidate for candidate in candidates if is_similar(seen, candidate)]
            is_first_attempt = row.refused != IDNUMBER_RESTORED  # only once, to avoid an endless loop
            exists = (
                is_first_attempt and bool(seen.lms_id) and any(candidate.lms_id == seen.lms_id for candidate in similar)
            )
            if exists and (await self._accounts.adopt(seen.lms_id, seen.idnumber)).is_successful:
                results.append(AccountResult(row.person_id, row.revision, refused=IDNUMBER_RESTORED, done=False))
                log.warning("account idnumber was changed in LMS, restored", vpd=self._trust.vpd)
            elif similar or step.operation != "suspend":
                match = Match("ask", "account-gone", among=tuple(candidate.lms_id for candidate in similar))
                attempts.append(MatchAttempt(row.person_id, row.revision, match, similar))
            else:
                results.append(AccountResult(row.person_id, row.revision, step.account))
        await self.save_matches(attempts)
        return results

    async def adopt(self, row: AccountRow, match_record: StoredMatch) -> tuple[OperationResult, AccountResult | None]:
        """Set the person's idnumber on the linked account. Return the LMS's result and the account's new state."""
        key = make_idnumber(self._trust.vpd, row.person_id)
        result = await self._accounts.adopt(match_record.lms_id, key)
        candidate = match_record.candidate(match_record.lms_id)
        if not result.is_successful or candidate is None:
            return result, None
        return result, AccountResult(row.person_id, row.revision, _to_account(key, candidate), done=False)

    async def process_unlinks(self) -> int:
        """Revert the accounts whose link an operator has undone, and return their number."""
        async with self._work.reading() as connection:
            returning = await match_store.list_by_state(connection, self._trust.vpd, "returning", self._trust.lms.rows)
        self.unlinking = frozenset(match_record.person_id for match_record in returning)
        if monotonic() < self._not_before:
            return 0
        done = 0
        for match_record in returning:
            if not await self._restore(match_record):
                self._not_before = monotonic() + UNLINK_RETRY_SECONDS
                continue
            reopened = replace(
                match_record, state="asked", lms_id="", excluded=(*match_record.excluded, match_record.lms_id)
            )
            async with self._work.unit() as uow:
                await match_store.update_match(uow.connection, self._trust.vpd, reopened, self._work.clock.now())
                # Reset again: a result for the other person's account may have arrived since.
                await match_store.requeue_account(
                    uow.connection, self._trust.vpd, match_record.person_id, "asked", reset=True
                )
            self.unlinking -= {match_record.person_id}
            done += 1
        return done

    async def _restore(self, match_record: StoredMatch) -> bool:
        """Restore an account's known values from before it was linked, and return whether that succeeded.

        The user name and e-mail address go first, because the person needs them for another account.
        """
        original, idnumber_key = (
            match_record.candidate(match_record.lms_id),
            make_idnumber(self._trust.vpd, match_record.person_id),
        )
        if original is not None and original.email:
            (result,) = await self._accounts.update_account([_to_account(idnumber_key, original)])
            if not result.is_successful and result.code not in NOT_FOUND_CODES:
                return False
        before = match_record.idnumber_before if match_record.idnumber_before != idnumber_key else ""
        before = before or f"unlinked-{match_record.lms_id}"
        return (await self._accounts.adopt(match_record.lms_id, before, instead_of=idnumber_key)).is_successful

    async def _match(self, rows: Sequence[AccountRow], names: Mapping[str, str]) -> dict[str, str]:
        criteria = [self._criteria_for(row, names) for row in rows]
        candidates = await self._accounts.find_candidates(criteria)
        async with self._work.reading() as connection:
            stored = await match_store.load_matches(connection, self._trust.vpd, [row.person_id for row in rows])
            ids = [candidate.lms_id for matches_found in candidates for candidate in matches_found]
            taken = await match_store.find_owners(connection, self._trust.vpd, ids)
        attempts = []
        for row, search, matches_found in zip(rows, criteria, candidates, strict=True):
            excluded = stored[row.person_id].excluded if row.person_id in stored else ()
            eligible = [candidate for candidate in matches_found if candidate.lms_id not in excluded]
            match = match_account(search, row.person.first_name, eligible, self._trust.accounts.link)
            # Do not store the other candidates, which belong to other people.
            eligible = [
                candidate
                for candidate in eligible
                if candidate.lms_id == match.lms_id or candidate.lms_id in match.among
            ]
            owner = taken.get(match.lms_id, row.person_id) if match.verdict == "link" else row.person_id
            if owner != row.person_id:
                match = Match("ask", "belongs-to-another", among=(match.lms_id,))
            elif match.verdict == "link":
                taken[match.lms_id] = row.person_id
            attempts.append(MatchAttempt(row.person_id, row.revision, match, eligible))
        await self.save_matches(attempts)
        return {attempt.person_id: attempt.match.verdict for attempt in attempts}

    async def save_matches(self, attempts: Sequence[MatchAttempt]) -> None:
        """Store and publish the results of matching."""
        vpd, now = self._trust.vpd, self._work.clock.now()
        states = {"ask": "asked", "link": "linked", "new": "new"}
        async with self._work.unit() as uow:
            await match_store.save_attempts(
                uow.connection, vpd, [attempt for attempt in attempts if attempt.match.verdict != "new"], now
            )
            for attempt in attempts:
                await self._publish_match(uow, attempt)
            results = [
                AccountResult(attempt.person_id, attempt.revision, matched=states[verdict], done=verdict == "ask")
                for attempt in attempts
                for verdict in (attempt.match.verdict,)
            ]
            await save_results(uow.connection, vpd, results)

    async def _publish_match(self, uow: UnitOfWork, attempt: MatchAttempt) -> None:
        vpd, match = self._trust.vpd, attempt.match
        if match.verdict == "ask":
            event: events.Event = events.PersonMatchNeeded(
                vpd=vpd,
                cause=NO_CAUSE,
                person_id=attempt.person_id,
                revision=attempt.revision,
                reason=match.reason,
                candidates=len(attempt.candidates),
            )
            uow.emit(event, attempt.person_id, attempt.revision, match.reason)
        elif match.verdict == "link":
            event = events.PersonLinked(
                vpd=vpd, cause=NO_CAUSE, person_id=attempt.person_id, revision=attempt.revision, decided_by=match.reason
            )
            uow.emit(event, attempt.person_id, attempt.revision)
            decision = AuditedDecision(attempt.person_id, "link", "rule", match.reason, {"lms_id": match.lms_id})
            await match_store.record_decision(uow.connection, vpd, decision, self._work.clock.now())

    def _criteria_from_account(self, row: AccountRow, seen: Account) -> AccountSearchCriteria:
        """Build search criteria from the account as last seen, ignoring later changes in ESR."""
        return replace(
            self._criteria_for(row, {}),
            username=seen.username, email=seen.email, first_name=seen.first_name, last_name=seen.last_name,
        )  # fmt: skip

    def _criteria_for(self, row: AccountRow, names: Mapping[str, str]) -> AccountSearchCriteria:
        by, person = self._trust.accounts.link.by, row.person
        return AccountSearchCriteria(
            idnumber=make_idnumber(self._trust.vpd, row.person_id),
            username=names.get(row.person_id, ""),
            email=person.email,
            first_name=person.first_name,
            last_name=person.last_name,
            employee_number=person.employee_number if by == "employee_number" else "",
            ni_number=person.ni_number if by == "ni_number" else "",
            birth_date=person.birth_date if by == "ni_number" else "",
        )


def is_similar(seen: Account, candidate: Candidate) -> bool:
    """Whether a candidate could be the same account under another idnumber."""
    names = normalise_name(seen.first_name + seen.last_name) == normalise_name(
        candidate.first_name + candidate.last_name
    )
    return names or seen.username == candidate.username or seen.email.casefold() == candidate.email.casefold() != ""


def _to_account(key: str, candidate: Candidate) -> Account:
    """Return the account as it is with our idnumber. The next sync applies any other differences."""
    return Account(
        idnumber=key,
        username=candidate.username,
        first_name=candidate.first_name,
        last_name=candidate.last_name,
        email=candidate.email,
        account_type="PERM",
        suspended=candidate.suspended,
        auth=candidate.auth,
        lms_id=candidate.lms_id,
    )
