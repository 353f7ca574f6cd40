"""Decides whether an existing LMS account belongs to a person. No I/O.

An account is linked automatically only if it alone agrees on everything the trust requires. Partial matches go to an
operator. ESR's own matching found NI number and family name the most reliable pair, and met every kind of partial match
in real data: twins, typing errors and changed names.
"""

import re
import unicodedata
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final, Literal

from shared.lms.account_settings import LinkSettings
from shared.lms.writer_port import AccountSearchCriteria, Candidate

MatchReason = Literal[
    "",
    "no-candidate",
    "key",
    "all-agree",
    "several-candidates",
    "ni-number-agrees-alone",
    "ni-number-differs",
    "ni-number-missing",
    "name-differs",
    "belongs-to-another",
    "username-taken",
    "email-taken",
    "account-gone",
]

_BRIDGE_IDNUMBER: Final = re.compile(r"[0-9]{3,4}-\S+")
"""Matches idnumbers assigned by the bridge (``<vpd>-<person ID>``)."""


@dataclass(frozen=True, slots=True)
class Match:
    """A match result. ``new``: no account. ``link``: ``lms_id``. ``ask``: an operator chooses from ``among``."""

    verdict: Literal["new", "link", "ask"]
    reason: MatchReason
    lms_id: str = ""
    among: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class _Agreement:
    """The fields on which a candidate agrees with a person. None means a value is missing."""

    ni_number: bool | None
    birth_date: bool | None
    last_name: bool
    first_name: bool


def match_account(
    criteria: AccountSearchCriteria, first_name: str, candidates: Sequence[Candidate], settings: LinkSettings
) -> Match:
    """Decide which LMS account, if any, is the person's.

    An account with the bridge's idnumber for another person, in any trust, is never reassigned.
    """
    for candidate in candidates:
        if candidate.idnumber == criteria.idnumber:
            return Match("link", "key", candidate.lms_id)
    if settings.by == "nothing":
        return Match("new", "no-candidate")
    unclaimed = [candidate for candidate in candidates if not has_bridge_idnumber(candidate)]
    if settings.by == "ni_number":
        return _match_by_ni_number(criteria, first_name, unclaimed, settings)
    return _match_by_key(
        criteria, [candidate for candidate in unclaimed if _has_same_key(criteria, candidate, settings)]
    )


def has_bridge_idnumber(candidate: Candidate) -> bool:
    """Return whether the bridge gave this account its idnumber, for any trust."""
    return _BRIDGE_IDNUMBER.fullmatch(candidate.idnumber) is not None


def normalise_name(name: str) -> str:
    """Normalise a name for comparison: letters only, without case or accents."""
    decomposed = unicodedata.normalize("NFKD", name.casefold())
    return "".join(letter for letter in decomposed if letter.isalpha())


def normalise_number(number: str) -> str:
    """Normalise an NI number or employee number for comparison: upper case, without spaces."""
    return re.sub(r"\s+", "", number).upper()


def _match_by_ni_number(
    criteria: AccountSearchCriteria, first_name: str, candidates: Sequence[Candidate], settings: LinkSettings
) -> Match:
    comparisons = [(candidate, _compare(criteria, first_name, candidate, settings)) for candidate in candidates]
    full_matches = [
        candidate
        for candidate, agreement in comparisons
        if agreement.ni_number and agreement.birth_date and agreement.last_name
    ]
    partial_matches = [
        (candidate, reason)
        for candidate, agreement in comparisons
        if candidate not in full_matches and (reason := _partial_match_reason(agreement)) is not None
    ]
    if len(full_matches) == 1 and not partial_matches:
        return Match("link", "all-agree", full_matches[0].lms_id)
    among = tuple(candidate.lms_id for candidate in (*full_matches, *(candidate for candidate, _ in partial_matches)))
    if len(among) > 1:
        return Match("ask", "several-candidates", among=among)
    return Match("ask", partial_matches[0][1], among=among) if partial_matches else Match("new", "no-candidate")


def _compare(
    criteria: AccountSearchCriteria, first_name: str, candidate: Candidate, settings: LinkSettings
) -> _Agreement:
    ni_number = candidate.fields.get(settings.ni_number_field or "", "")
    birth_date = candidate.fields.get(settings.birth_date_field or "", "")
    return _Agreement(
        ni_number=_equal_if_known(normalise_number(criteria.ni_number), normalise_number(ni_number)),
        birth_date=_equal_if_known(criteria.birth_date, birth_date),
        last_name=normalise_name(criteria.last_name) == normalise_name(candidate.last_name) != "",
        first_name=normalise_name(first_name) == normalise_name(candidate.first_name) != "",
    )


def _equal_if_known(ours: str, theirs: str) -> bool | None:
    return ours == theirs if ours and theirs else None


def _partial_match_reason(agreement: _Agreement) -> MatchReason | None:
    """Return why a partial match may be the same person, or None if it is someone else.

    Sharing a family name and birth date is common in a trust of 10,000, and twins share both. With a different first
    name and NI number, they are different people.
    """
    if agreement.ni_number:
        return "ni-number-agrees-alone"
    if agreement.birth_date is False:
        return None
    if agreement.ni_number is False:
        return "ni-number-differs" if agreement.birth_date and agreement.first_name and agreement.last_name else None
    similar = (
        agreement.last_name or agreement.first_name
        if agreement.birth_date
        else agreement.last_name and agreement.first_name
    )
    return "ni-number-missing" if similar else None


def _has_same_key(criteria: AccountSearchCriteria, candidate: Candidate, settings: LinkSettings) -> bool:
    if settings.by == "email":
        return criteria.email.casefold() == candidate.email.casefold() != ""
    if settings.by == "directory":
        return criteria.username.casefold() == candidate.username.casefold() != ""
    field = settings.employee_number_field
    theirs = candidate.fields.get(field, "") if field else candidate.idnumber
    return normalise_number(criteria.employee_number) == normalise_number(theirs) != ""


def _match_by_key(criteria: AccountSearchCriteria, candidates: Sequence[Candidate]) -> Match:
    among = tuple(candidate.lms_id for candidate in candidates)
    if len(candidates) > 1:
        return Match("ask", "several-candidates", among=among)
    if not candidates:
        return Match("new", "no-candidate")
    same = normalise_name(criteria.last_name) == normalise_name(candidates[0].last_name) != ""
    return Match("link", "all-agree", candidates[0].lms_id) if same else Match("ask", "name-differs", among=among)


def match_conflict(criteria: AccountSearchCriteria, reason: MatchReason, candidates: Sequence[Candidate]) -> Match:
    """Return the referral for the accounts that hold the refused user name or e-mail address."""
    among = tuple(
        candidate.lms_id
        for candidate in candidates
        if (criteria.username.casefold() == candidate.username.casefold() != "" and reason == "username-taken")
        or (criteria.email.casefold() == candidate.email.casefold() != "" and reason == "email-taken")
    )
    return Match("ask", reason, among=among or tuple(candidate.lms_id for candidate in candidates))
