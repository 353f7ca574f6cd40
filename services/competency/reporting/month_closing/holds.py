"""Decides which held changes would alter a month, and says so. No I/O."""

from collections.abc import Iterable, Mapping, Sequence
from datetime import date
from typing import Final, NamedTuple

from services.competency.training.renewal.periods import parse_optional_day
from services.competency.training.translation.catalogue import Catalogue
from services.competency.training.translation.copy_statuses import stop_counting
from services.competency.training.translation.decision import Decision, PreviousDecisions
from services.competency.training.translation.holdings import Holding
from shared.common.counts import format_count
from shared.events import CopyStatus, Person
from shared.events.month_ends import HeldItem, HeldMatter, digest_posts


class _Wording(NamedTuple):
    undecided: str
    rejected: str = ""
    """Empty if a rejected change leaves the hold."""


_WORDING: Final[dict[HeldMatter, _Wording]] = {
    "lms-removal": _Wording("The LMS had removed training of {people}, and that had not been decided"),
    "esr-removal": _Wording(
        "ESR had removed training of {people}, and that had not been decided",
        "It counts training of {people} that ESR no longer had, because its removal was rejected",
    ),
    "lms-grant": _Wording(
        "Training of {people} from the LMS was on hold, and is not counted",
        "Training of {people} from the LMS was rejected, and is not counted",
    ),
    "esr-grant": _Wording(
        "Training of {people} from ESR was on hold, and is not counted",
        "Training of {people} from ESR was rejected, and is not counted",
    ),
    "doubted": _Wording("What may be training of {people} had not been decided, or not yet been loaded by ESR"),
    "leaver": _Wording(
        "ESR had given {people} as having left, and that had not been decided",
        "It leaves out {people} whose suspension was rejected, because ESR still had them as leavers",
    ),
    "post": _Wording(
        "ESR had changed the posts of {people}, and that had not been decided",
        "It follows ESR for the posts of {people}, although that change was rejected for the LMS",
    ),
}

MORE_REMOVED: Final = "ESR had removed more training than could be counted in this way."

FROM_ESR: Final[tuple[HeldMatter, ...]] = ("esr-removal", "esr-grant", "leaver", "post")
"""ESR may correct these in a later file, which a month otherwise leaves out."""

ABOUT_STAFF: Final[tuple[HeldMatter, ...]] = ("leaver", "post")
_GRANTS: Final[dict[HeldMatter, str]] = {"lms-grant": "lms", "esr-grant": "esr"}
"""With the source of their decisions."""


def describe_items(items: Sequence[HeldItem]) -> str:
    """Return the sentence for some items of one matter and state, or nothing if they need none."""
    wording = _WORDING[items[0].matter]
    template = wording.rejected if items[0].is_rejected else wording.undecided
    people = format_count(len({item.person_id for item in items}), "person", "people")
    return f"{template.format(people=people)}." if template else ""


def select_staff_changes(items: Iterable[HeldItem], working: Mapping[str, Person]) -> list[HeldItem]:
    """Return the changes that the month's staff already show. The others took effect later."""
    shown = []
    for item in items:
        person = working.get(item.person_id)
        if item.matter == "leaver":
            is_shown = person is None or person.state == "leaver"
        else:
            is_shown = person is not None and digest_posts(person) == item.posts
        if is_shown:
            shown.append(item)
    return shown


def select_waiting_training(items: Iterable[HeldItem]) -> tuple[HeldItem, ...]:
    """Return the training that is undecided."""
    return tuple(item for item in items if item.matter in _GRANTS and not item.is_rejected)


def hold_training(decided: PreviousDecisions, waiting: Iterable[HeldItem]) -> dict[tuple[str, str], Decision]:
    """Return a person's decisions as they will be once the limits have held this training."""
    held = dict(decided)
    for item in waiting:
        training = (_GRANTS[item.matter], item.achieved_on)
        for identity, decision in decided.items():
            is_same = item.competence in (decision.competence_id, decision.competence_name)
            if is_same and (decision.source, decision.achieved_on) == training and not decision.provenance.hold:
                held[identity] = stop_counting(decision, CopyStatus("held", item.achieved_on))
    return held


def reverse_training(
    items: Iterable[HeldItem], holdings: Mapping[str, list[Holding]], catalogue: Catalogue
) -> dict[str, list[Holding]]:
    """Return everyone's holdings as they would be if the doubt about these items ended the other way."""
    reversed_holdings = dict(holdings)
    for item in items:
        own = reversed_holdings.get(item.person_id)
        if own is None:
            continue
        day = date.fromisoformat(item.achieved_on)
        definition = catalogue.find(item.competence, "") or catalogue.find("", item.competence, day)
        competence_id = definition.competence_id if definition else item.competence
        is_counted = any((held.competence_id, held.achieved_on) == (competence_id, day) for held in own)
        if item.matter in _GRANTS or item.is_ended_early or not is_counted:
            restored = Holding(competence_id, day, parse_optional_day(item.expires_on))
            reversed_holdings[item.person_id] = [*own, restored]
    return reversed_holdings
