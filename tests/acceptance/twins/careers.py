"""Draws a story's calendar and its people's careers. A step's time is the index of one of the story's days."""

from dataclasses import dataclass
from datetime import date, timedelta
from random import Random

from tests.acceptance.trust import FIRE, RESUSCITATION

GAPS = (1, 1, 1, 3, 9, 20, 38, 60)
"""The days before each eventful day, in any order. The longer ones let windows open and training expire."""
DAYS = len(GAPS)
BEFORE = -1
NEVER = 99


@dataclass(frozen=True)
class Career:
    """What happens to a person and their twin. Only the transfer and its expiry are the person's alone."""

    competence: str
    offer: int
    hire: int
    starts_on_ward: bool
    move: int
    """From a ward to an office or back. Only wards need life support."""
    assignment: int
    """By name, besides the audiences."""
    own_training: tuple[int, ...]
    leaving: int
    rehire: int
    is_rehire_announced: bool
    """Whether ESR has it in the same file as the leaving."""
    transfer: int
    expiry: int
    """The first time at which the brought training is not valid."""
    shortening: int
    """When ESR enters that expiry. With NEVER, it follows from the training's date."""

    def is_away(self, time: int) -> bool:
        return self.leaving <= time < self.rehire

    def is_on_ward(self, time: int) -> bool:
        return self.starts_on_ward == (time < self.move)


def draw_days(random: Random, start: date) -> list[date]:
    gaps = random.sample(GAPS, DAYS)
    return [start + timedelta(days=sum(gaps[: index + 1])) for index in range(DAYS)]


def draw_career(random: Random) -> Career:
    def draw(first: int, chance: float = 1, before: int = DAYS) -> int:
        times = range(first, min(before, DAYS))
        return random.choice(times) if times and random.random() < chance else NEVER

    offer = draw(BEFORE, before=3)
    hire = BEFORE if offer == BEFORE else draw(offer, before=DAYS - 2)
    leaving = draw(hire + 1, 0.4, before=DAYS - 1)
    rehire = draw(leaving + 1, 0.8)
    with_account = [time for time in range(offer + 1, DAYS) if not leaving < time <= rehire]
    in_post = [time for time in range(hire + 1, DAYS) if not leaving <= time <= rehire]
    courses = min(random.choice((0, 1, 1, 1, 2)), len(with_account))
    transfer = draw(offer, before=DAYS - 2)
    expiry = draw(0, 0.7)
    return Career(
        competence=random.choice((FIRE, RESUSCITATION, RESUSCITATION)),
        offer=offer,
        hire=hire,
        starts_on_ward=random.random() < 0.6,
        move=random.choice([*in_post, NEVER, NEVER]),
        assignment=random.choice(with_account) if random.random() < 0.25 else NEVER,
        own_training=tuple(sorted(random.sample(with_account, courses))),
        leaving=leaving,
        rehire=rehire,
        is_rehire_announced=rehire != NEVER and random.random() < 0.5,
        transfer=transfer,
        expiry=expiry,
        shortening=NEVER if expiry == NEVER else draw(transfer, 0.4, before=expiry + 1),
    )
