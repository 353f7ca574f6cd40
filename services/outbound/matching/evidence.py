"""Finds what agrees and what differs between a person and an LMS account."""

import re
from collections import Counter
from collections.abc import Container, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta
from typing import Final

from shared.events import Person
from shared.formats.names import list_forms, split_name
from shared.formats.parsing.dates import parse_datetime
from shared.identity import (
    Details,
    Evidence,
    compare_details,
    compare_names,
    describe_other_record,
    has_same_login,
    parse_emails,
    parse_ni_number,
    parse_number,
)
from shared.lms.account_settings import LinkSettings
from shared.lms.writer_port import Candidate

_EMBEDDED_NUMBER: Final = re.compile(r"(?<!\d)0*([1-9]\d{7})(?!\d)")
_ESR_NUMBER_DIGITS: Final = 8
_PLACEHOLDER_DATES: Final = frozenset({date(1900, 1, 1), date(1901, 1, 1), date(1970, 1, 1)})
_MIN_NUMBERS_TO_JUDGE: Final = 20
_MIN_SHARE_OF_EMPLOYEE_NUMBERS: Final = 0.1
_DAYS_OF_USE_AFTER_LEAVING: Final = timedelta(days=31)
_DAYS_OF_ONBOARDING: Final = timedelta(days=183)

IndexKey = tuple[str, ...]

FormerPeople = Mapping[str, Person]
"""The people of a merger's old trusts whose accounts may be claimed, by the accounts' keys."""


def list_keys_beyond_names(details: Details) -> Iterator[IndexKey]:
    """Yield keys, of which a person and an account share at least one if the evidence is sufficient for a link."""
    yield from (("number", number) for number in details.numbers)
    yield from (("login", login) for login in (*details.local_parts, details.username) if login)
    if details.ni_number:
        yield "ni", details.ni_number
    if details.birth_date:
        yield "born", details.birth_date.isoformat()


def list_index_keys(details: Details) -> Iterator[IndexKey]:
    """Yield keys, of which a person and their account share at least one unless nearly everything differs."""
    yield from list_keys_beyond_names(details)
    known_as = {"".join(details.first_name), *details.given_names} - {""}
    initials = {form[0] for name in known_as for form in list_forms(name)}
    for words in filter(None, (details.last_name, details.previous_last_name)):
        joined = "".join(words)
        yield from (("last", word, initial) for word in {joined, *words} for initial in initials)
        for name in known_as:
            yield "names", *sorted((name, joined))
            yield "start", name, joined[:2]
            yield "end", name, joined[-2:]
            yield "first-end", name[-1], joined


def describe_accounts(
    accounts: Sequence[Candidate], settings: LinkSettings, known_numbers: Container[str], former: FormerPeople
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


def find_creation_limits(accounts: Sequence[Candidate]) -> dict[str, date]:
    """Return, by LMS ID, a day by which each unused account existed.

    An LMS numbers its accounts in order, so an account is older than the last login of any with a higher number.
    """
    limits = {}
    earliest = ""
    for account in sorted((item for item in accounts if item.lms_id.isdecimal()), key=lambda item: -int(item.lms_id)):
        if account.last_login:
            earliest = min(earliest or account.last_login, account.last_login)
        elif earliest and account.last_login == "":
            limits[account.lms_id] = date.fromisoformat(earliest)
    return limits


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
    differing = list(compare_names(ours, theirs).values()).count("differs")
    return not differing or (differing == 1 and (has_same_birth_date or has_same_login(ours, theirs)))


def compare(
    person: Person, ours: Details, account: Candidate, theirs: Details, created_by: date | None = None
) -> Evidence:
    """Compare a person with an account. ``created_by`` is for an unused account, which may be a predecessor's."""
    evidence = compare_details(ours, theirs)
    is_too_old = created_by is not None and (created_by + _DAYS_OF_ONBOARDING).isoformat() < person.hire_date
    if is_too_old or _is_used_outside_employment(person, account):
        return replace(evidence, differs=(*evidence.differs, "last_login"))
    return evidence


def _describe_account(account: Candidate, settings: LinkSettings, numbers: set[str]) -> Details:
    born = parse_datetime(account.fields.get(settings.birth_date_field or "", ""), birth=True)
    all_numbers = frozenset(numbers)
    employee_numbers = frozenset(filter(_has_esr_length, numbers))
    if employee_numbers == all_numbers:
        employee_numbers = all_numbers  # one set takes more memory than the account's names
    return Details(
        first_name=split_name(account.first_name),
        middle_names=split_name(account.middle_names or ""),
        last_name=split_name(account.last_name),
        numbers=all_numbers,
        employee_numbers=employee_numbers,
        ni_number=parse_ni_number(account.fields.get(settings.ni_number_field or "", "")),
        birth_date=born.date() if born and born.date() not in _PLACEHOLDER_DATES else None,
        emails=parse_emails(account.email, account.username),
        username=account.username.casefold(),
    )


def _describe_former_person(person: Person, account: Candidate) -> Details:
    """Describe an account by the old trust's ESR record."""
    details = describe_other_record(person, account.username)
    return replace(details, emails=details.emails | parse_emails(account.email))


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
    return numbers | {(place, number) for number in (parse_number((places | fields).get(place, "")),) if number}


def _names_someone_else(field_name: str) -> bool:
    return any(word in field_name.casefold() for word in ("manager", "supervisor", "appraiser"))


def _has_esr_length(number: str) -> bool:
    return len(number) == _ESR_NUMBER_DIGITS and number.isdecimal()


def _is_used_outside_employment(person: Person, account: Candidate) -> bool:
    if not account.last_login:
        return account.last_login == "" and account.suspended and person.state != "leaver"
    if person.state == "leaver" and person.termination_date:
        last_day = date.fromisoformat(person.termination_date)
        if date.fromisoformat(account.last_login) - last_day > _DAYS_OF_USE_AFTER_LEAVING:
            return True
    return account.last_login < person.hire_date
