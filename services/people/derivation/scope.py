"""Decides whose change of scope waits, and which values of a restriction are in question. No I/O.

A file that renames a payroll does so one line at a time. Whoever would enter or leave a restricted trust's scope
therefore keeps their standing until the file is complete, and the restriction has been compared with everyone.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from difflib import get_close_matches
from typing import Final, NamedTuple

from msgspec import structs

from services.people.derivation.restriction import EVERYONE, INCLUDE, NOBODY, Post, Target, normalise
from services.people.derivation.result import DerivationRules, DerivedPerson

IN_SCOPE: Final = ("applicant", "employee", "leaver")

JOINS: Final = "joins"
"""The person is new, and the restriction admits them."""
ENTERS: Final = "enters"
LEAVES: Final = "leaves"

MATCHED: Final = "matched"
VACANT: Final = "vacant"
"""The value matches nobody, and that is known to be right."""
ASKED: Final = "asked"

_MIN_SIMILARITY: Final = 0.8


class Standing(NamedTuple):
    """A person's state, and the change of scope that waits, if any."""

    state: str
    change: str


@dataclass(frozen=True, slots=True)
class PostHolder:
    """A person as a review sees them. A leaver has only former posts."""

    person_id: str
    posts: Sequence[Post]
    former_posts: Sequence[Post]
    is_in_scope: bool
    change: str = ""
    """The change of scope that waits, if any."""


@dataclass(frozen=True, slots=True)
class Review:
    """The state of each value by its key, and the people who wait for an answer."""

    states: dict[str, str]
    waiting: set[str]


def keep_standing(
    derived: DerivedPerson,
    state_before: str,
    change_before: str,
    derive: Callable[[DerivationRules], DerivedPerson],
    rules: DerivationRules,
) -> DerivedPerson:
    """Return a person without the change of scope that the restriction makes. All their other changes apply."""
    if state_before not in IN_SCOPE and derived.person.state in IN_SCOPE:
        change = change_before or (JOINS if state_before == "unknown" else ENTERS)
        return structs.replace(derive(replace(rules, restriction=NOBODY)), scope_change=change)
    if state_before in IN_SCOPE and derived.person.state == "out_of_scope":
        unrestricted = derive(replace(rules, restriction=EVERYONE))
        if unrestricted.person.state in IN_SCOPE:
            return structs.replace(unrestricted, scope_change=LEAVES)
    return derived


def review_targets(
    targets: Sequence[Target], states: Mapping[str, str], people: Sequence[PostHolder], units: Collection[Post]
) -> Review:
    """Compare a restriction's values with everyone's posts. ``units`` are ESR's organisations and positions.

    A new value is asked about if ESR has never had it. One that has lost its last holder is asked about only if
    somebody's standing would change, because a ward may simply have closed.
    """
    current = {post for person in people for post in person.posts}
    known = {*current, *units, *(post for person in people for post in person.former_posts)}
    review = Review({}, set())
    for list_name in {target.list_name for target in targets}:
        known_values = _collect_values(known, list_name)
        # An assignment's number ends with it, and passes to nobody.
        current_values = known_values if list_name == "assignment_numbers" else _collect_values(current, list_name)
        for target in (target for target in targets if target.list_name == list_name):
            value, state = normalise(target.value), states.get(target.key)
            if value in current_values:
                state = MATCHED
            elif state is None:
                state = VACANT if value in known_values else ASKED
            if value not in current_values and state != VACANT:
                concerned = _find_concerned(target, people, current_values)
                review.waiting.update(concerned)
                state = ASKED if concerned or state == ASKED else VACANT
            review.states[target.key] = state
    return review


def _collect_values(posts: Collection[Post], list_name: str) -> set[str]:
    return {value for post in posts for value in post.list_values(list_name)}


def _find_concerned(target: Target, people: Sequence[PostHolder], current_values: Collection[str]) -> set[str]:
    """Return the people whose change of scope would not happen if the value matched what it was meant to.

    A newcomer is not held up by an exclusion if they join colleagues who are in scope, unless the value resembles
    theirs. Before anyone is in scope, resemblance is all there is to go by.
    """
    if target.side == INCLUDE:
        return {person.person_id for person in people if person.change == LEAVES}
    names = [value for value in current_values if not value.replace("-", "").isdecimal()]
    similar = set(get_close_matches(normalise(target.value), names, cutoff=_MIN_SIMILARITY))
    admitted = {person.posts[0] for person in people if person.is_in_scope and len(person.posts) == 1}
    settled = {post.list_values(target.list_name) for post in admitted}

    def may_be_meant(post: Post) -> bool:
        values = post.list_values(target.list_name)
        return not similar.isdisjoint(values) or (values not in settled and bool(settled or not similar))

    return {
        person.person_id
        for person in people
        if person.change == ENTERS or (person.change == JOINS and any(map(may_be_meant, person.posts)))
    }
