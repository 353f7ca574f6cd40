"""National competence names are parsed by rule, and mappings round-trip through YAML."""

from datetime import date
from pathlib import Path
from textwrap import indent
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from shared.config import Mapping, TrustConfig, load_config
from shared.config.mappings import (
    SOURCES,
    Acceptance,
    AcceptanceRule,
    DateRules,
    MappingRow,
    MappingSet,
    Renewal,
    mappings_from_config,
    mappings_from_json,
    mappings_from_yaml,
    mappings_to_yaml,
)
from shared.errors import DecisionError
from shared.formats.cstf import CoreSkill, format_competence_name
from shared.formats.framework.meanings import load_built_in


@pytest.mark.parametrize(
    ("name", "skill"),
    [
        ("NHS Conflict Resolution (England) - 3 Years|", CoreSkill("conflict_resolution", "1", "", "3 years")),
        (
            "Equality, Diversity and Human Rights - 3 Years|",
            CoreSkill("equality_diversity_human_rights", "1", "", "3 years"),
        ),
        ("Fire Safety - 1 Year|", CoreSkill("fire_safety", "1", "", "1 year")),
        ("Health, Safety and Welfare - 3 Years|", CoreSkill("health_safety_welfare", "1", "", "3 years")),
        (
            "Infection Prevention and Control - Level 2 - 1 Year|",
            CoreSkill("infection_prevention_control", "2", "", "1 year"),
        ),
        (
            "Information Governance and Data Security - 1 Year|",
            CoreSkill("information_governance", "1", "", "1 year"),
        ),
        ("Moving and Handling - Level 1|", CoreSkill("moving_handling", "1")),
        (
            "Preventing Radicalisation - Basic Prevent Awareness - 3 Years|",
            CoreSkill("preventing_radicalisation", "basic", "", "3 years"),
        ),
        (
            "Preventing Radicalisation - Levels 3, 4 & 5 - 3 Years|",
            CoreSkill("preventing_radicalisation", "3-5", "", "3 years"),
        ),
        (
            "Resuscitation - Level 2 - Adult Basic Life Support - 1 Year|",
            CoreSkill("resuscitation", "2", "Adult Basic Life Support", "1 year"),
        ),
        ("Safeguarding Adults - Level 3 - 3 Years|", CoreSkill("safeguarding_adults", "3", "", "3 years")),
        (
            "Safeguarding Children (Version 2) - Level 1 - 3 Years|",
            CoreSkill("safeguarding_children", "1", "", "3 years"),
        ),
    ],
)
def test_national_name_gives_subject_level_and_period(name: str, skill: CoreSkill) -> None:
    assert load_built_in().read_name(f"NHS|CSTF|{name}") == skill


def test_all_eleven_subjects_have_a_name_of_their_own() -> None:
    assert len(set(load_built_in().titles.values())) == len(set(load_built_in().required)) == 11


@pytest.mark.parametrize("name", ["NHS|CSTF|Cooking - 1 Year|", "999|LOCAL|Fire Safety|", "Fire Safety", ""])
def test_name_outside_the_cstf_subjects_parses_to_none(name: str) -> None:
    assert load_built_in().read_name(name) is None


def test_versions_of_a_competence_differ_in_period_only() -> None:
    kinds = {
        kind.kind
        for n in ("2 Years", "1 Year", "")
        if (kind := load_built_in().read_name(f"NHS|CSTF|Fire Safety - {n}|"))
    }
    assert len(kinds) == 1


TEXTS = st.text(st.characters(exclude_categories=["Cs", "Cc", "Zl", "Zp"]), min_size=1, max_size=20)
PERIODS = st.sampled_from(["1 year", "18 months", "3 week", "9999 days"])
DAYS = st.none() | st.dates()
ACCEPTED: dict[str, Any] = {
    "sources": st.lists(st.sampled_from(SOURCES), unique=True).map(tuple),
    "max_age_months": st.none() | st.integers(0, 1200),
}


@st.composite
def rows(draw: st.DrawFn) -> MappingRow:
    days = sorted(draw(st.lists(st.dates(), min_size=2, max_size=2)))
    expiry = draw(st.sampled_from(["lms", "esr", "local", "never"]))
    fields = {
        "competence": draw(TEXTS),
        "competence_id": draw(st.just("") | TEXTS),
        "certification": draw(TEXTS),
        "direction": draw(st.sampled_from(["both", "to-lms", "to-esr"])),
        "from": draw(st.sampled_from([None, days[0]])),
        "until": draw(st.sampled_from([None, days[1]])),
        "accept": draw(st.none() | st.builds(Acceptance, **ACCEPTED)),
        "expiry": expiry,
        "period": draw(PERIODS) if expiry == "local" else "",
    }
    return MappingRow.model_validate(fields)


SETS = st.builds(
    MappingSet,
    mappings=st.lists(rows(), max_size=4).map(tuple),
    accept=st.lists(
        st.builds(AcceptanceRule, subject=st.sampled_from(sorted(load_built_in().required)), level=TEXTS, **ACCEPTED),
        max_size=3,
    ).map(tuple),
    for_esr=st.lists(TEXTS, max_size=3).map(tuple),
    dates=st.builds(
        DateRules,
        when_they_differ=st.sampled_from(["newest", "esr", "lms"]),
        same_within_days=st.integers(0, 31),
        months=st.sampled_from(["last-day-stays", "shorten", "overflow"]),
        day=st.sampled_from(["same-day", "day-before"]),
    ),
    renewals=st.lists(
        st.builds(
            Renewal,
            certification=TEXTS,
            method=st.sampled_from(["completion", "expiry", "fixed"]),
            active=PERIODS,
            window=PERIODS,
            minimum=st.just("") | PERIODS,
        ),
        max_size=2,
        unique_by=lambda renewal: renewal.certification,
    ).map(tuple),
    on_removal=st.sampled_from(["report", "withdraw"]),
)


@given(SETS)
def test_mappings_round_trip_through_yaml(said: MappingSet) -> None:
    assert mappings_from_yaml(mappings_to_yaml(said)) == said


def test_ids_and_dates_are_read_as_they_are_written_with_quotation_marks_or_without() -> None:
    written = "mappings: [{competence_id: 0031, certification: 12, from: 2026-04-01, until: '2027-03-31'}]"
    (row,) = mappings_from_yaml(written).mappings
    assert (row.competence_id, row.certification) == ("0031", "12")
    assert (row.starts, row.until) == (date(2026, 4, 1), date(2027, 3, 31))


@pytest.mark.parametrize(
    ("written", "day"),
    [("31/03/2026", date(2026, 3, 31)), ("02/03/2026", date(2026, 3, 2)), ("1.4.2026", date(2026, 4, 1))],
)
def test_dates_may_be_in_uk_format(written: str, day: date) -> None:
    (row,) = mappings_from_yaml(f"mappings: [{{competence: A, certification: X, from: {written}}}]").mappings
    assert row.starts == day


@pytest.mark.parametrize(
    ("written", "told"),
    [
        (
            "mappings:\n- competence: A\n  certification: FIRE\n\n  competence: B\n  certification: COOK\n",
            "line 5: mappings.0.competence: is set twice, on lines 2 and 5. Remove one, or start the second",
        ),
        ("mappings: []\nmappings: []\n", "line 2: mappings: is set twice, on lines 1 and 2. Remove one"),
        ("mappings:\n\t- competence: A\n", "line 2 is indented with a tab"),
        (
            "mappings:\n- competence: A\n  certificate: B\n",
            'line 3: mappings.0.certificate: Unknown setting "certificate"',
        ),
    ],
)
def test_yaml_mistake_is_reported_with_its_line(written: str, told: str) -> None:
    with pytest.raises(DecisionError) as refused:
        mappings_from_yaml(written)
    assert told in refused.value.sentence


@pytest.mark.parametrize(
    ("written", "place"),
    [
        ("mappings: [{certification: X}]", "mappings.0"),
        ("mappings: [{competence: A, certification: X, from: 03/31/2026}]", "mappings.0.from"),
        ("mappings: [{competence: A, certification: X, from: 2026-02-01, until: 2026-01-31}]", "mappings.0"),
        ("mappings: [{competence: A, certification: X, direction: up}]", "mappings.0.direction"),
        ("mappings: [{competence: A, certification: X, colour: red}]", "mappings.0.colour"),
        ("accept: [{level: '2'}]", "accept.0"),
        ("accept: [{sources: [elsewhere]}]", "accept.0.sources.0"),
        ("mappings: [{competence: A, certification: X, period: 1 year}]", "mappings.0"),
        ("mappings: [{competence: A, certification: X, expiry: local, period: soon}]", "mappings.0.period"),
        ('mappings: [{competence: A, certification: "X\\N"}]', "mappings.0.certification"),
        ("renewals: [{certification: X, method: completion, active: 0 years, window: 1 month}]", "renewals.0.active"),
        ("dates: {same_within_days: 99}", "dates.same_within_days"),
        ("mappings: [", "line 1"),
        ("- a list", "section with keys"),
        ("[]", "section with keys"),
    ],
)
def test_invalid_mapping_is_refused_with_its_path(written: str, place: str) -> None:
    with pytest.raises(DecisionError, match=place):
        mappings_from_yaml(written)


def test_empty_file_has_no_mappings() -> None:
    assert mappings_from_yaml("") == MappingSet()


def test_an_exported_draft_means_the_same_in_bridge_yaml(tmp_path: Path) -> None:
    rows = [
        {"competence_id": "031", "certification": "X", "from": "2026-01-01", "confirmed": True},
        {"competence_id": "031", "certification": "Y", "accept": {"sources": ["own"]}},
    ]
    draft = mappings_from_json({"mappings": rows, "accept": [{"max_age_months": 6}], "on_removal": "withdraw"})
    path = tmp_path / "bridge.yaml"
    path.write_text("trusts:\n- vpd: 999\n" + indent(mappings_to_yaml(draft), "  "), encoding="utf-8")
    assert mappings_from_config(load_config(path).trusts[0]) == draft


def test_mappings_of_bridge_yaml_go_both_ways_but_local_ones_not_to_esr() -> None:
    mapping_set = mappings_from_config(
        TrustConfig(
            vpd="999",
            mappings=[
                Mapping(competence="NHS|CSTF|Fire Safety - 1 Year|", certification="FIRE"),
                Mapping(competence="999|LOCAL|Cooking|", certification="COOK"),
                Mapping(competence_id="31", certification="X"),
            ],
        )
    )
    assert {row.direction for row in mapping_set.mappings} == {"both"}
    assert mapping_set.for_esr == ()


@pytest.mark.parametrize(
    ("name", "shown"),
    [
        ("NHS|CSTF|Fire Safety - 2 Years|", "Fire Safety (2 years)"),
        ("NHS|CSTF|Moving and Handling - Level 2 - 1 Year|", "Moving and Handling - Level 2 (1 year)"),
        ("999|LOCAL|Blood Transfusion - No Renewal|", "Blood Transfusion - No Renewal"),
        ("Fire Safety - 2 Years", "Fire Safety (2 years)"),
        ("2 Years", "2 Years"),
        ("", ""),
    ],
)
def test_competence_is_shown_without_its_prefix_and_with_its_period_in_brackets(name: str, shown: str) -> None:
    assert format_competence_name(name) == shown
