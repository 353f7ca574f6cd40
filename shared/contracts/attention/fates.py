"""The fates of passes in the LMS and of achievements in ESR, which add up to all of them."""

from collections.abc import Mapping
from enum import StrEnum
from typing import Final, NamedTuple

from pydantic import Field

from shared.contracts.base import ResponseModel
from shared.events.fates import FateRule


class Fate(StrEnum):
    """What has become of a pass or an achievement."""

    IN_ESR = "in-esr"
    ON_ITS_WAY = "on-its-way"
    NOT_FOR_ESR = "not-for-esr"
    COUNTS = "counts"
    NOT_NEEDED = "not-needed"
    REFUSED = "refused"
    MISS = "miss"
    NOT_VERIFIED = "not-verified"


class FateCount(ResponseModel):
    """The number of passes or achievements that have one fate, by one rule."""

    fate: Fate
    rule: str = Field(description="The rule that keeps them from the other side, if one does.")
    number: int
    text: str


class _Meaning(NamedTuple):
    fate: Fate
    text: str


_SHARED: Final[dict[str, _Meaning]] = {
    Fate.MISS: _Meaning(Fate.MISS, "Missing"),
    FateRule.UNKNOWN: _Meaning(Fate.NOT_VERIFIED, "Not verified"),
}

_PASSES: Final[dict[str, _Meaning]] = {
    Fate.IN_ESR: _Meaning(Fate.IN_ESR, "In ESR, or ESR has newer training"),
    Fate.ON_ITS_WAY: _Meaning(Fate.ON_ITS_WAY, "On their way to ESR"),
    FateRule.LOCAL: _Meaning(Fate.NOT_FOR_ESR, "Not for ESR: nothing connects the course with its subjects"),
    FateRule.PART: _Meaning(
        Fate.NOT_FOR_ESR, "Not for ESR: a course that is only a part of the training, or gave no valid certification"
    ),
    FateRule.DECLARED: _Meaning(Fate.NOT_FOR_ESR, "Not for ESR: you have said so of the course"),
    FateRule.ONE_WAY: _Meaning(Fate.NOT_FOR_ESR, "Not for ESR: the mapping sends it nothing"),
    FateRule.MAPPING_DATES: _Meaning(Fate.NOT_FOR_ESR, "Not for ESR: outside the mapping's dates"),
    FateRule.NEWER: _Meaning(Fate.NOT_FOR_ESR, "Not for ESR: it is sent another pass of the subject"),
    FateRule.EXPIRED: _Meaning(Fate.NOT_FOR_ESR, "Not for ESR: expired before it could be sent or entered"),
    FateRule.LEFT: _Meaning(Fate.NOT_FOR_ESR, "Not for ESR: a leaver's old pass in a course that is not mapped"),
    FateRule.OTHER_RECORD: _Meaning(Fate.NOT_FOR_ESR, "Not for ESR: it belongs to the person's other record"),
    FateRule.KEPT_BACK: _Meaning(Fate.NOT_FOR_ESR, "Not for ESR: kept back, because it may not be training"),
    FateRule.DECLINED: _Meaning(Fate.NOT_FOR_ESR, "Not for ESR: an operator rejected, withdrew or abandoned it"),
    FateRule.RECALLED: _Meaning(Fate.NOT_FOR_ESR, "Not for ESR: recalled"),
    **_SHARED,
}

_ACHIEVEMENTS: Final[dict[str, _Meaning]] = {
    Fate.COUNTS: _Meaning(Fate.COUNTS, "Count in the LMS"),
    FateRule.NEWER: _Meaning(Fate.NOT_NEEDED, "Not needed: the person has other training that counts"),
    FateRule.NOT_TAUGHT: _Meaning(Fate.NOT_NEEDED, "Not needed: the LMS asks for no course that they would cover"),
    FateRule.NOT_ASSIGNED: _Meaning(Fate.NOT_NEEDED, "Not needed: the person is not assigned to the course"),
    FateRule.FROM_LMS: _Meaning(Fate.NOT_NEEDED, "Not needed: ESR's record of a pass in the LMS"),
    FateRule.TOO_OLD: _Meaning(Fate.REFUSED, "Refused: expired or due for renewal, by the course's own period"),
    FateRule.NOT_ACCEPTED: _Meaning(Fate.REFUSED, "Refused by your rules of acceptance"),
    FateRule.DECLARED: _Meaning(Fate.REFUSED, "Refused: you have said that the competence does not count"),
    FateRule.ONE_WAY: _Meaning(Fate.REFUSED, "Refused: the mapping only sends to ESR"),
    FateRule.MAPPING_DATES: _Meaning(Fate.REFUSED, "Refused: outside the mapping's dates"),
    FateRule.REMOVED: _Meaning(Fate.REFUSED, "Refused: removed in the LMS, or ended early"),
    FateRule.RECALLED: _Meaning(Fate.REFUSED, "Refused: recalled"),
    **_SHARED,
    FateRule.PARKED: _Meaning(Fate.NOT_VERIFIED, "Not verified: ESR has yet to define the competence or its period"),
}


def describe_fates(counts: Mapping[str, int], *, of_passes: bool) -> list[FateCount]:
    """Return counts by fate or rule in the order of a table. A code that the table lacks is not verified."""
    meanings = _PASSES if of_passes else _ACHIEVEMENTS
    numbers = {code: counts.get(code, 0) for code in meanings}
    numbers[FateRule.UNKNOWN] += sum(number for code, number in counts.items() if code not in meanings)
    described = []
    for code, meaning in meanings.items():
        has_rule = meaning.fate in (Fate.NOT_FOR_ESR, Fate.NOT_NEEDED, Fate.REFUSED)
        if numbers[code]:
            described.append(FateCount(**meaning._asdict(), rule=code if has_rule else "", number=numbers[code]))
    return described
