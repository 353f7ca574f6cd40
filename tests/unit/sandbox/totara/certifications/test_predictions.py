"""The bridge's predictions match the independently written sandbox Totara on generated histories."""

from dataclasses import dataclass, replace
from datetime import UTC, date, datetime, timedelta
from itertools import count
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from sandbox.totara.certifications.rules import METHODS, RenewalTerms, calculate_renewal
from sandbox.totara.certifications.upload_file import UploadSettings
from sandbox.totara.site import SandboxTotara
from services.competency.training.renewal.periods import midnight, to_utc
from services.competency.training.renewal.predict import (
    TotaraCertificationState,
    UploadAction,
    UploadRow,
    after_hourly_task,
    after_learner,
    after_upload,
)
from services.competency.training.renewal.totara_expiry import RenewalRules, calculate_dates

LONDON = ZoneInfo("Europe/London")
METHOD = st.sampled_from(["completion", "expiry", "fixed"])
PERIOD = st.builds("{} {}".format, st.integers(1, 30), st.sampled_from(["month", "week", "months"])) | st.builds(
    "{} year".format, st.integers(1, 4)
)
DAYS = st.dates(date(2018, 1, 1), date(2032, 1, 1))
MOMENTS = st.datetimes(datetime(2018, 1, 1), datetime(2032, 1, 1)).map(  # noqa: DTZ001
    lambda value: to_utc(value.replace(microsecond=0))
)


@dataclass(frozen=True)
class Uploaded:
    action: int
    day: date
    due: date | None


@dataclass(frozen=True)
class LearnerCompleted:
    at: datetime


@dataclass(frozen=True)
class CronRan:
    at: datetime


@dataclass(frozen=True)
class Extended:
    days: int


@dataclass(frozen=True)
class Suspended:
    now: bool


ACTIONS = (
    st.builds(Uploaded, st.sampled_from([0, 1, 1, 2]), DAYS, st.none() | DAYS)
    | st.builds(LearnerCompleted, MOMENTS)
    | st.builds(CronRan, MOMENTS)
    | st.builds(Extended, st.integers(1, 90))
    | st.builds(Suspended, st.booleans())
)
Action = Uploaded | LearnerCompleted | CronRan | Extended | Suspended


@given(METHOD, PERIOD, PERIOD, st.just("") | PERIOD, MOMENTS, st.none() | MOMENTS, st.none() | MOMENTS)
def test_both_calculate_the_same_dates(
    method: str,
    active: str,
    window: str,
    minimum: str,
    completed: datetime,
    expires: datetime | None,
    due: datetime | None,
) -> None:
    predicted = calculate_dates(RenewalRules.parse(method, active, window, minimum), completed, expires, due)
    seconds = [int(value.timestamp()) if value else 0 for value in (completed, expires, due)]
    actual = calculate_renewal(RenewalTerms(METHODS[method], active, minimum, window, LONDON), *seconds)
    assert actual == (int(predicted.expires.timestamp()), int(predicted.window_opens.timestamp()))


class SandboxSite:
    """One sandbox site; each example uses a new person and a new certification."""

    def __init__(self, folder: Path) -> None:
        self.now = int(datetime(2026, 11, 22, tzinfo=UTC).timestamp())
        self.site = SandboxTotara(folder / "totara.sqlite", clock=lambda: self.now)
        self.numbers = count(1)
        self.name = ""

    def begin(self, method: str, periods: tuple[str, str, str]) -> None:
        active, window, minimum = periods
        if self.name:
            self.site.unassign(self.name, self.name)
        self.name = f"life{next(self.numbers)}"
        self.site.add_user(username=self.name, idnumber=self.name)
        assert method in METHODS
        self.site.add_certification(self.name, method, active, window, minimum)  # type: ignore[arg-type]
        self.site.assign(self.name, self.name)

    def act(self, act: Action) -> None:
        match act:
            case Uploaded():
                self.now += 2
                row = f"{self.name},,{self.name},{act.day},{act.due or ''}"
                header = "username,certificationshortname,certificationidnumber,completiondate,duedate"
                self.site.upload_completions(f"{header}\n{row}\n".encode(), settings=UploadSettings(act.action))
                self.site.run_adhoc()
            case LearnerCompleted():
                self.site.learner_completes(self.name, self.name, int(act.at.timestamp()))
            case CronRan():
                self.site.cron(int(act.at.timestamp()))
            case Extended():
                (state,) = self.site.completions(self.name)
                if state["expires"]:
                    self.site.extend(self.name, self.name, state["expires"] + act.days * 86_400)
            case Suspended():
                self.site.edit_user(self.name, suspended=int(act.now))

    def snapshot(self) -> tuple[object, ...]:
        (row,) = self.site.completions(self.name)
        history = frozenset((past["completed"], past["expires"]) for past in self.site.history(self.name))
        names = ("completed", "expires", "opens", "baseline", "due")
        return (row["state"].replace(" ", "-"), *(row[name] for name in names), history)


def predict(state: TotaraCertificationState, renewal: RenewalRules, act: Action) -> TotaraCertificationState:
    match act:
        case Uploaded():
            row = UploadRow(UploadAction(act.action), midnight(act.day), midnight(act.due) if act.due else None)
            return after_upload(state, renewal, row).record
        case LearnerCompleted():
            return after_learner(state, renewal, act.at).record
        case CronRan():
            return after_hourly_task(state, act.at)[0]
        case Extended():
            if state.expires is None:
                return state
            later = state.expires + timedelta(days=act.days)
            return replace(state, expires=later, due=later)
        case Suspended():
            return replace(state, suspended=act.now)


def as_seconds(timestamp: datetime | None) -> int:
    return int(timestamp.timestamp()) if timestamp else 0


def predicted_snapshot(state: TotaraCertificationState) -> tuple[object, ...]:
    history = frozenset((as_seconds(completed), as_seconds(expires)) for completed, expires in state.history)
    timestamps = (state.completed, state.expires, state.window_opens, state.baseline, state.due)
    return (str(state.state), *map(as_seconds, timestamps), history)


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> SandboxSite:
    return SandboxSite(tmp_path_factory.mktemp("totara"))


@settings(max_examples=60, deadline=None)
@given(METHOD, st.tuples(PERIOD, PERIOD, st.just("") | PERIOD), st.lists(ACTIONS, min_size=1, max_size=8))
def test_prediction_matches_the_sandbox_after_any_actions(
    site: SandboxSite, method: str, periods: tuple[str, str, str], acts: list[Action]
) -> None:
    active, window, minimum = periods
    renewal = RenewalRules.parse(method, active, window, minimum)
    site.begin(method, periods)
    state = TotaraCertificationState()
    for act in acts:
        site.act(act)
        state = predict(state, renewal, act)
        assert site.snapshot() == predicted_snapshot(state), act
