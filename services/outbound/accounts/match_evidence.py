"""Finds what agrees and what differs between a person and an LMS account. No I/O."""

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta
from typing import Final

from rapidfuzz.distance import OSA

from shared.events import Person
from shared.formats.names import (
    are_similar_first_names,
    are_similar_last_names,
    list_forms,
    split_name,
)
from shared.formats.parsing.dates import parse_datetime
from shared.lms.account_settings import LinkSettings
from shared.lms.writer_port import Candidate

_WHOLE_NUMBER: Final = re.compile(r"0*(\w+?)(?:-\d{1,2}|\.0)?")
"""An employee number, perhaps with an assignment suffix, or as a spreadsheet has saved it."""
_EMBEDDED_NUMBER: Final = re.compile(r"(?<!\d)0*([1-9]\d{7})(?!\d)")
_ESR_NUMBER_DIGITS: Final = 8
_NI_NUMBER: Final = re.compile(r"([A-Z]{2}\d{6})[A-Z]?")
_PLACEHOLDER_DATES: Final = frozenset({date(1900, 1, 1), date(1901, 1, 1), date(1970, 1, 1)})
_MIN_NUMBERS_TO_JUDGE: Final = 20
_MIN_SHARE_OF_EMPLOYEE_NUMBERS: Final = 0.1
_DAYS_OF_USE_AFTER_LEAVING: Final = timedelta(days=31)

IndexKey = tuple[str, ...]

FormerPeople = Mapping[str, Person]
"""The people of a merger's old trusts whose accounts may be claimed, by the accounts' keys."""


@dataclass(frozen=True, slots=True)
class Evidence:
    """The names of the details that agree, are nearly the same, or differ. A missing detail is in none.

    ``last_login`` differs if the account was last used outside the person's employment, or was closed unused.
    """

    agrees: tuple[str, ...] = ()
    similar: tuple[str, ...] = ()
    differs: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Details:
    """The normalised details of a person or an account."""

    first_names: tuple[str, ...]
    """The words of the first name and, for a person, of the other given names."""
    known_as: frozenset[str]
    """The whole first name, its first word, the preferred name and the middle names."""
    last_name: tuple[str, ...]
    previous_last_name: tuple[str, ...]
    numbers: frozenset[str]
    employee_numbers: frozenset[str]
    """Those of ``numbers`` that must be ESR employee numbers, so that a different one is a contradiction."""
    ni_number: str
    birth_date: date | None
    emails: frozenset[str]
    local_parts: frozenset[str]
    username: str
    full_name: tuple[str, str]
    """The first word of the first name, and the last name."""

    def list_index_keys(self) -> Iterator[IndexKey]:
        """Yield keys, of which a person and their account share at least one unless nearly everything differs."""
        yield from (("number", number) for number in self.numbers)
        yield from (("login", login) for login in (*self.local_parts, self.username) if login)
        if self.ni_number:
            yield "ni", self.ni_number
        if self.birth_date:
            yield "born", self.birth_date.isoformat()
        initials = {form[0] for name in (*self.first_names, *self.known_as) for form in list_forms(name)}
        for words in filter(None, (self.last_name, self.previous_last_name)):
            joined = "".join(words)
            yield from (("last", word, initial) for word in {joined, *words} for initial in initials)
            for name in self.known_as:
                yield "names", *sorted((name, joined))
                yield "start", name, joined[:2]
                yield "end", name, joined[-2:]
                yield "first-end", name[-1], joined


def describe_person(person: Person, directory_name: str) -> Details:
    """Return a person's normalised details."""
    first_name, preferred_name = split_name(person.first_name), split_name(person.preferred_name)
    written = (person.employee_number, person.assignment_number, *(job.assignment_number for job in person.jobs))
    numbers = frozenset(filter(None, map(_parse_number, written)))
    middle_names = [name for name in split_name(person.middle_names) if len(name) > 1]
    last_name, emails = split_name(person.last_name), _parse_emails(person.email)
    return Details(
        first_names=(*first_name, *preferred_name[:1], *middle_names),
        known_as=frozenset(("".join(first_name), *first_name[:1], *preferred_name[:1], *middle_names)) - {""},
        last_name=last_name,
        full_name=("".join(first_name[:1]), "".join(last_name)),
        previous_last_name=split_name(person.previous_last_name),
        numbers=numbers,
        employee_numbers=numbers if person.employee_number else frozenset(),
        ni_number=_parse_ni_number(person.ni_number),
        birth_date=date.fromisoformat(person.birth_date) if person.birth_date else None,
        emails=emails,
        local_parts=frozenset(email.partition("@")[0] for email in emails),
        username=directory_name.casefold(),
    )


def describe_accounts(
    accounts: Sequence[Candidate], settings: LinkSettings, known_numbers: frozenset[str], former: FormerPeople
) -> list[Details]:
    """Return the accounts' normalised details. ``known_numbers`` are the employee numbers of the trust's people.

    A field is not taken to hold employee numbers if it has many numbers of that length and few of them are known.
    """
    numbers = [_find_numbers(account, settings) for account in accounts]
    found = [(place, number) for pairs in numbers for place, number in pairs if _has_esr_length(number)]
    totals = Counter(place for place, _ in found)
    known = Counter(place for place, number in found if number in known_numbers)
    unrelated = {
        place
        for place, total in totals.items()
        if total >= _MIN_NUMBERS_TO_JUDGE and known[place] < total * _MIN_SHARE_OF_EMPLOYEE_NUMBERS
    } - {settings.employee_number_field}
    return [
        _describe_former_person(former[account.idnumber], account)
        if account.idnumber in former
        else _describe_account(account, settings, {number for place, number in pairs if place not in unrelated})
        for account, pairs in zip(accounts, numbers, strict=True)
    ]


def is_comparable(ours: Details, theirs: Details) -> bool:
    """Whether a person and an account share an identifier, both names, or one name and something else."""
    if (
        not ours.numbers.isdisjoint(theirs.numbers)
        or not ours.emails.isdisjoint(theirs.emails)
        or ours.username == theirs.username != ""
        or ours.ni_number == theirs.ni_number != ""
    ):
        return True
    has_same_birth_date = ours.birth_date is not None and ours.birth_date == theirs.birth_date
    return _compare_names(ours, theirs).count("differs") <= (has_same_birth_date or _has_same_login(ours, theirs))


def compare(person: Person, ours: Details, account: Candidate, theirs: Details) -> Evidence:
    """Compare a person with an account."""
    first_name, last_name = _compare_names(ours, theirs)
    has_same_number = not ours.numbers.isdisjoint(theirs.numbers)
    has_same_email = not ours.emails.isdisjoint(theirs.emails)
    has_other_number = bool(ours.employee_numbers and theirs.employee_numbers)
    results = {
        "first_name": first_name,
        "previous_last_name" if last_name == "previous" else "last_name": last_name.replace("previous", "agrees"),
        "employee_number": "agrees" if has_same_number else "differs" if has_other_number else "",
        "ni_number": _compare_ni_numbers(ours.ni_number, theirs.ni_number),
        "birth_date": _compare_birth_dates(ours.birth_date, theirs.birth_date),
        "email" if has_same_email else "email_local_part": "agrees" if _has_same_login(ours, theirs) else "",
        "directory_name": "agrees" if ours.username == theirs.username != "" else "",
        "last_login": "differs" if _is_used_outside_employment(person, account) else "",
    }
    agrees, similar, differs = (
        tuple([name for name, result in results.items() if result == wanted])
        for wanted in ("agrees", "similar", "differs")
    )
    return Evidence(agrees, similar, differs)


def _describe_account(account: Candidate, settings: LinkSettings, numbers: set[str]) -> Details:
    first_name, last_name = split_name(account.first_name), split_name(account.last_name)
    emails = _parse_emails(account.email, account.username)
    born = parse_datetime(account.fields.get(settings.birth_date_field or "", ""), birth=True)
    return Details(
        first_names=first_name,
        known_as=frozenset(("".join(first_name), *first_name[:1])) - {""},
        last_name=last_name,
        full_name=("".join(first_name[:1]), "".join(last_name)),
        previous_last_name=(),
        numbers=frozenset(numbers),
        employee_numbers=frozenset(filter(_has_esr_length, numbers)),
        ni_number=_parse_ni_number(account.fields.get(settings.ni_number_field or "", "")),
        birth_date=born.date() if born and born.date() not in _PLACEHOLDER_DATES else None,
        emails=emails,
        local_parts=frozenset(email.partition("@")[0] for email in emails),
        username=account.username.casefold(),
    )


def _describe_former_person(person: Person, account: Candidate) -> Details:
    """Describe an account by the old trust's ESR record. A merger may change the number, so no other contradicts it."""
    details = describe_person(person, account.username)
    emails = details.emails | _parse_emails(account.email)
    local_parts = frozenset(email.partition("@")[0] for email in emails)
    return replace(details, employee_numbers=frozenset(), emails=emails, local_parts=local_parts)


def _find_numbers(account: Candidate, settings: LinkSettings) -> set[tuple[str, str]]:
    """Return every value that may be an employee number, with the place where it is stored."""
    places = {":idnumber": account.lms_idnumber, ":username": account.username, ":email": account.email}
    fields = {name: value for name, value in account.fields.items() if name != settings.birth_date_field}
    numbers = {
        (place, number)
        for place, value in (places | fields).items()
        if not _names_someone_else(place)
        for number in _EMBEDDED_NUMBER.findall(value)
    }
    # A number of any other length is too easily a coincidence, unless it is where the trust keeps employee numbers.
    place = settings.employee_number_field or ":idnumber"
    return numbers | {(place, number) for number in (_parse_number((places | fields).get(place, "")),) if number}


def _names_someone_else(field_name: str) -> bool:
    return any(word in field_name.casefold() for word in ("manager", "supervisor", "appraiser"))


def _has_esr_length(number: str) -> bool:
    return len(number) == _ESR_NUMBER_DIGITS and number.isdecimal()


def _parse_number(text: str) -> str:
    match = _WHOLE_NUMBER.fullmatch("".join(text.split()).upper())
    return match[1] if match else ""


def _parse_ni_number(text: str) -> str:
    """Return an NI number without its last letter, which is not part of its identity, or "" if it is not one."""
    match = _NI_NUMBER.fullmatch("".join(filter(str.isalnum, text)).upper())
    return match[1] if match else ""


def _parse_emails(*values: str) -> frozenset[str]:
    return frozenset(value.strip().casefold() for value in values if "@" in value[1:])


def _has_same_login(ours: Details, theirs: Details) -> bool:
    return theirs.username in ours.local_parts or not ours.local_parts.isdisjoint(theirs.local_parts)


def _compare_names(ours: Details, theirs: Details) -> tuple[str, str]:
    """Return the results for the first and last name. The last name's may be ``previous``."""
    first_name, last_name = ours.full_name
    their_first_name, their_last_name = theirs.full_name
    if not (first_name and their_first_name):
        first = ""
    elif not ours.known_as.isdisjoint(theirs.known_as):
        first = "agrees"
    elif their_last_name in ours.known_as and "".join(theirs.first_names) in (
        last_name,
        "".join(ours.previous_last_name),
        *ours.last_name,
    ):
        return "similar", "agrees"  # swapped
    else:
        first = "similar" if are_similar_first_names(ours.first_names, theirs.first_names) else "differs"
    if not (last_name and their_last_name):
        return first, ""
    if last_name == their_last_name:
        return first, "agrees"
    if "".join(ours.previous_last_name) == their_last_name:
        return first, "previous"
    is_similar = are_similar_last_names(ours.last_name, theirs.last_name) or (
        ours.previous_last_name and are_similar_last_names(ours.previous_last_name, theirs.last_name)
    )
    return first, "similar" if is_similar else "differs"


def _compare_ni_numbers(ours: str, theirs: str) -> str:
    if not (ours and theirs):
        return ""
    return "agrees" if ours == theirs else "similar" if OSA.distance(ours, theirs) == 1 else "differs"


def _compare_birth_dates(ours: date | None, theirs: date | None) -> str:
    if ours is None or theirs is None:
        return ""
    if ours == theirs:
        return "agrees"
    is_slip = (
        (ours.year != theirs.year) + (ours.month != theirs.month) + (ours.day != theirs.day) == 1
        or (ours.year, ours.month, ours.day) == (theirs.year, theirs.day, theirs.month)
        or abs((ours - theirs).days) == 1  # a time zone
    )
    return "similar" if is_slip else "differs"


def _is_used_outside_employment(person: Person, account: Candidate) -> bool:
    if not account.last_login:
        return account.last_login == "" and account.suspended and person.state != "leaver"
    if person.state == "leaver" and person.termination_date:
        last_day = date.fromisoformat(person.termination_date)
        if date.fromisoformat(account.last_login) - last_day > _DAYS_OF_USE_AFTER_LEAVING:
            return True
    return account.last_login < person.hire_date
