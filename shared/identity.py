"""Compares two descriptions of a person, and finds what contradicts that they are one. No I/O.

Every link, by a rule or by an operator, is checked here. Relatives are the hard case: they share a last name and a home
address, twins share a birth date too, and their first names are often alike.
"""

import re
from collections.abc import Collection
from dataclasses import dataclass, replace
from datetime import date
from functools import lru_cache
from typing import Final

from shared.events import Person
from shared.formats.names import are_similar_first_names, are_similar_last_names, count_slips, is_short_form, split_name

PERMANENT_IDENTIFIERS: Final = frozenset({"employee_number", "ni_number"})
LOGINS: Final = frozenset({"email", "directory_name"})
"""Identifiers that may be given to a namesake later."""
NAME_FORM: Final = "form_of_first_name"
"""Agrees in place of ``first_name`` for a short form, an initial, a middle name or swapped names."""
FIRST_NAMES: Final = frozenset({"first_name", NAME_FORM})
LAST_NAMES: Final = frozenset({"last_name", "previous_last_name"})
ASK_TO_CONFIRM: Final = "confirm that you have checked it"
HOW_TO_CONFIRM: Final = f"{ASK_TO_CONFIRM} (add --confirm to the command)"

_WHOLE_NUMBER: Final = re.compile(r"0*(\w+?)(?:-\d{1,2}|\.0)?")
"""An employee number, perhaps with an assignment suffix, or as a spreadsheet has saved it."""
_NI_NUMBER: Final = re.compile(r"([A-Z]{2}\d{6})[A-Z]?")
_HOME_PROVIDER: Final = re.compile(
    r"@(gmail|googlemail|hotmail|outlook|live|msn|yahoo|ymail|icloud|me|aol|btinternet|sky|talktalk|virginmedia"
    r"|ntlworld|proton|protonmail)\.(com|co\.uk|net|me)$",
    re.IGNORECASE,
)
_LETTERS: Final = re.compile(r"[a-z]+")
_LABELS: Final = {"ni_number": "NI number"}


@dataclass(frozen=True, slots=True)
class Evidence:
    """The names of the details that agree, are nearly the same, or differ. A missing detail is in none.

    ``last_login`` differs if the account was last used outside the person's employment, or is unused but old or closed.
    """

    agrees: tuple[str, ...] = ()
    similar: tuple[str, ...] = ()
    differs: tuple[str, ...] = ()

    def describe(self) -> str:
        """Return the names of the details in sentences."""
        groups = {"Agrees": self.agrees, "Similar": self.similar, "Differs": self.differs}
        text = " ".join(f"{label}: {', '.join(names)}." for label, names in groups.items() if names)
        return text.replace("_", " ").replace("ni number", "NI number")

    @property
    def identifiers(self) -> int:
        """The number of independent details that agree and that a relative would not share."""
        return len(PERMANENT_IDENTIFIERS.intersection(self.agrees)) + (not LOGINS.isdisjoint(self.agrees))


@dataclass(frozen=True, slots=True)
class Details:
    """The normalised details of a person or an account. A name is a tuple of its words."""

    first_name: tuple[str, ...]
    middle_names: tuple[str, ...]
    last_name: tuple[str, ...]
    numbers: frozenset[str]
    employee_numbers: frozenset[str]
    """Those of ``numbers`` that must be ESR employee numbers, so that a different one is a contradiction."""
    ni_number: str
    birth_date: date | None
    emails: frozenset[str]
    username: str
    preferred_name: tuple[str, ...] = ()
    previous_last_name: tuple[str, ...] = ()
    has_home_email: bool = False

    @property
    def given_names(self) -> tuple[str, ...]:
        """Every word by which the person may be called."""
        return (*self.first_name, *self.preferred_name[:1], *(name for name in self.middle_names if len(name) > 1))

    @property
    def full_name(self) -> tuple[str, str]:
        """The first word of the first name, and the last name."""
        return "".join(self.first_name[:1]), "".join(self.last_name)

    @property
    def local_parts(self) -> set[str]:
        """The parts of the addresses before the ``@``."""
        return {email.partition("@")[0] for email in self.emails}


def describe_person(person: Person, directory_name: str = "") -> Details:
    """Return a person's normalised details."""
    written = (person.employee_number, person.assignment_number, *(job.assignment_number for job in person.jobs))
    numbers = frozenset(filter(None, map(parse_number, written)))
    return Details(
        first_name=split_name(person.first_name),
        middle_names=split_name(person.middle_names),
        last_name=split_name(person.last_name),
        numbers=numbers,
        employee_numbers=numbers if person.employee_number else frozenset(),
        ni_number=parse_ni_number(person.ni_number),
        birth_date=date.fromisoformat(person.birth_date) if person.birth_date else None,
        emails=parse_emails(person.email),
        username=directory_name.casefold(),
        preferred_name=split_name(person.preferred_name),
        previous_last_name=split_name(person.previous_last_name),
        has_home_email=person.has_home_email or _HOME_PROVIDER.search(person.email.strip()) is not None,
    )


def describe_other_record(person: Person, username: str = "") -> Details:
    """Describe a second ESR record. One person can have several employee numbers, so another contradicts nothing."""
    return replace(describe_person(person, username), employee_numbers=frozenset())


def compare_records(ours: Person, theirs: Person) -> Evidence:
    """Compare two ESR records or register entries."""
    return compare_details(describe_person(ours), describe_other_record(theirs))


def compare_details(ours: Details, theirs: Details) -> Evidence:
    """Return what agrees and what differs."""
    has_same_number = not ours.numbers.isdisjoint(theirs.numbers)
    has_other_number = bool(ours.employee_numbers and theirs.employee_numbers)
    address = "email_local_part" if ours.emails.isdisjoint(theirs.emails) else "email"
    names = compare_names(ours, theirs)
    if NAME_FORM in names and _share_personal_address(ours, theirs):
        names = {"first_name": names.pop(NAME_FORM)} | names
    results = names | {
        "employee_number": "agrees" if has_same_number else "differs" if has_other_number else "",
        "ni_number": _compare_ni_numbers(ours.ni_number, theirs.ni_number),
        "birth_date": _compare_birth_dates(ours.birth_date, theirs.birth_date),
        "home_" * ours.has_home_email + address: "agrees" if has_same_login(ours, theirs) else "",
        "directory_name": "agrees" if ours.username == theirs.username != "" else "",
    }
    agrees, similar, differs = (
        tuple([name for name, result in results.items() if result == wanted])
        for wanted in ("agrees", "similar", "differs")
    )
    return _share_evidence(Evidence(agrees, similar, differs))


@lru_cache(maxsize=1024)
def _share_evidence(evidence: Evidence) -> Evidence:
    """Return one object for equal evidence. A large trust has tens of thousands of claims, of a few kinds."""
    return evidence


def list_contradictions(evidence: Evidence) -> set[str]:
    """Return the details that speak for two people, and that the rest of the evidence does not explain.

    A near miss of a first name is one, because it is as likely a relative's name as a typing error.
    """
    agrees, similar = set(evidence.agrees), set(evidence.similar)
    contradictions = set(evidence.differs) | (similar - LAST_NAMES)
    has_birth_date = "birth_date" in agrees
    if has_birth_date or agrees & PERMANENT_IDENTIFIERS:
        contradictions.discard("last_login")  # a returner's old account
    # People change one name. Twins share a birth date, so that cannot outweigh a different first name.
    if agrees & FIRST_NAMES and evidence.identifiers + has_birth_date > 1:
        contradictions.discard("last_name")
    elif LAST_NAMES & (agrees | similar) and evidence.identifiers > 1:
        contradictions.discard("first_name")
    if evidence.identifiers > 1 and "first_name" in agrees and agrees & LAST_NAMES:
        contradictions -= similar & {"birth_date"}  # a slip
    return contradictions


def list_to_confirm(evidence: Evidence, *, is_shown: bool = False) -> set[str]:
    """Return the contradictions that an operator has to confirm before linking.

    Someone who answers a question that has shown the evidence is trusted about a changed last name, and a number or
    date that is a slip away.
    """
    contradictions = list_contradictions(evidence) - {"last_login"}
    return contradictions & {*evidence.differs, "first_name"} - {"last_name"} if is_shown else contradictions


def describe_contradictions(details: Collection[str]) -> str:
    """Return the start of a refusal. It names the details, never their values."""
    labels = ", ".join(_LABELS.get(name, name.replace("_", " ")) for name in sorted(details))
    return f"these may be 2 different people (not the same: {labels})"


def has_same_login(ours: Details, theirs: Details) -> bool:
    """Whether the addresses agree before the ``@``, or that part is the other's user name."""
    local_parts = ours.local_parts
    return theirs.username in local_parts or not local_parts.isdisjoint(theirs.local_parts)


def compare_names(ours: Details, theirs: Details) -> dict[str, str]:
    """Return ``agrees``, ``similar``, ``differs`` or "" for the first and the last name, by the detail's name."""
    first = _compare_first_names(ours, theirs)
    last_name, their_last_name = "".join(ours.last_name), "".join(theirs.last_name)
    previous, their_previous = "".join(ours.previous_last_name), "".join(theirs.previous_last_name)
    is_swapped = (
        first in ("similar", "differs")
        and their_last_name in (*ours.given_names, "".join(ours.first_name))
        and "".join(theirs.first_name) in (last_name, previous, *ours.last_name)
    )
    names = {NAME_FORM: "agrees"} if is_swapped or first == NAME_FORM else {"first_name": first}
    if not (last_name and their_last_name):
        return names
    if is_swapped or last_name == their_last_name:
        return names | {"last_name": "agrees"}
    if previous == their_last_name or their_previous == last_name:
        return names | {"previous_last_name": "agrees"}
    is_similar = are_similar_last_names(ours.last_name, theirs.last_name) or (
        previous and are_similar_last_names(ours.previous_last_name, theirs.last_name)
    )
    return names | {"last_name": "similar" if is_similar else "differs"}


def parse_number(text: str) -> str:
    """Return an employee number without its assignment suffix and leading zeros, or ""."""
    match = _WHOLE_NUMBER.fullmatch("".join(text.split()).upper())
    return match[1] if match else ""


def parse_ni_number(text: str) -> str:
    """Return an NI number without its last letter, which is not part of its identity, or "" if it is not one."""
    match = _NI_NUMBER.fullmatch("".join(filter(str.isalnum, text)).upper())
    return match[1] if match else ""


def parse_emails(*values: str) -> frozenset[str]:
    """Return those of the values that are e-mail addresses, in lower case."""
    return frozenset(value.strip().casefold() for value in values if "@" in value[1:])


def _compare_first_names(ours: Details, theirs: Details) -> str:
    if not (ours.first_name and theirs.first_name):
        return ""
    name, their_name = ours.first_name[0], theirs.first_name[0]
    if "".join(ours.first_name) == "".join(theirs.first_name):
        return "agrees" if _are_compatible(ours.middle_names, theirs.middle_names) else "similar"
    if ours.preferred_name == theirs.first_name or theirs.preferred_name == ours.first_name:
        return "agrees"
    if name == their_name:
        rest, their_rest = (item.first_name[1:] + item.middle_names for item in (ours, theirs))
        if_compatible = "agrees" if rest and their_rest else NAME_FORM
        return if_compatible if _are_compatible(rest, their_rest) else "similar"  # Anna Maria and Anna Sofia
    given_names, their_given_names = ours.given_names, theirs.given_names
    if name in their_given_names or any(is_short_form(word, their_name) for word in given_names):
        # A child's middle name is often a parent's first name, so these count for less than the same first name.
        return NAME_FORM
    return "similar" if are_similar_first_names(given_names, their_given_names) else "differs"


def _share_personal_address(ours: Details, theirs: Details) -> bool:
    """Whether both have a work address that spells out our first name, as a household's would not."""
    words = (_LETTERS.findall(email.partition("@")[0]) for email in ours.emails & theirs.emails)
    return not ours.has_home_email and any(ours.first_name[0] in found and "and" not in found for found in words)


def _are_compatible(ours: tuple[str, ...], theirs: tuple[str, ...]) -> bool:
    """Whether each of the fewer further given names is among the others, perhaps as an initial."""
    fewer, more = (ours, theirs) if len(ours) < len(theirs) else (theirs, ours)
    return all(any(word in (other, other[0]) or word[0] == other for other in more) for word in fewer)


def _compare_ni_numbers(ours: str, theirs: str) -> str:
    if not (ours and theirs):
        return ""
    return "agrees" if ours == theirs else "similar" if count_slips(ours, theirs, 1) == 1 else "differs"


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
