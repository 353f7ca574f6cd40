"""XmR limits and signals, what a chart says about them, and where new limits start."""

from datetime import date

import pytest
from hypothesis import given
from hypothesis import strategies as st

from services.competency.board.months import StoredMonth, summarise_months
from services.competency.board.series import Month, MonthFigure, build_series
from services.competency.board.xmr import analyse_process
from services.competency.compliance.reporting.figures import Counts, Figures, Group, ReportRules
from services.competency.compliance.reporting.scope import ComplianceScope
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
        ("81 81 81 81 81 81 81 81 82 81 81 81 81", 81.076923, 81.076923, 81.076923, "ooooooooOoooo"),
    ],
)
def test_limits_and_signals_equal_those_of_nhsrplotthedots(values, mean, lower, upper, signals):
    """The expected values come from version 0.2.2 of the NHS-R community's package. A capital is a high point."""
    process = analyse_process([float(value) for value in values.split()])
    letters = [(LETTERS[s.rule].upper() if s.is_up else LETTERS[s.rule]) if s else "." for s in process.signals]
    assert (process[:3], "".join(letters)) == (pytest.approx((mean, lower, upper), abs=1e-6), signals)


def chart(values, target=85, changes=(), key=""):
    """Chart a figure for each month from January 2024. None leaves a month out."""
    months = [
        Month(
            date(2024 + index // 12, index % 12 + 1, 28),
            "stored",
            {} if value is None else {key: MonthFigure(value)},
            ["fire_safety"] * (index in changes),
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


def stored(required=None, *, has_levels=True, **settings):
    counts = {key: Counts(number) for key, number in (required or {"fire_safety": 100}).items()}
    levels = {key: item for key, item in counts.items() if ":" in key}
    subjects = {key: item for key, item in counts.items() if key not in levels}
    group = Group("", (), "", Counts(sum(item.required for item in subjects.values())), subjects, levels)
    figures = Figures(ReportRules(False, 0, 85, "first", False), [group], [], {key: key for key in counts}, has_levels)
    return StoredMonth(date(2026, 3, 31), figures, ComplianceSettings.model_validate({"rules": RULES} | settings))


@pytest.mark.parametrize(
    ("before", "after", "changed"),
    [
        (stored(), stored(target_percent=90, duration_minutes={"fire_safety": 5}), set()),
        (stored(), stored(rules=[RULES[1] | {"staff_groups": ["medical", "Nursing"]}, RULES[0]]), set()),
        (stored(), stored(rules=[RULES[0], RULES[1] | {"level": "3"}]), {"resuscitation"}),
        (stored(), stored(rules=[RULES[0], RULES[1] | {"staff_groups": ["Nursing"]}]), {"resuscitation"}),
        (stored(), stored(exclude_absent=True), {""}),
        (stored(), stored({"fire_safety": 100, "lifting": 1}), set()),
        (stored(), stored({"fire_safety": 100, "lifting": 2}), {"lifting"}),
        (stored({"fire_safety": 100, "lifting": 2}), stored(), {"lifting"}),
        (stored(), stored({"fire_safety": 100, "fire_safety:2": 50}), {"fire_safety"}),
        (stored(has_levels=False), stored({"fire_safety": 100, "fire_safety:2": 50}), set()),
    ],
)
def test_only_a_change_to_what_is_measured_counts(before, after, changed):
    months = [month for month, _ in summarise_months([before, after], ComplianceScope(after.day), {})]
    assert [month.changed for month in months] == [set(), changed]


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
