"""When steps are due, missed or late, across clock changes, outages, clock jumps and several replicas."""

from dataclasses import dataclass, field
from datetime import UTC, date, datetime, timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st

from shared.common.clock import LONDON
from shared.config import WEEKDAYS
from shared.platform.scheduler.schedule import (
    MAX_CATCH_UP_DAYS,
    Occurrence,
    PendingRun,
    RunChoice,
    Step,
    choose_run,
    compute_due_at,
    compute_retry_delay,
    is_late,
    plan_occurrences,
)

DAY = date(2026, 3, 3)
EVENING = Step("completion-file", "18:00")
EACH = Step("files-due", "10:00", "each")


def utc(text: str) -> datetime:
    return datetime.fromisoformat(text).replace(tzinfo=UTC)


# --- due times ---

SPRING = (date(2024, 3, 31), date(2025, 3, 30), date(2026, 3, 29), date(2027, 3, 28), date(2030, 3, 31))
AUTUMN = (date(2024, 10, 27), date(2025, 10, 26), date(2026, 10, 25), date(2027, 10, 31), date(2030, 10, 27))


@pytest.mark.parametrize("day", SPRING)
@pytest.mark.parametrize("at", ["01:00", "01:01", "01:30", "01:59"])
def test_a_time_that_does_not_exist_is_due_at_the_first_moment_after_it(day: date, at: str) -> None:
    assert compute_due_at(day, at) == utc(f"{day}T01:00")
    assert compute_due_at(day, at).astimezone(LONDON).strftime("%H:%M") == "02:00"


@pytest.mark.parametrize("day", AUTUMN)
@pytest.mark.parametrize("at", ["01:00", "01:30", "01:59"])
def test_a_time_that_comes_twice_is_due_the_first_time(day: date, at: str) -> None:
    first = compute_due_at(day, at)
    assert first == utc(f"{day}T00:{at[3:]}")
    assert (first + timedelta(hours=1)).astimezone(LONDON).strftime("%H:%M") == at


@pytest.mark.parametrize("day", SPRING)
def test_on_the_short_day_times_around_the_gap_are_what_the_clock_shows(day: date) -> None:
    shown = {at: compute_due_at(day, at) for at in ("00:00", "00:59", "02:00", "18:00")}
    assert shown == {
        "00:00": utc(f"{day}T00:00"),
        "00:59": utc(f"{day}T00:59"),
        "02:00": utc(f"{day}T01:00"),
        "18:00": utc(f"{day}T17:00"),
    }


@pytest.mark.parametrize("day", AUTUMN)
def test_on_the_long_day_times_around_the_repeated_hour_are_what_the_clock_shows(day: date) -> None:
    before = day - timedelta(days=1)
    shown = {at: compute_due_at(day, at) for at in ("00:00", "00:59", "02:00", "18:00")}
    assert shown == {
        "00:00": utc(f"{before}T23:00"),
        "00:59": utc(f"{before}T23:59"),
        "02:00": utc(f"{day}T02:00"),
        "18:00": utc(f"{day}T18:00"),
    }


times = st.times().map(lambda value: f"{value.hour:02}:{value.minute:02}")
days = st.dates(date(2020, 1, 1), date(2035, 12, 31)) | st.sampled_from((*SPRING, *AUTUMN))


@given(days, times)
def test_a_step_is_due_on_its_day_when_the_clock_shows_its_time_and_not_before(day: date, at: str) -> None:
    due_at = compute_due_at(day, at)
    shown = due_at.astimezone(LONDON)
    before = (due_at - timedelta(minutes=1)).astimezone(LONDON)
    assert shown.date() == day
    assert shown.strftime("%H:%M") >= at
    assert (before.date(), before.strftime("%H:%M")) < (day, at)


@given(days, times, st.integers(1, 400))
def test_a_later_day_is_due_later(day: date, at: str, more: int) -> None:
    assert compute_due_at(day, at) < compute_due_at(day + timedelta(days=more), at)


# --- what to plan -----------------------------------------------------------------------------------------------


def test_new_trust_starts_with_the_steps_still_due_today() -> None:
    assert plan_occurrences(EVENING, None, utc("2026-03-03T06:00")) == [Occurrence(DAY, utc("2026-03-03T18:00"))]


def test_step_already_past_on_the_first_day_is_due_now_and_not_late() -> None:
    now = utc("2026-03-03T20:00")
    today, tomorrow = plan_occurrences(EVENING, None, now)
    assert (today, tomorrow.due_at) == (Occurrence(DAY, now), utc("2026-03-04T18:00"))
    assert not is_late(EVENING, today.due_at, now)


def test_after_an_outage_every_missed_day_is_planned_and_the_next_one() -> None:
    planned = plan_occurrences(EVENING, DAY, utc("2026-03-06T19:00"))
    assert [occurrence.day.day for occurrence in planned] == [4, 5, 6, 7]
    assert planned[0].due_at == utc("2026-03-04T18:00")


def test_nothing_is_planned_while_the_next_day_is_still_ahead() -> None:
    assert plan_occurrences(EVENING, DAY, utc("2026-03-03T17:59")) == []
    assert plan_occurrences(EVENING, date(2030, 1, 1), utc("2026-03-03T17:59")) == []


def test_a_step_without_days_is_never_planned() -> None:
    assert plan_occurrences(Step("files-due", "10:00", "each", ()), None, utc("2026-03-03T17:59")) == []


def test_a_step_of_working_days_has_no_other_days() -> None:
    step = Step("files-due", "10:00", "each", ("mon", "tue", "wed", "thu", "fri"))
    assert [
        str(occurrence.day) for occurrence in plan_occurrences(step, date(2026, 3, 5), utc("2026-03-09T12:00"))
    ] == [
        "2026-03-06",
        "2026-03-09",
        "2026-03-10",
    ]


# --- what to run ------------------------------------------------------------------------------------------------

NOW = utc("2026-03-09T12:00")


def waiting(*ages: int, ready: bool = True) -> list[PendingRun]:
    return [PendingRun(DAY - timedelta(days=age), NOW if ready else NOW + timedelta(minutes=1)) for age in ages]


def test_the_latest_missed_day_covers_those_before() -> None:
    assert choose_run(EVENING, waiting(0, 2, 1), NOW) == RunChoice(
        DAY, (DAY - timedelta(days=2), DAY - timedelta(days=1))
    )


def test_each_missed_day_is_run_oldest_first() -> None:
    assert choose_run(EACH, waiting(0, 2, 1), NOW) == RunChoice(DAY - timedelta(days=2))


def test_missed_days_beyond_the_catch_up_limit_are_covered() -> None:
    choice = choose_run(EACH, waiting(*range(MAX_CATCH_UP_DAYS + 2)), NOW)
    assert choice is not None
    assert (DAY - choice.day).days == MAX_CATCH_UP_DAYS - 1
    assert [(DAY - day).days for day in choice.covered] == [MAX_CATCH_UP_DAYS + 1, MAX_CATCH_UP_DAYS]


@pytest.mark.parametrize("step", [EVENING, EACH])
def test_step_is_not_run_before_its_retry_time(step: Step) -> None:
    assert choose_run(step, waiting(0, 1, ready=False), NOW) is None


def test_a_day_that_fails_does_not_hold_up_the_days_after_it() -> None:
    failing = waiting(1, ready=False)
    assert choose_run(EACH, [*failing, *waiting(0)], NOW) == RunChoice(DAY)
    assert choose_run(EVENING, [*failing, *waiting(0)], NOW) == RunChoice(DAY, (failing[0].day,))


def test_retry_delay_doubles_up_to_an_hour() -> None:
    pauses = [compute_retry_delay(attempts).total_seconds() / 60 for attempts in range(10)]
    assert pauses == [0, 1, 2, 4, 8, 16, 32, 60, 60, 60]
    assert compute_retry_delay(10_000) == timedelta(hours=1)


def test_a_step_is_late_when_it_has_not_ended_half_an_hour_after_it_was_due() -> None:
    due = utc("2026-03-03T18:00")
    assert not is_late(EVENING, due, utc("2026-03-03T18:30"))
    assert is_late(EVENING, due, utc("2026-03-03T18:31"))


# --- properties for any clock ---


@dataclass
class FakeScheduler:
    """A service's stored schedule, and replicas that use it as the runner does."""

    step: Step
    rows: dict[date, tuple[datetime, datetime, str]] = field(default_factory=dict)
    """By day: the due time, the earliest next attempt and the state."""
    attempts: dict[date, int] = field(default_factory=dict)
    runs: list[date] = field(default_factory=list)
    covered: dict[date, date] = field(default_factory=dict)

    def start(self, now: datetime) -> None:
        """Simulate a replica starting."""
        if "due" not in {state for _, _, state in self.rows.values()}:
            self.plan(now)

    def plan(self, now: datetime) -> None:
        for occurrence in plan_occurrences(self.step, max(self.rows, default=None), now):
            self.rows.setdefault(occurrence.day, (occurrence.due_at, occurrence.due_at, "due"))

    def run_once(self, now: datetime, *, fails: bool, dies: bool) -> bool:
        """Simulate one replica holding the step's lease: it plans, chooses, then succeeds, fails or dies."""
        if not self._due(now):
            return False
        self.plan(now)
        choice = choose_run(self.step, self._due(now), now)
        if choice is None:
            return False
        for day in choice.covered:
            self.rows[day] = (*self.rows[day][:2], "settled")
            self.covered[day] = choice.day
        self.attempts[choice.day] = self.attempts.get(choice.day, 0) + 1
        due, _, _ = self.rows[choice.day]
        if fails or dies:
            delay = compute_retry_delay(self.attempts[choice.day] - dies)
            self.rows[choice.day] = (due, now + delay, "due")
            return not dies or delay > timedelta()
        self.rows[choice.day] = (due, now, "settled")
        self.runs.append(choice.day)
        return True

    def _due(self, now: datetime) -> list[PendingRun]:
        return [
            PendingRun(day, after) for day, (due, after, state) in self.rows.items() if state == "due" and due <= now
        ]


clocks = st.lists(
    st.tuples(
        st.integers(-5 * 1440, 5 * 1440) | st.integers(0, 90) | st.just(40 * 1440),  # minutes the clock moves
        st.sampled_from(["works", "works", "fails", "dies", "starts"]),
    ),
    max_size=40,
)
steps = st.builds(Step, st.just("step"), times, st.sampled_from(["each", "latest"]))
starts = st.sampled_from((*SPRING, *AUTUMN, DAY)).map(lambda day: datetime.combine(day, datetime.min.time(), UTC))


@given(steps, starts, clocks)
def test_each_day_is_run_or_covered_once_despite_clock_jumps_and_crashes(
    step: Step, now: datetime, clock: list[tuple[int, str]]
) -> None:
    scheduler, latest = FakeScheduler(step), now
    scheduler.start(now)
    first = min(scheduler.rows)
    for minutes, event in clock:
        now += timedelta(minutes=minutes)
        latest = max(latest, now)
        if event == "starts":
            scheduler.start(now)
        else:
            scheduler.run_once(now, fails=event == "fails", dies=event == "dies")
    latest += timedelta(hours=2)  # longer than any retry delay
    while scheduler.run_once(latest, fails=False, dies=False):
        pass

    settled = sorted([*scheduler.runs, *scheduler.covered])
    last = max(day for day in scheduler.rows if compute_due_at(day, step.at) <= latest) if settled else first
    expected = [first + timedelta(days=n) for n in range((last - first).days + 1)] if settled else []
    assert settled == expected
    assert all(
        scheduler.covered[day] in scheduler.runs
        for day in scheduler.covered
        if scheduler.covered[day] not in scheduler.covered
    )
    assert compute_due_at(settled[-1] + timedelta(days=1) if settled else first, step.at) > latest
    assert min(day for day, row in scheduler.rows.items() if row[2] == "due") > (settled[-1] if settled else date.min)


@given(steps, starts, st.lists(st.integers(0, 1000), min_size=5, max_size=60))
def test_days_run_in_order_with_a_normal_clock_and_no_failures(step: Step, now: datetime, clock: list[int]) -> None:
    scheduler = FakeScheduler(step)
    scheduler.start(now)
    for minutes in clock:
        now += timedelta(minutes=minutes)
        while scheduler.run_once(now, fails=False, dies=False):
            pass
    assert scheduler.runs == sorted(scheduler.runs)
    if step.missed == "each":
        assert not scheduler.covered


@given(st.sets(st.sampled_from(WEEKDAYS), min_size=1), times, days, st.integers(0, 30))
def test_a_plan_names_exactly_the_days_of_the_step(some: set[str], at: str, newest: date, outage: int) -> None:
    step = Step("step", at, "each", tuple(some))  # type: ignore[arg-type]
    now = compute_due_at(newest, at) + timedelta(days=outage, hours=2)
    planned = plan_occurrences(step, newest, now)
    between = [newest + timedelta(days=n) for n in range(1, (planned[-1].day - newest).days + 1)]
    assert [occurrence.day for occurrence in planned] == [day for day in between if WEEKDAYS[day.weekday()] in some]
    assert [occurrence.due_at <= now for occurrence in planned] == [True] * (len(planned) - 1) + [False]
