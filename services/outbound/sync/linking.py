"""Matches people to pre-existing LMS accounts, and links them or refers the match to an operator."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace

import structlog

from services.outbound.matching.matcher import (
    explain_candidates,
    get_link_settings,
    has_bridge_idnumber,
    match_conflict,
)
from services.outbound.matching.namesakes import (
    DORMANT_NAMESAKE,
    differs_by_new_last_name,
    has_only_dormant_namesakes,
)
from services.outbound.model.accounts import AccountResult, AccountRow, MatchState
from services.outbound.model.changes import build_link_change
from services.outbound.model.keys import make_idnumber
from services.outbound.model.matches import (
    CONFLICT_REASONS,
    DOUBTFUL_LINK,
    Match,
    MatchAttempt,
    MatchReason,
    StoredMatch,
)
from services.outbound.rules.accounts.account_changes import AccountOutcome
from services.outbound.store import decision_store
from services.outbound.store.accounts import account_store, match_store, people_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.accounts.people_store import AccountSelection
from services.outbound.store.decision_store import AuditedDecision
from services.outbound.sync.context import SyncContext, SyncWorker
from services.outbound.sync.execute import admit_and_execute
from services.outbound.sync.survey import SiteSurvey, build_criteria, publish_match
from shared.errors import LmsUnavailableError
from shared.identity import Evidence, list_to_confirm
from shared.lms.writer_port import Candidate

_MATCHED_BY_STATE = {"asked": "asked", "returning": "asked", "chosen": "", "linked": "linked", "new": "new"}
"""The value of ``accounts.matched`` for each state of a match. A chosen link stays queued until it is confirmed."""

_RULE_REASONS = ("all-agree", DOUBTFUL_LINK)
_ASKED_BY_NAME = ("likely-account", "several-candidates", "several-claimants", "name-differs")
_REVIEW_PAGE_SIZE = 1_000

log = structlog.get_logger(__name__)


class AccountLinker(SyncWorker):
    """Matches one trust's people to its LMS accounts."""

    def __init__(self, context: SyncContext) -> None:
        super().__init__(context)
        self._survey: SiteSurvey | None = None

    @property
    def has_survey(self) -> bool:
        """Whether a reading of the site is kept for the next batch."""
        return self._survey is not None

    async def run(self) -> int:
        """Match a batch of the people who have no account yet, and return their number. Writes only links."""
        vpd = self._vpd
        batch_size = self._trust.lms.rows
        now = self._work.clock.now()
        survey = self._survey
        self._survey = None
        async with self._work.reading() as connection:
            rows = await people_store.load_page(connection, self._trust, now, AccountSelection.UNMATCHED)
            if not rows:
                return 0
            stored = await match_store.load_matches(connection, vpd, [row.person_id for row in rows])
        if survey is None or survey.is_expired:
            survey = SiteSurvey(self._context)
        decided = {key: match for key, match in stored.items() if match.is_decided}
        undecided = [row for row in rows if row.person_id not in decided]
        matches = await survey.match(undecided, stored)
        changes = dict(decided)
        for row, match in zip(undecided, matches, strict=True):
            earlier = stored.get(row.person_id)
            attempt = self._to_attempt(row, _keep_question(row, match, earlier, survey), survey)
            changes[row.person_id] = _to_stored_match(attempt, earlier)
        saved = await self._save_unless_changed(rows, stored, changes)
        # Otherwise someone who is linked just before leaving would not wait with the others of their day.
        asked = {key for key, match in saved.items() if match.state == "asked"}
        await self._context.note_leaving_dates([row for row in rows if row.person_id in asked])
        await self._confirm_links([row for row in rows if row.person_id in saved], saved, survey)
        self._survey = survey if len(rows) == batch_size else None
        return len(rows)

    async def refresh(self) -> Collection[Candidate]:
        """Read the site again, and match again everyone without an account whom no operator has decided.

        A rule's link that no longer holds is taken back. Returns the accounts that were read.
        """
        async with self._work.engine.begin() as connection:
            await account_store.requeue_undecided(connection, self._vpd)
        survey = await self._review_unwritten_links()
        self._survey = survey
        while await self.run():
            pass
        return survey.accounts.values()

    async def read_if_settled(self) -> Collection[Candidate] | None:
        """Return the site's accounts without matching anyone, or None if it has no listing or a link may change."""
        async with self._work.reading() as connection:
            if await people_store.load_unwritten_links(connection, self._vpd):
                return None
        survey = SiteSurvey(self._context)
        return survey.accounts.values() if await survey.read_accounts(()) else None

    async def _review_unwritten_links(self) -> SiteSurvey:
        """Check the links against a new survey, and return it. Before go-live, nearly everyone has such a link."""
        async with self._work.engine.begin() as connection:
            outlines = await people_store.load_unwritten_links(connection, self._vpd)
            rows = list((await people_store.lock_unwritten(connection, self._vpd, list(outlines))).values())
        survey = SiteSurvey(self._context, [key for key, link in outlines.items() if link.reason in _RULE_REASONS])
        matches = await survey.match(rows, outlines, is_forced=True)
        for first in range(0, len(rows), _REVIEW_PAGE_SIZE):
            page = slice(first, first + _REVIEW_PAGE_SIZE)
            await self._update_links(rows[page], matches[page], outlines, survey)
        return survey

    async def _update_links(
        self,
        rows: Sequence[AccountRow],
        matches: Sequence[Match],
        outlines: Mapping[str, StoredMatch],
        survey: SiteSurvey,
    ) -> None:
        """Take back the links that no longer hold, and store the accounts of the others as they are now."""
        async with self._work.reading() as connection:
            links = await match_store.load_matches(connection, self._vpd, [row.person_id for row in rows])
        changes = {}
        for row, match in zip(rows, matches, strict=True):
            link = links.get(row.person_id)
            if link is None or link.outline != outlines[row.person_id]:
                continue  # it was changed during the survey
            account = survey.accounts.get(link.lms_id)
            if link.reason in _RULE_REASONS and match.lms_id != link.lms_id:
                changes[row.person_id] = replace(link, state="returning", reason="evidence-changed")
            elif account and account != link.candidate(link.lms_id):
                changes[row.person_id] = _with_account(row, link, account, survey)
        if changes:
            await self._save_unless_changed([row for row in rows if row.person_id in changes], links, changes)

    async def refer_conflicts(self, refused: Sequence[AccountOutcome]) -> set[str]:
        """Refer user name and e-mail conflicts to an operator, and return the people dealt with.

        If an operator has already said that the other account is someone else's, the person gets a generated value.
        """
        refused = [outcome for outcome in refused if outcome.row.matched != MatchState.OWN]
        people = [outcome.row.person_id for outcome in refused]
        criteria = []
        for outcome in refused:
            desired = outcome.step.written
            search = build_criteria(self._vpd, outcome.row)
            criteria.append(replace(search, username=desired.username, email=desired.email))
        candidate_lists = await self._accounts.find_candidates(criteria)
        async with self._work.reading() as connection:
            stored = await match_store.load_matches(connection, self._vpd, people)
        attempts, answered = [], []
        for outcome, search, matches_found in zip(refused, criteria, candidate_lists, strict=True):
            row = outcome.row
            match = match_conflict(search, CONFLICT_REASONS[outcome.result.code], matches_found)
            earlier = stored.get(row.person_id)
            if earlier and earlier.rules_out(match.among):
                answered.append(AccountResult(row.person_id, row.revision, matched=MatchState.OWN, done=False))
                continue
            # Refer even if no account is found: an LMS may hide who has the e-mail address.
            among = [candidate for candidate in matches_found if candidate.lms_id in match.among]
            attempts.append(self.explain(row, match, among))
        await self.save_matches(attempts)
        async with self._work.engine.begin() as connection:
            await account_store.save_results(connection, self._vpd, answered)
        return set(people)

    async def save_matches(self, attempts: Sequence[MatchAttempt]) -> None:
        """Store and publish questions that arose while accounts were being written."""
        async with self._work.unit() as uow:
            results = [AccountResult(item.person_id, item.revision, matched=MatchState.ASKED) for item in attempts]
            await account_store.save_results(uow.connection, self._vpd, results)
            people = [attempt.person_id for attempt in attempts]
            stored = await match_store.load_matches(uow.connection, self._vpd, people)
            questions = [
                self._hide_other_trusts(_to_stored_match(attempt, stored.get(attempt.person_id)))
                for attempt in attempts
                if attempt.person_id not in stored or stored[attempt.person_id].state != "returning"
            ]
            await match_store.save_matches(uow.connection, self._vpd, questions, self._work.clock.now())
            for question in questions:
                publish_match(uow, self._vpd, question)

    def explain(self, row: AccountRow, match: Match, candidates: Sequence[Candidate]) -> MatchAttempt:
        """Return a question with the evidence for each of its accounts."""
        evidence = explain_candidates(row, candidates, get_link_settings(self._trust.accounts))
        return MatchAttempt(row.person_id, row.revision, replace(match, evidence=evidence), candidates)

    def _to_attempt(self, row: AccountRow, match: Match, survey: SiteSurvey) -> MatchAttempt:
        """Apply a match. Of those who should have no account, only leavers are linked, and nobody is asked about."""
        is_leaver = row.person.state == "leaver" and not row.person.same_as
        today = self._work.clock.today()
        if row.is_leaver(today) and not (is_leaver and match.verdict == "link"):
            match = Match("new", "no-candidate")
        candidates = [survey.accounts[lms_id] for lms_id in (match.lms_id, *match.among) if lms_id]
        if has_only_dormant_namesakes(row.person, match, candidates, today):
            match = replace(match, verdict="new", reason=DORMANT_NAMESAKE)
        return MatchAttempt(row.person_id, row.revision, match, candidates)

    async def _confirm_links(
        self, rows: Sequence[AccountRow], matches: Mapping[str, StoredMatch], survey: SiteSurvey
    ) -> None:
        """Check the chosen accounts and store their links in the LMS. A link that fails becomes a question."""
        vpd = self._vpd
        rows = [row for row in rows if matches[row.person_id].state == "chosen"]
        if not rows:
            return
        unread = [row for row in rows if matches[row.person_id].lms_id not in survey.accounts]
        is_listed = await survey.read_accounts(unread)
        can_link = (await self._context.fetch_abilities()).can_link
        changes = {}
        links = []
        for row in rows:
            match = matches[row.person_id]
            account = survey.accounts.get(match.lms_id) or (None if is_listed else match.candidate(match.lms_id))
            if account is None:
                changes[row.person_id] = _reopen(match, "account-not-found")
                continue
            chosen = match
            match = _with_account(row, match, account, survey)
            if not survey.is_claimable(account) and account.idnumber != make_idnumber(vpd, row.person_id):
                changes[row.person_id] = _reopen(match, "belongs-to-another")
            elif match.reason == "decided" and has_unconfirmed(chosen, account.lms_id, match.evidence[account.lms_id]):
                changes[row.person_id] = _reopen(match, "not-confirmed")
            elif account.idnumber in survey.former:  # it keeps the old trust's key until it is taken over
                changes[row.person_id] = (
                    replace(match, state="linked") if can_link else _reopen(match, "cannot-hand-over")
                )
            else:
                changes[row.person_id] = replace(match, state="linked")
                links.append(changes[row.person_id])
        if links and can_link:
            changes |= await self._store_links(links)
        await self._save_unless_changed(rows, matches, changes)

    async def _store_links(self, links: Sequence[StoredMatch]) -> dict[str, StoredMatch]:
        """Store links in the LMS, and return those that it refused as questions."""
        by_person = {link.person_id: link for link in links}
        changes = [build_link_change(self._vpd, link.person_id, link.lms_id) for link in links]
        refused = {}
        for outcome in await admit_and_execute(self._context, changes):
            person_id = outcome.change.person_id
            if outcome.result.status == "unknown":
                raise LmsUnavailableError("the LMS did not confirm a link")
            if not outcome.result.is_successful:
                refused[person_id] = _reopen(by_person[person_id], "link-refused")
                log.warning("LMS refused a link", vpd=self._vpd, code=outcome.result.code)
        return refused

    def _hide_other_trusts(self, match: StoredMatch) -> StoredMatch:
        """Leave out the accounts of other trusts on the site. They cannot be linked, and their details are private."""
        visible = (self._vpd, *self._context.partners.old_trusts)
        hidden = {
            account.lms_id
            for account in match.candidates
            if has_bridge_idnumber(account) and account.idnumber.partition("-")[0] not in visible
        }
        if match.state != "asked" or not hidden:
            return match
        return replace(
            match,
            candidates=tuple(account for account in match.candidates if account.lms_id not in hidden),
            evidence={lms_id: evidence for lms_id, evidence in match.evidence.items() if lms_id not in hidden},
        )

    async def _save_unless_changed(
        self, rows: Sequence[AccountRow], before: Mapping[str, StoredMatch], after: Mapping[str, StoredMatch]
    ) -> dict[str, StoredMatch]:
        """Store and return the people's matches. Anyone whom ESR or an operator has changed since stays queued."""
        vpd = self._vpd
        people = [row.person_id for row in rows]
        async with self._work.unit() as uow:
            locked = await people_store.lock_unwritten(uow.connection, vpd, people)
            current = await match_store.load_matches(uow.connection, vpd, people)
            owners = await match_store.find_owners(uow.connection, vpd, [match.lms_id for match in after.values()])
            saved = {}
            for row in rows:
                key = row.person_id
                match = after[row.person_id]
                if key in locked and locked[key].revision == row.revision and current.get(key) == before.get(key):
                    is_free = owners.get(match.lms_id, key) == key
                    saved[key] = self._hide_other_trusts(match if is_free else _reopen(match, "belongs-to-another"))
            differing = {key: match for key, match in saved.items() if match != current.get(key)}
            changed = [
                match for key, match in differing.items() if match.state != "new" or match.candidates or key in current
            ]
            await match_store.save_matches(uow.connection, vpd, changed, self._work.clock.now())
            for match in changed:
                publish_match(uow, vpd, match)
            decisions = list(_list_rule_decisions(changed, current))
            await decision_store.record_decisions(uow.connection, vpd, decisions, self._work.clock.now())
            matched = {key: _MATCHED_BY_STATE[match.state] for key, match in saved.items()}
            await account_store.apply(uow.connection, vpd, Transition.MATCH, matched)
        return saved


def _list_rule_decisions(
    changed: Sequence[StoredMatch], before: Mapping[str, StoredMatch]
) -> Iterator[AuditedDecision]:
    for match in changed:
        earlier = before.get(match.person_id)
        if match.state == "chosen":
            yield AuditedDecision(match.person_id, "link", "rule", match.reason, {"lms_id": match.lms_id})
        elif match.state == "asked" and earlier and _is_operators_link(earlier):
            yield AuditedDecision(match.person_id, "cancel", "rule", match.reason, {"lms_id": earlier.lms_id})
        elif match.reason == DORMANT_NAMESAKE:
            passed_over = " ".join(account.lms_id for account in match.candidates)
            yield AuditedDecision(match.person_id, "new", "rule", match.reason, {"passed_over": passed_over})


def _is_operators_link(match: StoredMatch) -> bool:
    return match.state == "chosen" and match.reason == "decided"


def has_unconfirmed(match: StoredMatch, lms_id: str, evidence: Evidence) -> bool:
    """Whether the account has a contradiction that was not known when an operator chose it."""
    return not list_to_confirm(evidence) <= list_to_confirm(match.evidence.get(lms_id, Evidence()))


def _with_account(row: AccountRow, match: StoredMatch, account: Candidate, survey: SiteSurvey) -> StoredMatch:
    """Return the match with this account as a candidate, as it is now."""
    if match.candidate(account.lms_id) != account or account.lms_id not in match.evidence:
        others = [other for other in match.candidates if other.lms_id != account.lms_id]
        evidence = {**match.evidence, account.lms_id: survey.explain(row, account)}
        match = replace(match, candidates=(account, *others), evidence=evidence)
    return replace(match, idnumber_before=account.lms_idnumber)


def _keep_question(row: AccountRow, match: Match, earlier: StoredMatch | None, survey: SiteSurvey) -> Match:
    """Go on asking about an account if only a new last name speaks against it. They may be using it."""
    if match.reason != "no-candidate" or earlier is None or earlier.state != "asked":
        return match
    if earlier.reason not in _ASKED_BY_NAME:
        return match
    kept = {}
    for lms_id, evidence in earlier.evidence.items():
        account = survey.accounts.get(lms_id)
        if account and not account.suspended and survey.is_claimable(account) and lms_id not in earlier.excluded:
            current = survey.explain(row, account)
            if differs_by_new_last_name(evidence, current):
                kept[lms_id] = current
    return Match("ask", "name-differs", among=tuple(kept), evidence=kept) if kept else match


def _to_stored_match(attempt: MatchAttempt, earlier: StoredMatch | None) -> StoredMatch:
    match = attempt.match
    return StoredMatch(
        attempt.person_id,
        attempt.revision,
        {"ask": "asked", "link": "chosen", "new": "new"}[match.verdict],
        match.reason,
        tuple(attempt.candidates),
        match.lms_id,
        excluded=earlier.excluded if earlier else (),
        evidence=match.evidence,
    )


def _reopen(match: StoredMatch, reason: MatchReason) -> StoredMatch:
    return replace(match, state="asked", reason=reason, lms_id="", idnumber_before="")
