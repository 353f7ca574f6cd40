"""Decides which of a person's records holds their account, and what each record's account should show.

An account keeps the key of its holder, so nothing in the LMS has to move and a merge is undone by deciding again.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import date, timedelta
from operator import attrgetter
from typing import Final

from msgspec.structs import replace

from services.outbound.model.keys import make_idnumber
from shared.events import Leaving, Person

_STATE_RANKS: Final = {"employee": 4, "applicant": 3, "non_staff": 2, "leaver": 1}
_ACTIVE_STATES: Final = ("employee", "applicant", "non_staff")


@dataclass(frozen=True, slots=True)
class AccountUse:
    """What is known of a record's existing account."""

    is_usable: bool = True
    """False if it is suspended and the bridge may not reactivate it."""
    completions: int = 0
    last_login: str = ""
    is_linked: bool = False


@dataclass(frozen=True, slots=True)
class Member:
    """A record as ``people`` published it. ``holder`` is the key of its group's holder until now, if any."""

    vpd: str
    person: Person
    holder: str = ""
    account: AccountUse | None = None

    @property
    def key(self) -> str:
        """The record's key."""
        return make_idnumber(self.vpd, self.person.person_id)


@dataclass(frozen=True, slots=True)
class Role:
    """The state that decides a record's account. With ``person.same_as``, it has no open account of its own."""

    person: Person
    holder: str = ""
    current: str = ""
    """For a holder, the key of the record in its trust that ``person`` describes."""


def list_related(vpd: str, person: Person) -> set[str]:
    """Return the keys of the records that share, or may come to share, this one's account."""
    return _list_merged(vpd, person) | _list_proposed(person)


def assign_roles(members: Iterable[Member]) -> dict[str, Role]:
    """Return each record's role by key.

    A link counts while either record has it, so the order in which their events arrive suspends nothing.
    """
    roles: dict[str, Role] = {}
    for related in _split_unrelated(members):
        roles |= _assign_among_related(related)
    return roles


def _split_unrelated(members: Iterable[Member]) -> Iterator[list[Member]]:
    """Yield the records that links join, directly or not. Comparing thousands with each other would take minutes."""
    by_key = {member.key: member for member in members}
    neighbours: dict[str, set[str]] = {key: set() for key in by_key}
    for key, member in by_key.items():
        for other in list_related(member.vpd, member.person):
            neighbours[key].add(other)
            neighbours.setdefault(other, set()).add(key)
    while neighbours:
        first, unvisited = neighbours.popitem()
        reached = {first}
        while unvisited:
            key = unvisited.pop()
            reached.add(key)
            unvisited.update(neighbours.pop(key, ()))
        yield [by_key[key] for key in reached if key in by_key]


def _assign_among_related(members: Iterable[Member]) -> dict[str, Role]:
    remaining = sorted(sorted(members, key=attrgetter("key")), key=_rank_as_holder, reverse=True)
    roles: dict[str, Role] = {}
    with_account: list[Member] = []
    while remaining:
        holder = remaining[0]
        group = [member for member in remaining if member is holder or _are_merged(member, holder)]
        remaining = [member for member in remaining if member not in group]
        group_roles = _assign_within(holder, group)
        role = group_roles[holder.key]
        rival = next((other for other in with_account if any(_may_be_same(other, member) for member in group)), None)
        if holder.account is None and rival is not None:
            group_roles[holder.key] = Role(_without_account(holder, rival), role.holder)
        elif holder.account is not None or role.person.state in _ACTIVE_STATES:
            with_account += group
        roles |= group_roles
    return roles


def _list_merged(vpd: str, person: Person) -> set[str]:
    keys = {link.key for link in person.links if link.state == "active" and link.purpose != "placement"}
    return keys | ({make_idnumber(vpd, person.same_as)} if person.same_as else set())


def _list_proposed(person: Person) -> set[str]:
    return {link.key for link in person.links if link.state == "proposed" and link.purpose != "placement"}


def _are_merged(first: Member, second: Member) -> bool:
    have_same_primary = (first.vpd, first.person.same_as) == (second.vpd, second.person.same_as)
    return (
        second.key in _list_merged(first.vpd, first.person)
        or first.key in _list_merged(second.vpd, second.person)
        or (have_same_primary and bool(first.person.same_as))
    )


def _may_be_same(first: Member, second: Member) -> bool:
    return second.key in _list_proposed(first.person) or first.key in _list_proposed(second.person)


def _rank_as_holder(member: Member) -> tuple[object, ...]:
    """An account in use stays in use. Of two, the one with the login and the history wins."""
    account = member.account
    if account is None:
        return (False, member.holder == member.key, *_rank_as_current(member))
    return (
        True,
        member.holder in ("", member.key),
        account.is_usable,
        bool(account.completions) + bool(account.last_login),
        account.completions,
        account.last_login,
        account.is_linked,
        *_rank_as_current(member),
    )


def _rank_as_current(member: Member) -> tuple[bool, int]:
    return not member.person.same_as, _STATE_RANKS.get(member.person.state, 0)


def _assign_within(holder: Member, group: Sequence[Member]) -> dict[str, Role]:
    if len(group) == 1:
        return {holder.key: Role(holder.person)}
    current = max((member for member in group if member.vpd == holder.vpd), key=_rank_as_current)
    person = replace(current.person, person_id=holder.person.person_id, same_as="")
    elsewhere = [member.person for member in group if member.vpd != holder.vpd]
    if elsewhere:
        person = _extend_employment(person, elsewhere)
    roles = {member.key: Role(_without_account(member, holder), holder.key) for member in group}
    return roles | {holder.key: Role(person, holder.key, current.key)}


def _extend_employment(person: Person, elsewhere: Sequence[Person]) -> Person:
    """Keep the account open, and reachable, for someone whom only another trust still employs."""
    other = max(elsewhere, key=lambda record: (_STATE_RANKS.get(record.state, 0), record.termination_date))
    if person.state in _ACTIVE_STATES:
        outlasts = other.state in _ACTIVE_STATES and not "" < other.termination_date <= person.termination_date
        is_leaving = person.termination_date or person.leaving
        return replace(person, leaving=Leaving("", "")) if outlasts and is_leaving else person
    if other.state == "leaver" and other.termination_date > person.termination_date:
        return replace(person, state="leaver", termination_date=other.termination_date, returns_on=other.returns_on)
    if other.state not in _ACTIVE_STATES:
        return person
    return replace(
        person,
        state="employee" if person.employee_number else other.state,  # an applicant's user name would be another
        leaving=other.leaving or _forecast_leaving(other.termination_date),
        first_name=other.first_name,
        middle_names=other.middle_names,
        last_name=other.last_name,
        preferred_name=other.preferred_name,
        email=other.email or person.email,
        has_home_email=other.has_home_email if other.email else person.has_home_email,
        jobs=(),
    )


def _forecast_leaving(last_day: str) -> Leaving:
    return Leaving((date.fromisoformat(last_day) + timedelta(days=1)).isoformat() if last_day else "", last_day)


def _without_account(member: Member, other: Member) -> Person:
    return replace(member.person, same_as=other.person.person_id if other.vpd == member.vpd else other.key)
