"""XmR limits and signals, what a chart says about them, and where new limits start."""

from datetime import date

import pytest
from hypothesis import given
from hypothesis import strategies as st

from services.competency.reporting.board.months import StoredMonth, summarise_months
from services.competency.reporting.board.series import Month, MonthFigure, build_series
from services.competency.reporting.board.xmr import analyse_process
from services.competency.reporting.statistics.figures import Counts, Figures, Group, ReportRules
from services.competency.reporting.statistics.scope import ComplianceScope
from services.competency.training.translation.catalogue import Definition
from services.console.web.pages.compliance.plot import build_plot
from shared.config.compliance import ComplianceSettings

LETTERS = {"outside_limits": "o", "trend": "t", "two_of_three": "n", "shift": "s"}
STEADY = [86, 88, 87, 86, 88, 87, 86, 88, 87, 86, 88, 87, 87]


@pytest.mark.parametrize(
    ("values", "mean", "lower", "upper", "signals"),
    [
        ("70 70 69 69 71 71 71 70 71 72 72 71", 70.583333, 68.890606, 72.276061, "..nn.....NN."),
        ("79.3 80.5 81.4 82.3 83.2 84.5 85.1 86.2 85.2 84.2 83.3 82.3 81.5", 83, 80.428667, 85.571333, "oTTTTTTONSS.."),
        ("71 71 72 72 74 75 76 76 76 76 78 78", 74.583333, 72.890606, 76.276061, "oooo.SNNNNOO"),
        ("71.9 70.6 69.2 67.8 66.4 67.8 69.3 70.8 72.1 73.4 75.1 76.4", 70.9, 67.151818, 74.648182, ".ssnoTTTTTOO"),
        ("87 86 84 83 82 81 80 79 78 79 80 81", 81.666667, 78.764848, 84.568485, "OOttttttonss"),
    ],
)
def test_limits_and_signals_equal_those_of_nhsrplotthedots(values, mean, lower, upper, signals):
    """The expected values come from version 0.2.2 of the NHS-R community's package. A capital is a high point."""
    process = analyse_process([float(value) for value in values.split()])
    letters = [(LETTERS[s.rule].upper() if s.is_up else LETTERS[s.rule]) if s else "." for s in process.signals]
    assert (process[:3], "".join(letters)) == (pytest.approx((mean, lower, upper), abs=1e-6), signals)


@pytest.mark.parametrize("step", [1, 0.1])
@pytest.mark.parametrize("steps", ["0000111110000011", "00011000011000"])
def test_a_step_in_the_last_digit_is_no_signal(steps, step):
    process = analyse_process([round(92 + step * int(digit), 1) for digit in steps])
    assert process.lower < 92 < 92 + step < process.upper
    assert not any(process.signals)


def chart(values, target=85, changes=(), key=""):
    """Chart a figure for each month from January 2024. None leaves a month out."""
    months = [
        Month(
            date(2024 + index // 12, index % 12 + 1, 28),
            "stored",
            {} if value is None else {key: MonthFigure(value)},
            ["", "fire_safety", "fire_safety:2"] * (index in changes),
        )
        for index, value in enumerate(values)
    ]
    return build_series(months, key, "A subject", target)


@pytest.mark.parametrize(
    ("values", "target", "variation", "assurance", "words"),
    [
        ([], 85, "unknown", "unknown", "No month has been stored"),
        ([90], 85, "unknown", "unknown", "only one month, so there are no limits"),
        ([100, 100, 100], 100, "common_cause", "met", "the same every month. The target is consistently met"),
        (STEADY, 80, "common_cause", "met", "usual variation. The target is consistently met."),
        (STEADY, 85, "common_cause", "by_chance", "met or missed by chance."),
        (STEADY, 95, "common_cause", "missed", "consistently missed."),
        ([*STEADY, 70], 80, "concern", "met", "below the lower limit. The target was consistently met before, but not"),
        ([*STEADY, 99], 95, "improvement", "missed", "was consistently missed before, but not in the latest month."),
    ],
)
def test_the_statement_covers_variation_and_assurance(values, target, variation, assurance, words):
    series = chart(values, target)
    assert (series.variation, series.assurance) == (variation, assurance)
    assert words in series.statement
    assert series.statement.startswith("Provisional") == (1 < len(values) < 13)


@pytest.mark.parametrize(("key", "is_new"), [("", True), ("fire_safety:2", True), ("resuscitation", False)])
def test_new_limits_start_for_the_subject_whose_requirements_changed(key, is_new):
    series = chart([*STEADY, None, 60, 62], changes=[13], key=key)
    assert [point.starts_limits for point in series.points] == [False] * 13 + [is_new, False]
    assert (series.points[-1].mean == 61, series.is_provisional, series.variation == "concern") == (
        is_new, is_new, not is_new,
    )  # fmt: skip


RULES = [{"subject": "fire_safety"}, {"subject": "resuscitation", "level": "2", "staff_groups": ["Nursing", "Medical"]}]


FIRE, RESUS, RESUS_2 = "fire_safety", "resuscitation", "resuscitation:2"
EDITED = [RULES[0], RULES[1] | {"positions": ["Porter"]}]


def team(people, *keys, ward="A", is_absent=False):
    counts = Counts(left_out_absent=people) if is_absent else Counts(people, people=people)
    subjects = {key.partition(":")[0]: counts for key in keys}
    return Group(ward, (), "", counts, subjects, {key: counts for key in keys if ":" in key})


def stored(*groups, has_levels=True, **settings):
    groups = list(groups or (team(900, FIRE), team(100, FIRE, RESUS_2)))
    titles = {key: key for group in groups for key in (*group.subjects, *group.levels)}
    figures = Figures(ReportRules(False, 0, 85, "first", False), groups, [], titles, has_levels)
    return StoredMonth(date(2026, 3, 31), figures, ComplianceSettings.model_validate({"rules": RULES} | settings))


def find_changed(before, after, definitions=None, **filters):
    _, (month, _) = summarise_months([before, after], ComplianceScope(after.day, **filters), definitions or {})
    return {key for key in month.figures if month.has_changed(key)}


@pytest.mark.parametrize(
    ("after", "changed"),
    [
        (stored(target_percent=90, duration_minutes={FIRE: 5}), set()),
        (stored(rules=EDITED), set()),
        (stored(esr_requirements="added", exclude_absent=True), set()),
        (stored(team(1800, FIRE), team(200, FIRE, RESUS_2), rules=EDITED), set()),
        (stored(team(900, FIRE, ward="B"), team(100, FIRE, RESUS_2, ward="C"), rules=EDITED), set()),
        (stored(team(890, FIRE), team(110, FIRE, RESUS_2)), set()),
        (stored(team(890, FIRE), team(110, FIRE, RESUS_2), rules=EDITED), {RESUS, RESUS_2}),
        (stored(team(890, FIRE), team(110, FIRE, RESUS_2), esr_requirements="added"), {RESUS, RESUS_2}),
        (stored(team(500, FIRE), team(500, FIRE, RESUS_2)), {"", RESUS, RESUS_2}),
        (stored(team(900, FIRE), team(100, FIRE, "resuscitation:3")), {"", RESUS, "resuscitation:3"}),
        (stored(rules=[RULES[0], RULES[1] | {"topic": "Adult"}]), {"", RESUS, RESUS_2}),
        (stored(higher_levels=True), {"", RESUS, RESUS_2}),
        (stored(team(880, FIRE), team(20, FIRE, "lifting"), team(100, FIRE, RESUS_2)), {"lifting"}),
        (stored(team(1000, FIRE)), {""}),
        (stored(team(900, FIRE, is_absent=True), team(100, FIRE, RESUS_2), exclude_absent=True), {"", FIRE}),
    ],
)
def test_limits_restart_only_for_a_sizeable_share_of_a_chart(after, changed):
    assert find_changed(stored(), after) == changed


def test_a_rule_that_moves_to_another_ward_restarts_only_the_charts_that_it_touches():
    same = team(10, FIRE, RESUS_2, ward="C")
    before = stored(team(10, FIRE, RESUS_2), team(10, FIRE, ward="B"), same)
    after = stored(team(10, FIRE), team(10, FIRE, RESUS_2, ward="B"), same, rules=EDITED)
    assert find_changed(before, after) == {"", RESUS, RESUS_2}
    assert find_changed(before, after, organisation="C") == set()


def test_counting_levels_or_renaming_a_competence_is_no_change():
    assert find_changed(stored(team(900, FIRE), team(100, FIRE, RESUS), has_levels=False), stored()) == set()
    renamed = Definition(competence_id="9", competence_name="Hoists", date_from=date.min, earlier_names=("Lifting",))
    assert find_changed(stored(team(50, "Lifting")), stored(team(50, "Hoists")), {"9": renamed}) == set()


@given(
    st.lists(st.none() | st.floats(0, 100).map(lambda share: round(share, 1)), max_size=25),
    st.sets(st.integers(0, 24), max_size=3),
    st.floats(0, 100),
)
def test_everything_is_drawn_inside_the_chart(values, changes, target):
    series = chart(values, target, changes)
    plot = build_plot(series, target, 380, 170)
    assert len(plot.markers if plot else ()) == sum(value is not None for value in values)
    if plot:
        heights = [*(item.y for item in (*plot.markers, *plot.lines)), *(label.at for label in plot.scale)]
        widths = [*(item.x for item in plot.markers), *plot.changes, *(label.at for label in plot.months)]
        assert plot.top <= min(heights) <= max(heights) <= plot.bottom
        assert plot.left <= min(widths) <= max(widths) <= plot.right
