"""Decides what to ask about a person who has an account, and may have another. No I/O."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta
from typing import Final

from services.outbound.matching.matcher import explain_candidates
from services.outbound.matching.stray_accounts import AccountOwner
from services.outbound.model.accounts import AccountRow
from services.outbound.model.matches import DOUBTFUL_LINK, NUMBER_MOVED, SAME_NAME, SECOND_ACCOUNT, StoredMatch
from shared.identity import FIRST_NAMES, LAST_NAMES, Evidence
from shared.lms.account_settings import LinkSettings
from shared.lms.writer_port import Candidate

_NAMES: Final = frozenset({"first_name", "last_name"})
_RECENT: Final = timedelta(days=400)
"""For how long the plugins call a pass recent."""


@dataclass(frozen=True, slots=True)
class OtherAccounts:
    """The accounts without a person that may be someone's."""

    identified: Sequence[Candidate] = ()
    """Those that have one of the person's numbers, or a user name or address that the bridge would give them."""
    trained: Sequence[Candidate] = ()
    """Those that have a recent pass, and a part of the person's last name."""

    @property
    def lms_ids(self) -> list[str]:
        """The IDs of all of them."""
        return [account.lms_id for account in (*self.identified, *self.trained)]


class SecondAccountQuestions:
    """``linked`` has the IDs of the accounts that someone has been given since the site was read."""

    def __init__(self, settings: LinkSettings, linked: Collection[str], today: date) -> None:
        self._settings = settings
        self._linked = linked
        self._today = today

    def review_link(self, row: AccountRow, match: StoredMatch, found: OtherAccounts) -> StoredMatch | None:
        """Return a linked person's match if it has to change."""
        is_open = match.offers_other_account
        if not is_open and match.reason == DOUBTFUL_LINK:
            return None
        if not is_open and row.is_leaver(self._today):
            found = self._narrow_for_leaver(row, found)
        # An operator who chose the present account has seen the others that had the number then.
        shown = {} if is_open else {item.lms_id: item.lms_idnumber for item in match.candidates}
        passed_over = [item.lms_id for item in found.identified if shown.get(item.lms_id) == item.lms_idnumber]
        excluded = {*match.excluded, *passed_over}
        holders = self._list_free(found.identified, excluded)
        evidence = explain_candidates(row, holders, self._settings)
        holders = [item for item in holders if not _NAMES.issubset(evidence[item.lms_id].differs)]
        accounts = _join(holders, self._list_namesakes(row, match, self._list_free(found.trained, excluded)))
        if not accounts:
            return match.drop_question("") if is_open else None
        if is_open and {item.lms_id for item in accounts} == {item.lms_id for item in match.options}:
            return None
        link = match.drop_question(NUMBER_MOVED if holders else SAME_NAME)
        return replace(
            link,
            state="asked",
            candidates=(*link.candidates, *accounts),
            excluded=tuple(sorted(excluded)),
            evidence={**match.evidence, **explain_candidates(row, accounts, self._settings)},
        )

    def review_owner(self, owner: AccountOwner, stored: StoredMatch | None, found: OtherAccounts) -> StoredMatch | None:
        """Return the match of someone whose account the bridge created, if it has to change."""
        row = owner.row
        match = stored or StoredMatch(row.person_id, row.revision, "new", "", ())
        is_open = (match.state, match.reason) == ("asked", SECOND_ACCOUNT)
        if not is_open and match.state != "new":
            return None
        if not is_open and owner.desired.suspended:
            found = self._narrow_for_leaver(row, found)
        namesakes = self._list_namesakes(row, match, self._list_free(found.trained, match.excluded))
        accounts = _join(self._list_free(found.identified, match.excluded), namesakes)
        if not accounts:
            return replace(match, state="new", reason="no-candidate", candidates=(), evidence={}) if is_open else None
        if is_open and {item.lms_id for item in accounts} <= {item.lms_id for item in match.candidates}:
            return None
        evidence = explain_candidates(row, accounts, self._settings)
        return StoredMatch(
            row.person_id, row.revision, "asked", SECOND_ACCOUNT, accounts, excluded=match.excluded, evidence=evidence
        )

    def _narrow_for_leaver(self, row: AccountRow, found: OtherAccounts) -> OtherAccounts:
        """A leaver needs no account, but ESR still takes their passes. After so long, a pass is someone else's."""
        has_left_lately = row.person.termination_date >= (self._today - _RECENT).isoformat()
        return OtherAccounts(trained=found.trained if has_left_lately else ())

    def _list_free(self, accounts: Sequence[Candidate], excluded: Collection[str]) -> list[Candidate]:
        return [item for item in accounts if item.lms_id not in excluded and item.lms_id not in self._linked]

    def _list_namesakes(self, row: AccountRow, match: StoredMatch, accounts: Sequence[Candidate]) -> list[Candidate]:
        evidence = explain_candidates(row, accounts, self._settings)
        return [item for item in accounts if _has_same_names(evidence[item.lms_id]) and _is_news(item, match)]


def _has_same_names(evidence: Evidence) -> bool:
    """Whether both names fit, and no number or birth date shows that the account is someone else's."""
    has_first_name = not FIRST_NAMES.isdisjoint(evidence.agrees)
    has_last_name = not LAST_NAMES.isdisjoint((*evidence.agrees, *evidence.similar))
    return has_first_name and has_last_name and set(evidence.differs) <= {"last_login"}


def _is_news(account: Candidate, match: StoredMatch) -> bool:
    """Whether a namesake's account is worth a question. Suspending one that is in a question answers nothing."""
    earlier = match.candidate(account.lms_id)
    if earlier is None:
        return not account.suspended
    if match.is_question:
        return True
    # An operator or the rule for dormant namesakes has passed it over as it then was.
    is_unused = (account.last_login, account.learning_records) == (earlier.last_login, earlier.learning_records)
    return not (account.suspended or is_unused)


def _join(first: Sequence[Candidate], second: Sequence[Candidate]) -> tuple[Candidate, ...]:
    return tuple({account.lms_id: account for account in (*first, *second)}.values())
