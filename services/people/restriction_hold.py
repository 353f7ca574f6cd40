"""The question that a trust's restriction asks, and its words as a hold. No I/O."""

import hashlib
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass

from services.people.derivation.restriction import Restriction
from services.people.derivation.scope import ASKED
from shared.common.counts import format_count
from shared.config.people import PeopleSettings
from shared.contracts.lms.approvals import RESTRICTION, HoldDetails
from shared.contracts.staff.people import RestrictionEffect

Selections = dict[str, dict[str, list[str]]]
"""Values in the form of the settings."""


@dataclass(frozen=True, slots=True)
class Question:
    """Whether ``proposed`` is to be the restriction. If it is that already, whether ``unmatched`` are right."""

    applied: PeopleSettings
    proposed: PeopleSettings
    unmatched: Selections
    is_rejected: bool = False

    @property
    def is_change(self) -> bool:
        """Whether another restriction is proposed."""
        return self.proposed != self.applied

    @property
    def exists(self) -> bool:
        """Whether there is anything to approve."""
        return self.is_change or bool(self.unmatched)

    @property
    def checksum(self) -> str:
        """Identifies the question. One from before a rejection cannot overrule it."""
        parts = (self.applied.model_dump_json(), self.proposed.model_dump_json(), self.unmatched, self.is_rejected)
        return hashlib.blake2b(repr(parts).encode(), digest_size=8).hexdigest()


def find_question(
    applied: PeopleSettings, configured: PeopleSettings, states: Mapping[str, str], *, is_rejected: bool
) -> Question:
    """Return what there is to decide. A rejected change gives way to the values that match nobody."""
    unmatched = list_unmatched(applied, states)
    if configured == applied or (is_rejected and unmatched):
        return Question(applied, applied, unmatched)
    return Question(applied, configured, {}, is_rejected)


def list_unmatched(settings: PeopleSettings, states: Mapping[str, str]) -> Selections:
    """Return the values that are in question."""
    unmatched: Selections = {}
    for target in Restriction(settings).targets:
        if states.get(target.key) == ASKED:
            unmatched.setdefault(target.side, {}).setdefault(target.list_name, []).append(target.value)
    return unmatched


def describe_question(
    question: Question, effect: Mapping[str, RestrictionEffect], results: Iterable[str]
) -> HoldDetails:
    """Return the hold. A value that matches nobody cannot be rejected: it is corrected in ``bridge.yaml``."""
    if question.is_change:
        title = "Changed restriction"
        notes = [f"Now: {_describe(question.applied)}.", f"In bridge.yaml: {_describe(question.proposed)}."]
    else:
        title = "Restriction with values that match nobody"
        notes = [f"Matches nobody: {words}." for words in _list_values(question.unmatched)]
        notes.append("If a value is wrong, correct it in bridge.yaml instead.")
    for move, affected in effect.items():
        notes.append(f"From {move.replace('_', ' ')}: {format_count(affected.people, 'person', 'people')}.")
    return HoldDetails(
        id=RESTRICTION,
        kind=RESTRICTION,
        title=title if question.exists else "Restriction",
        checksum=question.checksum,
        count=int(question.exists),
        rejected=int(question.is_rejected),
        since=None,
        on_approval="The bridge decides again who is in scope.",
        on_rejection="The present restriction stays, whatever bridge.yaml says." if question.is_change else "",
        notes=[*notes, *results] if question.exists else [],
        changes=[],
    )


def _describe(settings: PeopleSettings) -> str:
    sides = settings.model_dump(mode="json", exclude_defaults=True, include={"include", "exclude"})
    words = "; ".join(_list_values(sides)) or "everyone is in scope"
    return f"{words}; other people's details are {'not ' if settings.minimise else ''}kept"


def _list_values(sides: Selections) -> Iterator[str]:
    for side, lists in sides.items():
        for name, values in lists.items():
            # An assignment number says who someone is.
            shown = f"({len(values)})" if name == "assignment_numbers" else ", ".join(values)
            yield f"{side} {name.replace('_', ' ')} {shown}"
