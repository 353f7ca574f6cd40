"""Takes pairs of twins through the same few nights, at a trust whose Totara keeps its own HR Import."""

from collections.abc import Iterable
from datetime import date, datetime, time, timedelta
from random import Random

from shared.common.clock import LONDON
from tests.acceptance.established import add_old_account, establish
from tests.acceptance.trust import STORY_DAYS, Trust
from tests.acceptance.twins.careers import BEFORE, DAYS, draw_career, draw_days
from tests.acceptance.twins.checks import Morning, Pair, check_morning, check_settled
from tests.acceptance.twins.learner import OFFICE_POST, WARD_POST, Learner

VARIANTS = 4
"""With or without the user feed and withdrawals. So many seeds in a row have one calendar, and can share nights."""
SETTLING_NIGHTS = 2
LAST_GAP = timedelta(days=300)
"""By then, some of the story's own classes have expired."""


class Story:
    def __init__(self, trust: Trust, seed: int, size: int) -> None:
        """A smaller story has the same nights, and the first pairs of a larger one."""
        self._trust = trust
        self._has_user_feed = seed % 2 == 1
        self._withdraws = seed % VARIANTS >= 2
        self._random = Random(seed)
        self._start = trust.first_day + timedelta(days=STORY_DAYS)  # today, on a real site
        self._days = draw_days(Random(seed // VARIANTS), self._start)
        self._pairs = [self._draw_pair(Random(f"{seed} {index}")) for index in range(size)]
        self._learners = [learner for pair in self._pairs for learner in pair.learners]
        self._earlier_accounts: set[int] = set()
        self._faults: dict[int, str] = {}

    def run(self) -> list[str]:
        """Return the first fault of each pair, with its history."""
        self._set_up()
        self._run_night(BEFORE)
        for index, day in enumerate(self._days):
            self._begin_day(day)
            for learner in self._learners:
                learner.act(index)
            self._run_night(index)
        for _ in range(SETTLING_NIGHTS):
            self._begin_day(self._trust.clock.today())
            morning = self._run_night(DAYS)
        self._check_settled(morning)
        self._begin_day(self._trust.clock.today() + LAST_GAP)
        self._check_settled(self._run_night(DAYS))
        return [self._describe(index, fault) for index, fault in self._faults.items()]

    def _draw_pair(self, random: Random) -> Pair:
        career = draw_career(random)
        return Pair(*(Learner(self._trust, self._days, career, brings_training) for brings_training in (True, False)))

    def _set_up(self) -> None:
        trust = self._trust
        self._begin_day(self._start)
        establish(trust, is_imported=self._has_user_feed)
        self._earlier_accounts = {account.id for account in trust.lms.accounts()}
        if not self._withdraws:
            trust.settings["on_removal"] = "report"
        trust.settings["accounts"]["max_suspensions_percent"] = 100
        for learner in self._learners:
            learner.act(BEFORE)
            if learner.person:
                add_old_account(trust, learner.person, is_imported=self._has_user_feed)
        assert trust.run_own_feeds(users=self._has_user_feed) == []
        trust.lms.assign_group("FIRE", "post-holders", f"{WARD_POST},{OFFICE_POST}")
        trust.lms.assign_group("RESUS", "post-holders", WARD_POST)
        trust.lms.run_cron()

    def _begin_day(self, day: date) -> None:
        trust = self._trust
        has_skipped_days = day > trust.clock.today()
        trust.clock.set(datetime.combine(day, time(18), LONDON))
        if has_skipped_days:
            trust.lms.follow_clock(day)
            trust.lms.run_cron()
        # A real site keeps its time of day, at which a class at noon may not be over.
        trust.lms.follow_clock(day + timedelta(days=1))

    def _run_night(self, index: int) -> Morning:
        trust = self._trust
        is_import_first = self._random.random() < 0.5
        tomorrow = trust.clock.today() + timedelta(days=1)
        if is_import_first:
            trust.run_own_feeds(users=self._has_user_feed, day=tomorrow)
            trust.lms.run_cron()
        trust.run_nights()
        if not is_import_first:
            trust.run_own_feeds(users=self._has_user_feed)
        trust.lms.run_whole_cron()
        morning = Morning(trust, index, was_import_first=is_import_first, withdraws=self._withdraws)
        self._find_accounts(morning)
        for number, pair in enumerate(self._pairs):
            if pair.bringer.person:
                pair.observe(morning)
                self._note(number, morning, check_morning(pair, morning))
        return morning

    def _find_accounts(self, morning: Morning) -> None:
        users = {account.idnumber: account.id for account in morning.accounts.values()}
        for learner in self._learners:
            if learner.person and not learner.user:
                number = self._trust.esr.details(learner.person).get("employee_number")
                learner.user = users.get(number or self._trust.account(learner.person))
                assert learner.user, f"no account on {morning.today} for {learner}"
        known = self._earlier_accounts | {learner.user for learner in self._learners}
        others = [account for account in morning.accounts.values() if account.id not in known]
        assert all(account.suspended for account in others), f"second accounts on {morning.today}: {others}"

    def _check_settled(self, morning: Morning) -> None:
        compliance = self._trust.compliance()
        for number, pair in enumerate(self._pairs):
            self._note(number, morning, check_settled(pair, morning, compliance))

    def _note(self, number: int, morning: Morning, faults: Iterable[str]) -> None:
        for fault in faults:
            self._faults.setdefault(number, f"{fault} on {morning.today}")

    def _describe(self, number: int, fault: str) -> str:
        pair = self._pairs[number]
        return "\n  ".join([f"Pair {number}: {fault}", repr(pair.bringer), *pair.diary])
