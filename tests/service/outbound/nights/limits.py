"""How many changes may go ahead without approval, and how many must, by docs/reference/approvals.md and accounts.md."""

from collections import Counter, defaultdict
from datetime import date, timedelta
from typing import NamedTuple

ANNOUNCED, UNANNOUNCED = "suspensions of announced leavers", "suspensions"
LOADS = "lms-completions"
"""All of the histories' training is older than a month."""

CEILING = 3
"""A fifth of the open accounts, however many of the five people have joined the volunteers."""
ORDINARY = 1
"""What no week can take away of a limit of 1 or 2."""
NOTICE = timedelta(days=5)
WEEK, FOUR_WEEKS, MONTH = timedelta(days=7), timedelta(days=28), timedelta(days=31)


class Notice(NamedTuple):
    last_day: date | None
    received_on: date


class Limits:
    def __init__(self, policy):
        self._policy = policy
        self._made = defaultdict(Counter)
        """How many changes of each kind went ahead, by day."""
        self._nights = []
        """The nights since the last whole one. What was admitted before an outage is made later."""
        self._made_tonight = Counter()
        self._notices: dict[str, Notice] = {}
        self._leavers = set()
        self._days_with_leavers = set()

    @property
    def is_after_outage(self):
        return len(self._nights) > 1

    def begin_night(self, today, last_days):
        """``last_days`` are the leaving dates in tonight's file, by person."""
        self._nights.append(today)
        for person, last_day in last_days.items():
            if person not in self._notices or self._notices[person].last_day != last_day:
                self._notices[person] = Notice(last_day, today)

    def classify_leaver(self, person):
        notice = self._notices.get(person)
        if not (notice and notice.last_day):
            return UNANNOUNCED
        first_day_away = notice.last_day + timedelta(days=1)
        return ANNOUNCED if first_day_away >= notice.received_on + NOTICE else UNANNOUNCED

    def check_made(self, kind, people):
        allowed = sum(self._compute_most(kind, night) for night in self._nights)
        assert len(people) <= allowed, f"{kind} over the limit of {allowed} were made: {sorted(people)}"
        self._made_tonight[kind] += len(people)

    def check_held(self, kind, people):
        """Check the changes that were first held on a night on which nothing went ahead."""
        allowed = self._compute_least(kind, self._nights[-1])
        assert len(people) > allowed, f"{kind} within the limit of {allowed} were held: {sorted(people)}"

    def end_night(self, *, has_leavers):
        for kind, number in self._made_tonight.items():
            self._made[kind][self._nights[0]] += number
        today = self._nights[-1]
        leavers = {person for person, notice in self._notices.items() if notice.last_day and notice.last_day < today}
        # New leavers count even if an administrator has suspended or deleted their accounts.
        if has_leavers or leavers - self._leavers:
            self._days_with_leavers.add(today)
        self._leavers = leavers
        self._nights.clear()
        self._made_tonight.clear()

    def _compute_most(self, kind, today):
        """Batches that wait lower a limit further."""
        limit = self._policy.limit
        if kind == "esr-completions":
            return limit  # completions that went ahead lower nothing
        earlier = self._count_made(kind, today, MONTH if kind == LOADS else WEEK)
        if kind == ANNOUNCED:
            return max(limit, CEILING - earlier)
        allowed = max(ORDINARY, limit - earlier)
        if kind == UNANNOUNCED and earlier > ORDINARY:
            left = 2 * limit - self._count_made(kind, today, FOUR_WEEKS)
            allowed = min(allowed, max(left, 0))
        return allowed

    def _compute_least(self, kind, today):
        is_calm_week = all(day <= today - WEEK for day in self._days_with_leavers)
        if kind == ANNOUNCED:
            return CEILING if is_calm_week else self._policy.limit
        if kind == UNANNOUNCED:  # the total for four weeks can stop even a single leaver
            return self._policy.limit if is_calm_week else 0
        return ORDINARY

    def _count_made(self, kind, today, period):
        return sum(number for day, number in self._made[kind].items() if today - period < day < today)
