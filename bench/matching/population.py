"""Invents a trust's staff and the untidy accounts of its established LMS, and records whose each account is."""

from collections import Counter
from dataclasses import dataclass, field, replace
from datetime import date, timedelta
from random import Random
from typing import Final

import msgspec

from bench.matching.names import SHORT_FORMS, NameSource
from services.outbound.matching.matcher import Claimant
from shared.events import Person
from shared.formats.names import normalise_name
from shared.lms.account_settings import LinkSettings
from shared.lms.writer_port import Candidate

SETTINGS: Final = LinkSettings(by="auto", ni_number_field="nino", birth_date_field="dob")
TODAY: Final = date(2026, 3, 2)

IDENTIFIERS: Final = {
    "employee number as idnumber": 0.46,
    "assignment number as idnumber": 0.11,
    "employee number as user name": 0.08,
    "employee number in a profile field": 0.06,
    "NI number and birth date": 0.06,
    "birth date": 0.03,
    "work e-mail address": 0.15,
    "directory name": 0.04,
    "address at a former domain": 0.006,
    "names only": 0.004,
}
"""The best identifier that an account has, by share of accounts."""

FAULTS: Final = {
    "previous last name, known to ESR": 0.045,
    "previous last name, unknown to ESR": 0.005,
    "short or preferred first name": 0.05,
    "typing error in a name": 0.02,
    "half of a double-barrelled name": 0.01,
    "names swapped": 0.003,
    "typing error in the birth date": 0.01,
    "typing error in the NI number": 0.01,
    "a colleague's employee number": 0.001,
    "stale second account": 0.004,
}
"""The chance of each fault in an account that has the value concerned."""

RELATIVES: Final = {"partners": 0.03, "parents and children": 0.015, "twins": 0.005}
"""The share of people who have such a relative among earlier staff. Relatives have the same last name."""

_ALIKE_FIRST_NAMES: Final = 0.3
"""The chance that a relative's first name is a near miss or starts alike. A child then has the parent's."""
_HOUSEHOLD_ADDRESSES: Final = 0.5
"""The chance that relatives share a home address."""
_HOME_ADDRESSES_IN_ESR: Final = 0.03
"""The share of staff who have no work address. Where a household shares one, it is ten times as high."""
_OUTSIDERS: Final = 0.004
"""Accounts in use by relatives whom ESR does not send, such as volunteers, as a share of the staff."""
_WEAK_IDENTIFIERS: Final = ("address at a former domain", "names only")
_WITHOUT_ACCOUNT: Final = 0.08
_WITHOUT_ADDRESS_OR_ACCOUNT: Final = 0.5
"""The same share among people without a work address, who are often new."""
_LEAVERS: Final = 0.05
_FORMER_STAFF: Final = 0.17
"""Accounts of people whom ESR no longer sends, as a share of the staff."""
_NAMESAKES: Final = 0.01
"""Planted, in addition to those that the name frequencies produce."""
_REISSUED_LOGINS: Final = 0.3
"""The chance that a former member of staff's address and directory name went to a namesake."""


@dataclass(slots=True)
class Population:
    """People, accounts and the truth. A stale account is in ``owners``, but is not in ``right_accounts``."""

    claimants: list[Claimant] = field(default_factory=list)
    accounts: list[Candidate] = field(default_factory=list)
    owners: dict[str, str] = field(default_factory=dict)
    right_accounts: dict[str, str] = field(default_factory=dict)
    untraceable: set[str] = field(default_factory=set)
    """The accounts that share no identifier with their owner, and no last name that ESR knows."""
    mix: Counter[str] = field(default_factory=Counter)


@dataclass(frozen=True, slots=True)
class _Human:
    person: Person
    community: int
    login: str
    last_day: date
    relatives_number: str = ""


def invent_population(size: int, seed: int, untidiness: float = 1.0) -> Population:
    """Invent ``size`` people. ``untidiness`` multiplies the faults and the shares of the two weakest identifiers."""
    return _Inventor(size, Random(seed), untidiness).invent()


class _Inventor:
    def __init__(self, size: int, rng: Random, untidiness: float) -> None:
        self._size = size
        self._rng = rng
        self._untidiness = untidiness
        self._names = NameSource(rng)
        self._population = Population()
        self._logins: Counter[str] = Counter()
        self._former_by_login: dict[str, _Human] = {}
        self._ni_numbers = iter(rng.sample(range(10**6), 2 * size))
        self._kinds: dict[str, str] = {}
        self._humans: list[_Human] = []
        self._household_addresses: dict[str, str] = {}
        """By person ID."""
        self._used_addresses: set[str] = set()

    def invent(self) -> Population:
        rng, population = self._rng, self._population
        former = [
            self._add_human(TODAY - timedelta(days=rng.randrange(400, 3650)))
            for _ in range(round(self._size * _FORMER_STAFF))
        ]
        staff = [
            self._add_human(TODAY - timedelta(days=rng.randrange(1, 365) * (rng.random() < _LEAVERS)))
            for _ in range(self._size)
        ]
        outsiders = [self._add_human(TODAY, is_relative=True) for _ in range(round(self._size * _OUTSIDERS))]
        population.mix |= {"accounts of former staff": len(former), "accounts of relatives outside ESR": len(outsiders)}
        for human in former:
            self._add_account(human, "")
        for human in outsiders:
            self._add_account(human, "", kind=rng.choice(("birth date", "names only")))
        for human in staff:
            key = f"999-{human.person.person_id}"
            person = human.person
            if rng.random() < _HOME_ADDRESSES_IN_ESR * (10 if person.person_id in self._household_addresses else 1):
                person = msgspec.structs.replace(person, email=self._get_home_address(person), has_home_email=True)
                population.mix["people with only a home address"] += 1
            if rng.random() < (_WITHOUT_ADDRESS_OR_ACCOUNT if person.has_home_email else _WITHOUT_ACCOUNT):
                population.mix["people without an account"] += 1
            else:
                person = self._add_own_accounts(replace(human, person=person), key)
            population.claimants.append(Claimant(key, person, human.login.replace(".", "")))
        rng.shuffle(population.accounts)
        return population

    def _get_home_address(self, person: Person) -> str:
        return self._household_addresses.get(person.person_id, f"home{person.person_id}@home.example")

    def _add_human(self, last_day: date, *, is_relative: bool = False) -> _Human:
        rng, number = self._rng, len(self._humans)
        person_id, community = str(9_000_000 + number), self._names.draw_community()
        first, last = self._names.draw_first_name(community), self._names.draw_last_name(community)
        born = date(1960, 1, 1) + timedelta(days=rng.randrange(45 * 365))
        ni_number = f"QQ{next(self._ni_numbers):06}{rng.choice('ABCD')}"
        chance, relatives_number = rng.random(), ""
        if self._humans and (is_relative or chance < sum(RELATIVES.values())):
            (kind,) = rng.choices(list(RELATIVES), list(RELATIVES.values()))
            relative = rng.choice(self._humans).person
            self._population.mix[kind] += 1
            first, last = self._name_relative(kind, first, relative.first_name), relative.last_name
            relatives_number, relatives_birth = relative.employee_number, date.fromisoformat(relative.birth_date)
            if kind == "twins":
                born, ni_number = relatives_birth, f"QQ{(int(relative.ni_number[2:8]) + 1) % 10**6:06}A"
            elif kind == "parents and children":
                born = relatives_birth + timedelta(rng.randrange(7300, 12800) * (1 if relatives_birth < born else -1))
            if rng.random() < _HOUSEHOLD_ADDRESSES:
                address = self._get_home_address(relative)
                self._household_addresses |= {person_id: address, relative.person_id: address}
                self._population.mix["relatives who share a home address"] += 1
        elif self._humans and chance > 1 - _NAMESAKES:
            namesake = rng.choice(self._humans).person
            first, last = namesake.first_name, namesake.last_name
            self._population.mix["planted namesakes"] += 1
        hired = last_day - timedelta(days=30 + min(int(rng.expovariate(1 / 2500)), 9000))
        login = f"{normalise_name(first)}.{normalise_name(last)}"
        former = self._former_by_login.pop(login, None)
        if former and former.last_day < last_day - timedelta(days=90) and rng.random() < _REISSUED_LOGINS:
            login, hired = former.login, max(hired, former.last_day + timedelta(days=60))
            self._population.mix["addresses reissued to a namesake"] += 1
            is_reusable = False
        else:
            self._logins[login] += 1
            is_reusable = self._logins[login] == 1 and (TODAY - last_day).days >= 400
            login += str(self._logins[login]) * (self._logins[login] > 1)
        employee_number = str(20_000_000 + number * 37 + rng.randrange(37))
        person = Person(
            person_id, "employee" if last_day == TODAY else "leaver", employee_number=employee_number,
            assignment_number=employee_number + rng.choice(("", "-2", "-3")), first_name=first, last_name=last,
            email=f"{login}@trust.example", birth_date=born.isoformat(), ni_number=ni_number,
            hire_date=hired.isoformat(), termination_date="" if last_day == TODAY else last_day.isoformat(),
        )  # fmt: skip
        human = _Human(person, community, login, last_day, relatives_number)
        self._humans.append(human)
        if is_reusable:
            self._former_by_login[login] = human
        return human

    def _name_relative(self, kind: str, drawn: str, theirs: str) -> str:
        """Return a first name. Only a parent and a child can have the same."""
        if self._rng.random() < _ALIKE_FIRST_NAMES:
            self._population.mix["relatives with alike first names"] += 1
            if kind == "parents and children":
                return theirs
            drawn = self._rng.choice((f"{theirs}a", f"{theirs}ine", theirs[:3] + drawn[1:], f"{theirs} {drawn}"))
        return drawn + "ne" * (drawn == theirs and kind != "parents and children")

    def _add_own_accounts(self, human: _Human, key: str) -> Person:
        """Add a person's accounts, and return the person as ESR has them."""
        in_esr = in_lms = human.person
        change = msgspec.structs.replace
        other_name = self._names.draw_last_name(human.community)
        if self._has_fault("previous last name, known to ESR"):
            in_esr, in_lms = change(in_esr, previous_last_name=other_name), change(in_lms, last_name=other_name)
        elif self._has_fault("previous last name, unknown to ESR"):
            in_lms = change(in_lms, last_name=other_name)
        elif self._has_fault("half of a double-barrelled name"):
            in_esr = change(in_esr, last_name=f"{in_esr.last_name}-{other_name}")
        if self._has_fault("short or preferred first name"):
            short = SHORT_FORMS.get(in_lms.first_name)
            known_as = short or self._names.draw_first_name(human.community)
            in_lms = change(in_lms, first_name=known_as)
            if short is None or self._rng.random() < 0.5:
                in_esr = change(in_esr, **{self._rng.choice(("preferred_name", "middle_names")): known_as})
        typed = replace(human, person=in_lms)
        lms_id = self._population.right_accounts[key] = self._add_account(typed, key)
        if self._kinds[lms_id] == "names only" and in_lms.last_name not in in_esr.last_name + in_esr.previous_last_name:
            self._population.untraceable.add(lms_id)
        if self._has_fault("stale second account"):
            self._add_account(replace(human, last_day=human.last_day - timedelta(days=900)), key, is_stale=True)
        return in_esr

    def _add_account(self, human: _Human, key: str, *, is_stale: bool = False, kind: str = "") -> str:
        rng, person = self._rng, human.person
        used_on = human.last_day - timedelta(days=int(rng.expovariate(1 / 60)))
        if not is_stale:
            used_on = max(used_on, date.fromisoformat(person.hire_date))
        created_on = min(used_on, date.fromisoformat(person.hire_date)) - timedelta(days=rng.randrange(60))
        lms_id = f"{created_on.toordinal()}{len(self._population.accounts):06}"  # an LMS numbers accounts in order
        weights = [
            share * (self._untidiness if name in _WEAK_IDENTIFIERS else 1) for name, share in IDENTIFIERS.items()
        ]
        weights[list(IDENTIFIERS).index("work e-mail address")] *= not person.has_home_email
        kind = self._kinds[lms_id] = kind or rng.choices(list(IDENTIFIERS), weights)[0]
        self._population.mix[kind] += 1
        has_number = "number" in kind and not kind.startswith("NI")
        number = person.employee_number
        if has_number and self._has_fault("a colleague's employee number"):
            number = human.relatives_number or rng.choice(self._humans).person.employee_number
        email = self._get_home_address(person)
        if kind == "work e-mail address" or (has_number and rng.random() < 0.6):
            email = rng.choice((person.email, person.email.title()))
        elif kind == "address at a former domain":
            email = f"{human.login}@former-trust.example"
        if email.lower().endswith("@home.example") and email.lower() in self._used_addresses:
            email = f"user{lms_id}@home.example"  # an LMS allows an address only once
        self._used_addresses.add(email.lower())
        usernames = {"employee number as user name": number, "directory name": human.login.replace(".", "")}
        idnumbers = {"employee number as idnumber": number, "assignment number as idnumber": f"{number}-2"}
        fields = self._invent_fields(person, kind, has_number=has_number)
        if kind == "employee number in a profile field":
            fields["payroll"] = rng.choice((number, f" {number}", f"E{number}"))
        account = Candidate(
            lms_id, idnumbers.get(kind, ""), usernames.get(kind, f"user{lms_id}"), *self._type_names(person), email,
            suspended=(is_stale or not key) and rng.random() < 0.5, fields=fields,
            last_login="" if rng.random() < 0.03 else used_on.isoformat(),
        )  # fmt: skip
        self._population.accounts.append(account)
        self._population.owners[lms_id] = key
        return lms_id

    def _invent_fields(self, person: Person, kind: str, *, has_number: bool) -> dict[str, str]:
        fields = {}
        if "birth date" in kind or (has_number and self._rng.random() < 0.3):
            born = date.fromisoformat(person.birth_date)
            if self._has_fault("typing error in the birth date"):
                day = min(born.day, 28)
                slips = (
                    born - timedelta(days=1),
                    born.replace(day=day % 28 + 1),
                    born.replace(month=born.month % 12 + 1, day=day),
                    born.replace(year=born.year + 10, day=day),
                )
                born = self._rng.choice(slips if day == born.day else slips[:2])
            fields["dob"] = born.isoformat()
        if kind.startswith("NI"):
            fields["nino"] = person.ni_number
            if self._has_fault("typing error in the NI number"):
                fields["nino"] = f"QQ{self._mistype(person.ni_number[2:8], '0123456789')}A"
        return fields

    def _type_names(self, person: Person) -> list[str]:
        names = [person.first_name, person.last_name]
        if self._has_fault("typing error in a name"):
            which = self._rng.randrange(2)
            names[which] = self._mistype(names[which], "aeioulnrst")
        elif self._has_fault("names swapped"):
            names.reverse()
        style = self._rng.choices((str, str.upper, str.lower, normalise_name), (85, 5, 5, 5))[0]
        return [style(name) for name in names]

    def _mistype(self, text: str, alphabet: str) -> str:
        at = self._rng.randrange(len(text) - 1)
        slips = (text[at + 1] + text[at], self._rng.choice(alphabet) + text[at + 1], text[at])
        return text[:at] + self._rng.choice(slips) + text[at + 2 :]

    def _has_fault(self, name: str) -> bool:
        has_fault = self._rng.random() < FAULTS[name] * self._untidiness
        self._population.mix[name] += has_fault
        return has_fault
