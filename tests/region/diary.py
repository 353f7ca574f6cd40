"""The region's calendar and its chance."""

import heapq
from datetime import date, timedelta
from functools import partial
from itertools import count
from random import Random

from tests.region import rates

DAY = timedelta(days=1)


def is_working_day(day: date) -> bool:
    return day.weekday() < 5 and day not in rates.BANK_HOLIDAYS


class Dice(Random):
    def happens(self, share: float) -> bool:
        return self.random() < share

    def draw_days(self, days: range) -> timedelta:
        return self.choice(days) * DAY

    def draw_count(self, people: int, share: float) -> int:
        return sum(self.happens(share) for _ in range(people))

    def draw_share(self, people: list, share: float) -> list:
        return self.sample(people, round(len(people) * share))


class Diary:
    """What people have yet to do, in order of day and then of planning."""

    def __init__(self) -> None:
        self._entries = []
        self._numbers = count()

    def plan(self, day: date, action, *arguments) -> None:
        heapq.heappush(self._entries, (day, next(self._numbers), partial(action, *arguments)))

    def run_until(self, today: date) -> None:
        while self._entries and self._entries[0][0] <= today:
            _, _, action = heapq.heappop(self._entries)
            action()
