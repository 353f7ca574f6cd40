"""Matches people to pre-existing LMS accounts, and links them or refers the match to an operator."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from time import monotonic

import structlog

from services.outbound.accounts import matches
from services.outbound.accounts.due import AccountRow, Noted, note_accounts
from services.outbound.accounts.matches import Decision, Found, Held
from services.outbound.accounts.matching import Match, Reason, decide, plain, taken_by
from services.outbound.domain import Step
from services.outbound.wanted import idnumber
from shared import events
from shared.config import TrustConfig
from shared.db.unit import Unit, Work
from shared.lms.writer_port import Account, Accounts, Answer, Candidate, Sought

GONE = frozenset({"unknown-account"})
"""Refusal codes meaning that no account has the idnumber. During an unlink, the last attempt was interrupted."""

PUT_BACK = "idnumber-changed"
"""Marks an account whose idnumber has just been restored, until its step is done."""

RETURN_AGAIN = 60.0
"""Time before retrying an account that could not be unlinked."""

NO_CAUSE = events.Cause("", "", 0)

TAKEN: Mapping[str, Reason] = {"username-taken": "username-taken", "email-taken": "email-taken"}
"""Refusal codes meaning that an existing account may be the person's."""

log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class Sorted:
    """People without an account, split into those who need a new one and those with one to adopt."""

    new: tuple[AccountRow, ...]
    linked: tuple[tuple[AccountRow, Held], ...]


class Linking:
    """Matches one trust's people to its LMS accounts."""

    def __init__(self, work: Work, trust: TrustConfig, accounts: Accounts) -> None:
        self._work = work
        self._trust = trust
        self._accounts = accounts
        self._not_before = 0.0
        self.returning: frozenset[str] = frozenset()
        """People whose link was undone but not yet reverted in the LMS. They are not matched again meanwhile."""

    async def sort(self, rows: Sequence[AccountRow], names: Mapping[str, str]) -> Sorted:
        """Match the people not yet matched, store the results, and group everyone by the action needed.

        ``names`` holds directory user names by person ID. People referred to an operator are omitted.
        """
        fresh = [row for row in rows if row.matched == ""]
        if fresh and self._trust.accounts.link.by != "nothing":
            verdicts = await self._match(fresh, names)
        else:
            verdicts = dict.fromkeys((row.person_id for row in fresh), "new")
        linked = [row for row in rows if verdicts.get(row.person_id, row.matched) in ("link", "linked")]
        async with self._work.reading() as connection:
            on_record = await matches.held(connection, self._trust.vpd, [row.person_id for row in linked])
        return Sorted(
            tuple(row for row in rows if verdicts.get(row.person_id, row.matched) in ("new", "own")),
            tuple((row, on_record[row.person_id]) for row in linked if row.person_id in on_record),
        )

    async def ask(self, refused: Sequence[tuple[AccountRow, Account, Answer]]) -> set[str]:
        """Refer user name and e-mail conflicts to an operator, and return the people referred.

        People who were already given generated values are not referred again.
        """
        refused = [one for one in refused if one[0].matched != "own"]
        sought = [
            replace(self._sought(row, {}), username=wanted.username, email=wanted.email) for row, wanted, _ in refused
        ]
        found = await self._accounts.candidates(sought)
        asked = []
        for (row, _, answer), about, several in zip(refused, sought, found, strict=True):
            match = taken_by(about, TAKEN[answer.code], several)
            # Refer even if no account is found: an LMS may hide who has the e-mail address.
            among = [one for one in several if one.lms_id in match.among]
            asked.append(Found(row.person_id, row.revision, match, among))
        await self._note(asked)
        return {one.person_id for one in asked}

    async def find_again(self, lost: Sequence[tuple[AccountRow, Step]]) -> list[Noted]:
        """Search for accounts that are no longer found by their idnumber.

        If it was changed, as directory logins can do, it is restored and the step is retried. If the account is
        missing, it is referred to an operator unless it only needed suspending.
        """
        noted: list[Noted] = []
        found: list[Found] = []
        were = [row.seen or step.account for row, step in lost]
        several = await self._accounts.candidates(
            [self._as_it_was(row, seen) for (row, _), seen in zip(lost, were, strict=True)]
        )
        for (row, step), seen, candidates in zip(lost, were, several, strict=True):
            # The LMS ID alone is not enough: a restored or rebuilt site may have reassigned it.
            alike = [one for one in candidates if _alike(seen, one)]
            again = row.refused != PUT_BACK  # only once, to avoid an endless loop
            there = again and bool(seen.lms_id) and any(one.lms_id == seen.lms_id for one in alike)
            if there and (await self._accounts.adopt(seen.lms_id, seen.idnumber)).taken:
                noted.append(Noted(row.person_id, row.revision, refused=PUT_BACK, done=False))
                log.warning("an account had another idnumber, and has ours again", vpd=self._trust.vpd)
            elif alike or step.operation != "suspend":
                match = Match("ask", "account-gone", among=tuple(one.lms_id for one in alike))
                found.append(Found(row.person_id, row.revision, match, alike))
            else:
                noted.append(Noted(row.person_id, row.revision, step.account))
        await self._note(found)
        return noted

    async def adopt(self, row: AccountRow, held: Held) -> tuple[Answer, Noted | None]:
        """Set the person's idnumber on the linked account. Return the LMS's result and the account's new state."""
        key = idnumber(self._trust.vpd, row.person_id)
        answer = await self._accounts.adopt(held.lms_id, key)
        candidate = held.candidate(held.lms_id)
        if not answer.taken or candidate is None:
            return answer, None
        return answer, Noted(row.person_id, row.revision, _as_seen(key, candidate), done=False)

    async def give_back(self) -> int:
        """Revert the accounts whose link an operator has undone, and return their number."""
        async with self._work.reading() as connection:
            returning = await matches.by_state(connection, self._trust.vpd, "returning", self._trust.lms.rows)
        self.returning = frozenset(held.person_id for held in returning)
        if monotonic() < self._not_before:
            return 0
        done = 0
        for held in returning:
            if not await self._restore(held):
                self._not_before = monotonic() + RETURN_AGAIN
                continue
            asked = replace(held, state="asked", lms_id="", excluded=(*held.excluded, held.lms_id))
            async with self._work.unit() as unit:
                await matches.change(unit.connection, self._trust.vpd, asked, self._work.clock.now())
                # Reset again: a result for the other person's account may have arrived since.
                await matches.set_account(unit.connection, self._trust.vpd, held.person_id, "asked", forget=True)
            self.returning -= {held.person_id}
            done += 1
        return done

    async def _restore(self, held: Held) -> bool:
        """Restore an account's known values from before it was linked, and return whether that succeeded.

        The user name and e-mail address go first, because the person needs them for another account.
        """
        was, ours = held.candidate(held.lms_id), idnumber(self._trust.vpd, held.person_id)
        if was is not None and was.email:
            (answer,) = await self._accounts.update_account([_as_seen(ours, was)])
            if not answer.taken and answer.code not in GONE:
                return False
        before = held.idnumber_before if held.idnumber_before != ours else ""
        before = before or f"unlinked-{held.lms_id}"
        return (await self._accounts.adopt(held.lms_id, before, instead_of=ours)).taken

    async def _match(self, rows: Sequence[AccountRow], names: Mapping[str, str]) -> dict[str, str]:
        sought = [self._sought(row, names) for row in rows]
        candidates = await self._accounts.candidates(sought)
        async with self._work.reading() as connection:
            on_record = await matches.held(connection, self._trust.vpd, [row.person_id for row in rows])
            ids = [one.lms_id for several in candidates for one in several]
            taken = await matches.taken(connection, self._trust.vpd, ids)
        found = []
        for row, about, several in zip(rows, sought, candidates, strict=True):
            excluded = on_record[row.person_id].excluded if row.person_id in on_record else ()
            free = [one for one in several if one.lms_id not in excluded]
            match = decide(about, row.person.first_name, free, self._trust.accounts.link)
            # Do not store the other candidates, which belong to other people.
            free = [one for one in free if one.lms_id == match.lms_id or one.lms_id in match.among]
            owner = taken.get(match.lms_id, row.person_id) if match.verdict == "link" else row.person_id
            if owner != row.person_id:
                match = Match("ask", "belongs-to-another", among=(match.lms_id,))
            elif match.verdict == "link":
                taken[match.lms_id] = row.person_id
            found.append(Found(row.person_id, row.revision, match, free))
        await self._note(found)
        return {one.person_id: one.match.verdict for one in found}

    async def _note(self, found: Sequence[Found]) -> None:
        vpd, now = self._trust.vpd, self._work.clock.now()
        states = {"ask": "asked", "link": "linked", "new": "new"}
        async with self._work.unit() as unit:
            await matches.note(unit.connection, vpd, [one for one in found if one.match.verdict != "new"], now)
            for one in found:
                await self._announce(unit, one)
            noted = [
                Noted(one.person_id, one.revision, matched=states[verdict], done=verdict == "ask")
                for one in found
                for verdict in (one.match.verdict,)
            ]
            await note_accounts(unit.connection, vpd, noted)

    async def _announce(self, unit: Unit, one: Found) -> None:
        vpd, match = self._trust.vpd, one.match
        if match.verdict == "ask":
            event: events.Event = events.PersonMatchNeeded(
                vpd=vpd,
                cause=NO_CAUSE,
                person_id=one.person_id,
                revision=one.revision,
                reason=match.reason,
                candidates=len(one.candidates),
            )
            unit.emit(event, one.person_id, one.revision, match.reason)
        elif match.verdict == "link":
            event = events.PersonLinked(
                vpd=vpd, cause=NO_CAUSE, person_id=one.person_id, revision=one.revision, decided_by=match.reason
            )
            unit.emit(event, one.person_id, one.revision)
            decision = Decision(one.person_id, "link", "rule", match.reason, {"lms_id": match.lms_id})
            await matches.decided(unit.connection, vpd, decision, self._work.clock.now())

    def _as_it_was(self, row: AccountRow, seen: Account) -> Sought:
        """Build search criteria from the account as last seen, ignoring later changes in ESR."""
        return replace(
            self._sought(row, {}),
            username=seen.username, email=seen.email, first_name=seen.first_name, last_name=seen.last_name,
        )  # fmt: skip

    def _sought(self, row: AccountRow, names: Mapping[str, str]) -> Sought:
        by, person = self._trust.accounts.link.by, row.person
        return Sought(
            idnumber=idnumber(self._trust.vpd, row.person_id),
            username=names.get(row.person_id, ""),
            email=person.email,
            first_name=person.first_name,
            last_name=person.last_name,
            employee_number=person.employee_number if by == "employee_number" else "",
            ni_number=person.ni_number if by == "ni_number" else "",
            birth_date=person.birth_date if by == "ni_number" else "",
        )


def _alike(seen: Account, one: Candidate) -> bool:
    """Whether a candidate could be the same account under another idnumber."""
    names = plain(seen.first_name + seen.last_name) == plain(one.first_name + one.last_name)
    return names or seen.username == one.username or seen.email.casefold() == one.email.casefold() != ""


def _as_seen(key: str, candidate: Candidate) -> Account:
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
