"""Subjects have their own targets, and a target is met by the counts."""

from datetime import date

import msgspec

from services.competency.reporting.board.months import StoredMonth, summarise_months
from services.competency.reporting.board.pack import build_pack
from services.competency.reporting.requirements.requirements import Requirements
from services.competency.reporting.statistics.figures import Counts, Figures, Group, extract_rules, list_subject_titles
from services.competency.reporting.statistics.scope import ComplianceScope
from services.console.web.pages.compliance.pack_layout import render_file
from shared.config.compliance import ComplianceSettings
from shared.sheets.pack_sheets import list_highlights, tabulate_subjects

DAY = date(2026, 3, 31)
RULES = [{"subject": "fire_safety"}, *({"subject": "resuscitation", "level": level} for level in "12")]


def make_pack(**options):
    """Return a pack of two stored months in which everything is at 84.96%."""
    settings = ComplianceSettings(rules=RULES, **options)
    requirements = Requirements(settings, [], {}, DAY)
    titles, counts = list_subject_titles(requirements), Counts(8496, never=1504, people=10_000)
    levels = {key: counts for key in titles if ":" in key}
    group = Group("W", ("W",), "Nursing", counts, dict.fromkeys(titles.keys() - levels.keys(), counts), levels)
    content = msgspec.json.encode(Figures(extract_rules(requirements), [group], [], titles, has_levels=True))
    figures, scope = msgspec.json.decode(content, type=Figures), ComplianceScope(DAY)
    stored = [StoredMonth(day, figures, settings) for day in (date(2026, 2, 28), DAY)]
    months = [month for month, _ in summarise_months(stored, scope, {})]
    return build_pack("A trust", figures, scope, "stored", DAY, months=months, starters=[], chart_notes=[])


def test_a_figure_that_rounds_up_to_the_target_does_not_meet_it():
    pack = make_pack()
    page = render_file(pack).decode()
    assert (pack.total.percent, pack.overall.assurance) == (85, "missed")
    assert ("Not met: 4 more needed" in page, "*</span>85.0" in page) == (True, True)
    assert "Wards and teams below the target: 1 of 1." in list_highlights(pack)
    assert "<dd>Met</dd>" in render_file(make_pack(target_percent=84.96)).decode()


def test_a_level_has_its_own_target_or_else_its_subjects():
    pack = make_pack(target_percent=80, targets={"resuscitation": 95, "resuscitation:1": 70, "fire_safety:3": 99})
    assert [row[-1] for row in tabulate_subjects(pack).rows] == [80, 70, 95, 80]
    assert [series.assurance for series in pack.subjects] == ["met", "missed", "met", "missed"]
    assert "Below the target: Resuscitation, level 2." in list_highlights(pack)
    assert "The target for 'fire_safety:3' is not used, because no requirement has that key." in pack.notes
