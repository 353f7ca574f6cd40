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
from shared.lms.writer_port import Candidate, Sought

Reason = Literal[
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

_OURS: Final = re.compile(r"[0-9]{3,4}-\S+")
"""Idnumbers the bridge gave: trust and person ID."""


@dataclass(frozen=True, slots=True)
class Match:
    """A match result. ``new``: no account. ``link``: ``lms_id``. ``ask``: an operator chooses from ``among``."""

    verdict: Literal["new", "link", "ask"]
    reason: Reason
    lms_id: str = ""
    among: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class _Agreement:
    """The fields on which a candidate agrees with a person. None means a value is missing."""

    ni_number: bool | None
    birth_date: bool | None
    last_name: bool
    first_name: bool


def decide(sought: Sought, first_name: str, candidates: Sequence[Candidate], settings: LinkSettings) -> Match:
    """Decide which LMS account, if any, is the person's.

    An account with the bridge's idnumber for another person, in any trust, is never reassigned.
    """
    for one in candidates:
        if one.idnumber == sought.idnumber:
            return Match("link", "key", one.lms_id)
    if settings.by == "nothing":
        return Match("new", "no-candidate")
    free = [one for one in candidates if not _OURS.fullmatch(one.idnumber)]
    if settings.by == "ni_number":
        return _by_ni_number(sought, first_name, free, settings)
    return _by_one_key(sought, [one for one in free if _same_key(sought, one, settings)])


def plain(name: str) -> str:
    """Normalise a name for comparison: letters only, without case or accents."""
    split = unicodedata.normalize("NFKD", name.casefold())
    return "".join(letter for letter in split if letter.isalpha())


def plain_number(number: str) -> str:
    """Normalise an NI number or employee number for comparison: upper case, without spaces."""
    return re.sub(r"\s+", "", number).upper()


def _by_ni_number(sought: Sought, first_name: str, candidates: Sequence[Candidate], settings: LinkSettings) -> Match:
    agreed = [(one, _compare(sought, first_name, one, settings)) for one in candidates]
    whole = [one for one, how in agreed if how.ni_number and how.birth_date and how.last_name]
    doubtful = [(one, reason) for one, how in agreed if one not in whole and (reason := _doubt(how)) is not None]
    if len(whole) == 1 and not doubtful:
        return Match("link", "all-agree", whole[0].lms_id)
    among = tuple(one.lms_id for one in (*whole, *(one for one, _ in doubtful)))
    if len(among) > 1:
        return Match("ask", "several-candidates", among=among)
    return Match("ask", doubtful[0][1], among=among) if doubtful else Match("new", "no-candidate")


def _compare(sought: Sought, first_name: str, one: Candidate, settings: LinkSettings) -> _Agreement:
    ni_number = one.fields.get(settings.ni_number_field or "", "")
    birth_date = one.fields.get(settings.birth_date_field or "", "")
    return _Agreement(
        ni_number=_agree(plain_number(sought.ni_number), plain_number(ni_number)),
        birth_date=_agree(sought.birth_date, birth_date),
        last_name=plain(sought.last_name) == plain(one.last_name) != "",
        first_name=plain(first_name) == plain(one.first_name) != "",
    )


def _agree(ours: str, theirs: str) -> bool | None:
    return ours == theirs if ours and theirs else None


def _doubt(how: _Agreement) -> Reason | None:
    """Return why a partial match may be the same person, or None if it is someone else.

    Sharing a family name and birth date is common in a trust of 10,000, and twins share both. With a different first
    name and NI number, they are different people.
    """
    if how.ni_number:
        return "ni-number-agrees-alone"
    if how.birth_date is False:
        return None
    if how.ni_number is False:
        return "ni-number-differs" if how.birth_date and how.first_name and how.last_name else None
    alike = how.last_name or how.first_name if how.birth_date else how.last_name and how.first_name
    return "ni-number-missing" if alike else None


def _same_key(sought: Sought, one: Candidate, settings: LinkSettings) -> bool:
    if settings.by == "email":
        return sought.email.casefold() == one.email.casefold() != ""
    if settings.by == "directory":
        return sought.username.casefold() == one.username.casefold() != ""
    field = settings.employee_number_field
    theirs = one.fields.get(field, "") if field else one.idnumber
    return plain_number(sought.employee_number) == plain_number(theirs) != ""


def _by_one_key(sought: Sought, candidates: Sequence[Candidate]) -> Match:
    among = tuple(one.lms_id for one in candidates)
    if len(candidates) > 1:
        return Match("ask", "several-candidates", among=among)
    if not candidates:
        return Match("new", "no-candidate")
    same = plain(sought.last_name) == plain(candidates[0].last_name) != ""
    return Match("link", "all-agree", candidates[0].lms_id) if same else Match("ask", "name-differs", among=among)


def taken_by(sought: Sought, reason: Reason, candidates: Sequence[Candidate]) -> Match:
    """Return the referral for the accounts that hold the refused user name or e-mail address."""
    among = tuple(
        one.lms_id
        for one in candidates
        if (sought.username.casefold() == one.username.casefold() != "" and reason == "username-taken")
        or (sought.email.casefold() == one.email.casefold() != "" and reason == "email-taken")
    )
    return Match("ask", reason, among=among or tuple(one.lms_id for one in candidates))
