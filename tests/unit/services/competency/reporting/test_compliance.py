"""Compliance logic without a database: a person's training, the requirements, and the status on a date."""

from datetime import date, timedelta
from typing import Any

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st
from pydantic import ValidationError

from services.competency.reporting.requirements.requirements import EsrRequirement, Requirements
from services.competency.reporting.requirements.staff import to_staff
from services.competency.reporting.requirements.status import STATUS_FILTERS, STATUSES, status_on
from services.competency.reporting.requirements.targets import Target, meets_target
from services.competency.reporting.statistics.notes import ReportHeader
from services.competency.training.translation.catalogue import Catalogue, Definition
from services.competency.training.translation.domain import PersonState, decide
from services.competency.training.translation.holdings import NEVER_EXPIRES, Holding, compute_holdings
from services.people.domain import derive_person
from shared.config.compliance import ComplianceRule, ComplianceSettings
from shared.config.mappings import mappings_from_json
from shared.contracts.reporting.compliance import ComplianceReport
from shared.events import Job, Person
from shared.facts import Fact, Version
from shared.formats.cstf import CoreSkill
from shared.formats.framework.meanings import load_built_in

DAY = date(2026, 3, 3)
FIRE = "NHS|CSTF|Fire Safety - 2 Years|"
NAMES = {
    "1": FIRE,
    "2": "NHS|CSTF|Fire Safety - 1 Year|",
    "3": "NHS|CSTF|Safeguarding Adults - Level 2 - 3 Years|",
    "4": "991|LOCAL|Knots|",
    "5": "NHS|CSTF|Resuscitation - Level 2 - Adult Basic Life Support - 1 Year|",
}
DEFINITIONS = {
    key: Definition(competence_id=key, competence_name=name, date_from=date(2020, 1, 1)) for key, name in NAMES.items()
}
CATALOGUE = Catalogue(
    DEFINITIONS,
    mappings_from_json(
        {
            "mappings": [
                {"competence_id": "1", "certification": "FIRE"},
                {"competence_id": "4", "certification": "KNOTS", "until": "2025-12-31"},
                {"competence_id": "3", "certification": "SGA", "direction": "to-lms"},
            ]
        }
    ),
)

days = st.dates(date(2024, 1, 1), date(2027, 12, 31))


def fact(entity: str, key: str, owner: str = "7", **data: Any) -> Fact:
    return Fact("991", entity, key, "", owner, Version("F", 1, 2), data)


def element(key: str, competence: str, day: str, until: str = "", **data: Any) -> Fact:
    fields = {"competency_element_id": key, "competency_type": "PERSONAL", "competency_name": NAMES[competence]}
    fields |= {"competence_id": competence, "date_from": day, **({"date_to": until} if until else {})}
    return fact("competency_element", key, **fields, **data)


def completion(certification: str, day: str, until: str = "") -> Fact:
    fields = {"reference": "r", "user_idnumber": "991-7", "certification_idnumber": certification}
    fields |= {"completed_at": f"{day}T10:00:00"}
    return fact("completion", f"{certification}{day}", **fields, **({"expires_on": until} if until else {}))


def row(status: str, **fields: str) -> Fact:
    return fact(
        "certification", "7|FIRE", user_idnumber="991-7", certification_idnumber="FIRE", status=status, **fields
    )


def holdings(*facts: Fact, catalogue: Catalogue = CATALOGUE) -> list[Holding]:
    return compute_holdings(catalogue, decide(PersonState("employee"), facts, catalogue, {}))


# --- status -----------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("left", "status"),
    [(-1, "expired"), (0, "due_30"), (30, "due_30"), (31, "due_60"), (60, "due_60"), (61, "due_90"), (90, "due_90"),
     (91, "compliant")],
)  # fmt: skip
def test_each_status_begins_and_ends_on_its_day(left: int, status: str) -> None:
    assert status_on(DAY, DAY + timedelta(days=left)) == status


def test_no_expiry_is_always_compliant_and_no_record_is_never() -> None:
    assert status_on(date.max, NEVER_EXPIRES) == "compliant"
    assert status_on(DAY, None) == "never"


@given(days, days)
def test_as_days_pass_a_status_only_moves_towards_expired(expires: date, day: date) -> None:
    order = ["compliant", "due_90", "due_60", "due_30", "expired"]
    assert order.index(status_on(day, expires)) <= order.index(status_on(day + timedelta(days=1), expires))


def test_status_filters_are_made_of_the_individual_statuses() -> None:
    assert (
        sorted((*STATUS_FILTERS["valid"], *STATUS_FILTERS["lacking"]))
        == sorted(STATUSES)
        == sorted(STATUS_FILTERS["all"])
    )
    assert set(STATUS_FILTERS["due"]) < set(STATUS_FILTERS["valid"])


# --- training held ----------------------------------------------------------------------------------------------


def test_achievement_lasts_to_its_end_date_or_indefinitely() -> None:
    assert holdings(element("E1", "1", "2026-01-01", "2028-01-01"), element("E2", "4", "2026-01-01")) == [
        Holding("1", date(2026, 1, 1), date(2028, 1, 1)),
        Holding("4", date(2026, 1, 1), None),
    ]


def test_achievement_without_an_end_date_uses_the_renewal_period() -> None:
    fields = {"competence_id": "1", "competence_name": FIRE, "date_from": "2020-01-01"}
    fields |= {"renewal_period_frequency": "2", "renewal_period_units": "Year"}
    catalogue = Catalogue({"1": msgspec.convert(fields, Definition, strict=False)})
    (item,) = holdings(element("E1", "1", "2026-01-01"), catalogue=catalogue)
    assert item.expires_on == date(2028, 1, 1)


def test_requirements_and_unknown_competences_are_not_holdings() -> None:
    unknown = fact(
        "competency_element", "E9", competency_element_id="E9", competency_type="PERSONAL", competency_name="?",
        competence_id="999", date_from="2026-01-01",
    )  # fmt: skip
    requirement = fact(
        "competency_element", "R1", competency_element_id="R1", competency_type="REQUIREMENT", competency_name=FIRE,
        competence_id="1", date_from="2026-01-01",
    )  # fmt: skip
    assert holdings(unknown, requirement) == []


def test_completion_counts_if_mapped_to_esr_on_its_date() -> None:
    assert holdings(completion("FIRE", "2026-01-01", "2028-01-01")) == [
        Holding("1", date(2026, 1, 1), date(2028, 1, 1))
    ]
    assert holdings(completion("KNOTS", "2025-12-31")) == [Holding("4", date(2025, 12, 31), None)]
    assert (
        holdings(completion("KNOTS", "2026-01-01"), completion("SGA", "2026-01-01"), completion("X", "2026-01-01"))
        == []
    )


def test_report_row_counts_only_if_it_has_its_dates() -> None:
    dates = {"completed_at": "2026-01-01T10:00:00", "expires_on": "2028-01-01"}
    expected = [Holding("1", date(2026, 1, 1), date(2028, 1, 1))]
    for status in ("certified", "window-open", "expired", "history"):
        assert holdings(row(status, **dates)) == expected
    assert holdings(row("expired", completed_at="2026-01-01T10:00:00")) == holdings(row("assigned")) == []


def test_training_whose_renewal_period_cannot_be_read_does_not_count_for_ever() -> None:
    unreadable = Definition(
        competence_id="1", competence_name=FIRE, date_from=date(2020, 1, 1), renewal_period_frequency="3",
        renewal_period_units="Annum",
    )  # fmt: skip
    with_unreadable = Catalogue(DEFINITIONS | {"1": unreadable}, CATALOGUE.mapping_set)
    assert holdings(element("E", "1", "2015-05-01"), completion("FIRE", "2016-05-01"), catalogue=with_unreadable) == []
    assert len(holdings(element("E", "1", "2015-05-01", "2027-05-01"), catalogue=with_unreadable)) == 1


def test_withdrawn_completion_does_not_count_from_any_source() -> None:
    day, at = "2026-01-01", "2026-01-01T10:00:00"
    fields = {"reference": "r", "user_idnumber": "991-7", "certification_idnumber": "FIRE", "completed_at": at}
    withdrawn = fact("completion", f"FIRE{day}", **fields, withdrawn="yes")
    assert holdings(withdrawn, row("history", completed_at=at, expires_on="2028-01-01"), element("E", "1", day)) == []


def test_same_training_from_two_sources_merges_keeping_the_expiry() -> None:
    both = (element("E1", "1", "2026-01-01", "2027-12-31"), completion("FIRE", "2026-01-01"))
    assert holdings(*both) == [Holding("1", date(2026, 1, 1), date(2027, 12, 31))]


def test_record_outlasted_by_an_earlier_one_is_dropped() -> None:
    first, short, last = ("2025-01-01", "2027-01-01"), ("2025-06-01", "2026-06-01"), ("2026-01-01", "2028-01-01")
    assert holdings(element("E1", "1", *first), element("E2", "1", *short), element("E3", "1", *last)) == [
        Holding("1", date(2025, 1, 1), date(2027, 1, 1)),
        Holding("1", date(2026, 1, 1), date(2028, 1, 1)),
    ]


def test_record_is_dropped_only_after_one_that_lasts_longer() -> None:
    same = (element("E1", "1", "2025-01-01", "2027-01-01"), element("E2", "1", "2025-06-01", "2027-01-01"))
    assert [item.achieved_on for item in holdings(*same)] == [date(2025, 1, 1), date(2025, 6, 1)]
    unlimited = (element("E1", "4", "2025-01-01"), element("E2", "4", "2025-06-01", "2027-01-01"))
    kept = holdings(*unlimited, element("E3", "4", "2025-07-01"))
    assert kept == [Holding("4", date(2025, 1, 1), None), Holding("4", date(2025, 7, 1), None)]


Record = tuple[date, date | None]


def best_expiry(records: list[Record], day: date) -> date | None:
    """Return the latest expiry among records achieved by ``day``, computed naively."""
    begun = [NEVER_EXPIRES if until is None else until for start, until in records if start <= day]
    return max(begun, default=None)


@given(st.dictionaries(days, st.one_of(st.none(), days), max_size=6), days)
def test_dropped_records_never_affect_the_best_expiry(said: dict[date, date | None], day: date) -> None:
    facts = [
        element(f"E{n}", "4", start.isoformat(), until.isoformat() if until else "")
        for n, (start, until) in enumerate(said.items())
    ]
    kept = [(item.achieved_on, item.expires_on) for item in holdings(*facts)]
    assert best_expiry(kept, day) == best_expiry(list(said.items()), day)


SEVERAL = [
    element("E1", "1", "2025-01-01", "2027-01-01"),
    completion("FIRE", "2025-01-01", "2026-01-01"),
    element("E2", "1", "2025-02-01", "2029-01-01"),
    completion("KNOTS", "2025-03-01"),
]


@given(st.permutations(SEVERAL))
def test_the_order_of_facts_does_not_matter(facts: list[Fact]) -> None:
    assert holdings(*facts) == [
        Holding("1", date(2025, 1, 1), date(2027, 1, 1)),
        Holding("1", date(2025, 2, 1), date(2029, 1, 1)),
        Holding("4", date(2025, 3, 1), None),
    ]


# --- what is required -------------------------------------------------------------------------------------------


def rules(*rule_fields: dict[str, Any], **options: Any) -> ComplianceSettings:
    return ComplianceSettings.model_validate({"rules": rule_fields, **options})


def requirements(settings: ComplianceSettings, *by_esr: EsrRequirement, day: date = DAY) -> Requirements:
    return Requirements(settings, by_esr, DEFINITIONS, day)


def met_by(required: Requirements) -> list[str]:
    (requirement,) = required.for_traits(["everyone:"])
    return sorted(requirement.competence_ids)


def list_titles(required: Requirements) -> list[str]:
    return [requirement.title for requirement in required.for_traits(["everyone:"])]


def test_new_cstf_version_meets_a_requirement_for_the_old_one() -> None:
    required = requirements(rules({"competence_id": "1"}))
    assert met_by(required) == ["1", "2"]


def test_local_competence_is_met_only_by_itself() -> None:
    for rule in ({"competence_id": "4"}, {"competence": NAMES["4"]}):
        assert met_by(requirements(rules(rule))) == ["4"]


def test_requirement_by_name_resolves_to_its_cstf_subject() -> None:
    required = requirements(
        rules({"competence_id": "1"}, esr_requirements="added"),
        EsrRequirement(competency_name=NAMES["2"], position_id="P1"),
    )
    assert required.targets == [Target("fire_safety", "1")]
    assert [item.trait for item in required.needs] == ["everyone:", "position:p1"]


def test_esr_requirements_can_be_first_added_only_or_ignored() -> None:
    by_esr = EsrRequirement(competency_name=NAMES["4"], position_id="P1")
    results = {}
    for choice in ("first", "added", "only", "ignored"):
        required = requirements(rules({"subject": "fire_safety"}, esr_requirements=choice), by_esr)
        results[choice] = [(item.demand.target.subject, item.by_esr) for item in required.needs]
    assert results == {
        "first": [("fire_safety", False), (NAMES["4"], True)],
        "added": [("fire_safety", False), (NAMES["4"], False)],
        "only": [(NAMES["4"], False)],
        "ignored": [("fire_safety", False)],
    }


@pytest.mark.parametrize(
    ("said", "counts"),
    [({}, True), ({"date_from": DAY}, True), ({"date_from": DAY + timedelta(days=1)}, False), ({"date_to": DAY}, True),
     ({"date_to": DAY - timedelta(days=1)}, False), ({"essential_flag": "Y"}, True), ({"essential_flag": "n"}, False),
     ({"essential_flag": "No"}, False), ({"job_id": "J1"}, False)],
)  # fmt: skip
def test_esr_requirement_applies_within_its_dates_if_essential(said: dict[str, Any], counts: bool) -> None:
    required = requirements(rules(esr_requirements="only"), EsrRequirement(competency_name=FIRE, **said))
    assert [item.trait for item in required.needs] == (["everyone:"] if counts else [])


def test_a_competence_is_required_with_its_level_and_its_topic() -> None:
    required = requirements(rules({"competence_id": "5"}))
    assert required.targets == [Target("resuscitation", "2", "adult basic life support")]


def test_rule_without_an_audience_applies_to_every_employee() -> None:
    def traits_for(**fields: Any) -> list[str]:
        return [item.trait for item in requirements(rules({"subject": "fire_safety", **fields})).needs]

    assert traits_for() == ["everyone:"]
    assert traits_for(non_staff=["bank"]) == ["non_staff:bank"]
    assert traits_for(positions=["Matron"], staff_groups=["Nursing"]) == [
        "position:matron",
        "position_part:matron",
        "staff_group:nursing",
    ]


def test_esr_requirement_uses_its_most_specific_audience() -> None:
    identifiers = {"person_id": "7", "position_id": "P1", "organisation_id": "O1", "job_id": "J1"}
    results = []
    for missing in range(5):
        fields = dict(list(identifiers.items())[missing:])
        results.append(msgspec.convert({"competency_name": FIRE, **fields}, EsrRequirement).audience_trait)
    assert results == ["person:7", "position:p1", "organisation:o1", "", "everyone:"]


@pytest.mark.parametrize(
    ("held_level", "wanted", "exactly", "with_higher"),
    [("1", "", True, True), ("1", "1", True, True), ("2", "1", False, True), ("1", "2", False, False),
     ("3-5", "4", True, True), ("3-5", "3-5", True, True), ("3", "3-5", False, False), ("basic", "1", True, True),
     ("3-5", "basic", False, True), ("basic", "3-5", False, False), ("odd", "odd", True, True),
     ("odd", "1", False, False)],
)  # fmt: skip
def test_level_is_met_exactly_or_by_a_higher_one_if_enabled(
    held_level: str, wanted: str, exactly: bool, with_higher: bool
) -> None:
    skill, target = CoreSkill("resuscitation", held_level), Target("resuscitation", wanted)
    assert meets_target(skill, target, load_built_in(), higher_levels=False) is exactly
    assert meets_target(skill, target, load_built_in(), higher_levels=True) is with_higher


def test_other_topic_at_the_same_level_or_other_subject_fails() -> None:
    adult = Target("resuscitation", "2", "adult basic life support")
    assert meets_target(
        CoreSkill("resuscitation", "2", "Adult Basic Life Support"), adult, load_built_in(), higher_levels=False
    )
    assert not meets_target(
        CoreSkill("resuscitation", "2", "Newborn Basic Life Support"), adult, load_built_in(), higher_levels=True
    )
    assert meets_target(CoreSkill("resuscitation", "3"), adult, load_built_in(), higher_levels=True)
    assert not meets_target(CoreSkill("fire_safety", "3"), adult, load_built_in(), higher_levels=True)


@given(
    st.sampled_from(sorted(load_built_in().required)),
    st.sampled_from(["1", "2", "3", "4", "3-5", "basic"]),
    st.booleans(),
)
def test_a_competence_always_meets_its_own_subject_level_and_topic(subject: str, level: str, higher: bool) -> None:
    assert meets_target(
        CoreSkill(subject, level, "A Topic"), Target(subject, level, "a topic"), load_built_in(), higher_levels=higher
    )


def test_specific_targets_imply_general_and_optionally_lower_ones() -> None:
    rule_fields = [{"subject": "resuscitation"}, {"subject": "resuscitation", "level": "2"}, {"competence_id": "5"}]
    rule_fields += [{"subject": "resuscitation", "level": "3"}, {"subject": "fire_safety"}, {"competence_id": "4"}]
    others, adult = [NAMES["4"], "Fire safety"], "Resuscitation, level 2, adult basic life support"
    assert list_titles(requirements(rules(*rule_fields))) == [*others, adult, "Resuscitation, level 3"]
    assert list_titles(requirements(rules(*rule_fields, higher_levels=True))) == [*others, "Resuscitation, level 3"]


def test_of_two_targets_that_imply_each_other_one_stays() -> None:
    rule_fields = [{"subject": "preventing_radicalisation", "level": level} for level in ("basic", "1-2")]
    assert list_titles(requirements(rules(*rule_fields))) == ["Preventing radicalisation, level 1-2"]


levels = st.sampled_from(["1", "2", "3", "1-2", "3-5", "basic", "odd"])
topics = st.sampled_from(["", "adult"])


@given(levels, topics, st.one_of(st.just(""), levels), topics, levels, topics, st.booleans())
def test_meeting_a_target_meets_the_targets_it_implies(
    level: str, topic: str, one_level: str, one_topic: str, other_level: str, other_topic: str, higher: bool
) -> None:
    implied, other = Target("fire_safety", one_level, one_topic), Target("fire_safety", other_level, other_topic)
    implies = meets_target(
        CoreSkill("fire_safety", other_level, other_topic), implied, load_built_in(), higher_levels=higher
    )
    skill = CoreSkill("fire_safety", level, topic)
    if implies and meets_target(skill, other, load_built_in(), higher_levels=higher):
        assert meets_target(skill, implied, load_built_in(), higher_levels=higher)


def test_target_has_a_readable_title() -> None:
    assert (
        Target("equality_diversity_human_rights").describe(load_built_in().titles)
        == "Equality, diversity and human rights"
    )
    assert Target("resuscitation", "2", "adult basic life support").describe(load_built_in().titles) == (
        "Resuscitation, level 2, adult basic life support"
    )


# --- requirement audiences --------------------------------------------------------------------------------------


def test_an_employee_has_the_traits_of_every_job() -> None:
    staff = to_staff(
        Person(
            person_id="7", state="employee", staff_group="Nursing", assignment_category="Permanent",
            organisation_id="O1", position_id="P1", position_name="Nurse",
            jobs=(Job("A1", position_id="P1", organisation_id="O1"), Job("A2", position_id="P2", organisation_id="O2")),
        )
    )  # fmt: skip
    assert sorted(staff.traits) == [
        "assignment_category:permanent", "everyone:", "organisation:o1", "organisation:o2", "person:7",
        "position:nurse", "position:p1", "position:p2", "staff_group:nursing",
    ]  # fmt: skip


@pytest.mark.parametrize("state", ["unknown", "out_of_scope", "applicant", "leaver"])
def test_non_employees_have_no_traits(state: Any) -> None:
    assert to_staff(Person(person_id="7", state=state, staff_group="Nursing")).traits == ()


def test_non_staff_have_only_the_trait_of_their_kind() -> None:
    assert to_staff(Person(person_id="N-7", state="non_staff", kind="student")).traits == ("non_staff:student",)


def test_assignment_category_comes_from_the_main_assignment() -> None:
    fields = {"person_id": "7", "effective_start": "2020-01-01"}
    person_fields = {**fields, "system_person_type": "EMP", "last_name": "Mockford", "first_name": "Rowan"}
    job_fields = {
        **fields, "assignment_id": "8", "assignment_type": "E", "user_assignment_status": "Active Assignment",
        "system_assignment_status": "ACTIVE_ASSIGN", "assignment_category": "Fixed Term Temp",
    }  # fmt: skip
    facts = [
        Fact("991", "person", "7", "2020-01-01", "7", Version("F", 1, 2), person_fields),
        Fact("991", "assignment", "8", "2020-01-01", "7", Version("F", 1, 3), job_fields),
    ]
    assert "assignment_category:fixed term temp" in to_staff(derive_person("7", facts, DAY).person).traits


# --- bridge.yaml ------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "wrong",
    [{}, {"subject": "fire_safety", "competence_id": "1"}, {"level": "2"},
     {"competence_id": "1", "level": "2"}, {"subject": "fire_safety", "staff_groups": [""]},
     {"subject": "fire_safety", "non_staff": ["robot"]}, {"subject": "fire_safety", "grade": ["5"]}],
)  # fmt: skip
def test_invalid_rule_is_rejected(wrong: dict[str, Any]) -> None:
    with pytest.raises(ValidationError):
        ComplianceRule.model_validate(wrong)


def test_reports_copy_every_common_field():
    assert ReportHeader.__required_keys__ == set(ComplianceReport.model_fields)
