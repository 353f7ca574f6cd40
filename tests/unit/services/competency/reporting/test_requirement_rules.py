"""Who a rule reaches, what meets it, and the warnings about rules without effect."""

from datetime import date

import msgspec
import pytest

from services.competency.reporting.requirement_editing.checks import find_warnings, measure_rules
from services.competency.reporting.requirement_editing.choices import list_choices
from services.competency.reporting.requirement_editing.population import Population
from services.competency.reporting.requirement_editing.preview import compare_requirements
from services.competency.reporting.requirements.organisations import Organisation, OrganisationTree
from services.competency.reporting.requirements.requirements import EsrRequirement, Requirements
from services.competency.reporting.requirements.staff import Individual, combine_records, to_staff
from services.competency.reporting.statistics.expiries import ExpiryTable, list_columns
from services.competency.training.translation.catalogue import Definition
from services.competency.training.translation.holdings import Holding
from shared.config.compliance import ComplianceSettings
from shared.config.requirements import requirements_from_yaml
from shared.errors import DecisionError
from shared.events import Job, OtherPost, Person

DAY, SOON, LATER = date(2026, 3, 3), date(2026, 6, 1), date(2027, 1, 1)
NAMES = {
    "fire": "NHS|CSTF|Fire Safety - 2 Years|",
    "adult2": "NHS|CSTF|Resuscitation - Level 2 - Adult Basic Life Support - 1 Year|",
    "newborn2": "NHS|CSTF|Resuscitation - Level 2 - Newborn Basic Life Support - 1 Year|",
    "adult3": "NHS|CSTF|Resuscitation - Level 3 - Adult Immediate Life Support - 1 Year|",
    "newborn3": "NHS|CSTF|Resuscitation - Level 3 - Newborn Immediate Life Support - 1 Year|",
    "child3": "NHS|CSTF|Resuscitation - Level 3 - Paediatric Immediate Life Support - 1 Year|",
    "online": "991|LOCAL|Autism e-learning|",
    "webinar": "991|LOCAL|Autism webinar|",
    "day": "991|LOCAL|Autism day course|",
}
DEFINITIONS = {
    key: Definition(competence_id=key, competence_name=name, date_from=date(2020, 1, 1)) for key, name in NAMES.items()
}
TREE = OrganisationTree(
    [
        Organisation("T", "Trust"),
        Organisation("D", "Medicine", "T"),
        Organisation("W1", "Ward 1", "D"),
        Organisation("E", "Estates", "T"),
    ]
)
TIERS = {
    "key": "autism",
    "levels": [
        {"level": "Tier 1", "all_of": ["online", NAMES["webinar"]]},
        {"level": "Tier 2", "all_of": ["online", "day"], "includes": ["tier 1"]},
    ],
}


def individual(person_id, **fields):
    staff = to_staff(Person(person_id=person_id, **{"state": "employee"} | fields))
    return Individual(**msgspec.structs.asdict(staff), person_ids=(person_id,))


NURSE = individual(
    "1",
    organisation_id="W1",
    position_id="610001",
    position_name="4400001|Staff Nurse|001|",
    job_role="Staff Nurse",
    staff_group="Nursing",
)
PORTER = individual("2", organisation_id="E", staff_group="Estates")


def build(*rules, from_esr=(), **options):
    return Requirements(ComplianceSettings(rules=rules, **options), from_esr, DEFINITIONS, DAY, TREE)


def needs(requirements, person=NURSE):
    return [requirement.title for requirement in requirements.for_traits(person.traits)]


def warnings(requirements):
    population = Population([NURSE, PORTER], requirements.expander)
    found = find_warnings(requirements, population, measure_rules(requirements, population))
    return [(warning.code.value, warning.message) for warning in found]


@pytest.mark.parametrize(
    "audience",
    [
        {"positions": ["staff nurse"]},
        {"positions": ["4400001"]},
        {"positions": ["610001"]},
        {"positions": ["4400001|Staff Nurse|001|"]},
        {"job_roles": ["Staff Nurse"]},
        {"organisations": ["D"]},
        {"organisations": ["Medicine"]},
    ],
)
def test_rule_reaches_the_nurse_only(audience):
    requirements = build({"subject": "fire_safety", **audience})
    assert (needs(requirements), needs(requirements, PORTER), warnings(requirements)) == (["Fire safety"], [], [])


def test_esr_position_id_is_not_confused_with_a_position_number():
    required = EsrRequirement(competency_name=NAMES["fire"], position_id="4400001")
    assert needs(build(from_esr=[required], esr_requirements="only")) == []


@pytest.mark.parametrize(
    "audience",
    [
        {"staff_groups": ["Nursing"]},
        {"job_roles": ["Midwife"]},
        {"assignment_categories": ["Bank"]},
        {"organisations": ["D"]},
    ],
)
def test_second_assignment_counts(audience):
    porter = individual(
        "2",
        organisation_id="E",
        jobs=(Job("A1", organisation_id="E"), Job("A2", organisation_id="W1")),
        other_posts=(OtherPost("Nursing", "Midwife", "Bank"),),
    )
    assert needs(build({"subject": "fire_safety", **audience}), porter) == ["Fire safety"]


@pytest.mark.parametrize(("organisation", "people"), [("D", 1), ("E", 0)])
def test_rule_can_need_a_match_in_every_list(organisation, people):
    rule = {"subject": "fire_safety", "job_roles": ["Staff Nurse"], "organisations": [organisation], "match": "all"}
    requirements = build(rule, {"competence_id": "day"})
    assert [len(needs(requirements, person)) - 1 for person in (NURSE, PORTER)] == [people, 0]
    assert measure_rules(requirements, Population([NURSE, PORTER], requirements.expander))[0].people == people
    assert not requirements.are_rules_replaced(NURSE.traits)


def test_higher_level_for_other_patients_does_not_count():
    rule = {"subject": "resuscitation", "level": "2", "topic": "Adult Basic Life Support"}
    for written in (rule, {"competence_id": "adult2"}):
        (requirement,) = build(written, higher_levels=True).for_traits(NURSE.traits)
        assert requirement.competence_ids == {"adult2", "adult3"}


def test_level_that_newborn_training_can_meet_does_not_cover_the_adult_requirement():
    requirements = build({"competence_id": "adult2"}, {"subject": "resuscitation", "level": "3"}, higher_levels=True)
    assert needs(requirements) == ["Resuscitation, level 2, adult basic life support", "Resuscitation, level 3"]


@pytest.mark.parametrize(
    ("held", "tier_1", "tier_2"),
    [
        ({"online": LATER}, None, None),
        ({"webinar": LATER, "day": LATER}, None, None),
        ({"online": LATER, "webinar": SOON}, SOON, None),
        ({"online": SOON, "day": LATER}, SOON, SOON),
        ({"online": date.max, "webinar": SOON, "day": LATER}, LATER, LATER),
    ],
)
def test_training_in_parts_needs_all_and_tier_2_includes_tier_1(held, tier_1, tier_2):
    requirements = build(
        {"subject": "autism", "level": "tier 1"},
        {"subject": "autism", "level": "Tier 2", "staff_groups": ["Nursing"]},
        subjects=[TIERS],
    )
    (for_porter,), (for_nurse,) = requirements.for_traits(PORTER.traits), requirements.for_traits(NURSE.traits)
    assert (for_porter.title, for_nurse.title) == ("Autism, tier 1", "Autism, tier 2")
    assert (for_porter.valid_until(held), for_nurse.valid_until(held)) == (tier_1, tier_2)


def test_any_of_extends_a_cstf_subject_and_an_undefined_part_is_never_met():
    levels = [{"any_of": ["online", "webinar"]}, {"all_of": ["day", "gone"]}]
    requirements = build({"subject": "fire_safety"}, subjects=[{"key": "fire_safety", "levels": levels}])
    (requirement,) = requirements.for_traits(NURSE.traits)
    assert [requirement.valid_until({key: SOON}) for key in ("fire", "webinar", "day")] == [SOON, SOON, None]
    assert warnings(requirements) == [("QW09", "Fire safety names 'gone', which ESR has not sent.")]


def test_rules_without_effect_are_reported():
    requirements = build(
        {"subject": "fire_safety", "positions": ["Staf Nurse"]},
        {"competence_id": "online", "staff_groups": ["Estates", "Chaplains"]},
        {"subject": "resuscitation", "staff_groups": ["Estates"]},
        {"competence_id": "adult2"},
        {"subject": "moving_handling", "staff_groups": ["Estates"]},
        from_esr=[
            EsrRequirement(competency_name=NAMES["fire"], position_id="610001"),
            EsrRequirement(competency_name=NAMES["day"], job_id="77"),
            EsrRequirement(competency_name="991|LOCAL|Unheard of|", organisation_id="X"),
        ],
    )
    assert warnings(requirements) == [
        ("QW03", "ESR's requirements replace 1 rule for 1 person."),
        ("QW01", "Rule 1 (Fire safety) applies to nobody: no one matches 'Staf Nurse' in positions."),
        ("QW02", f"Rule 2 ({NAMES['online']}) names something that matches nobody: 'Chaplains' in staff groups."),
        (
            "QW04",
            "Rule 3 (Resuscitation) adds nothing, because everyone it applies to needs a more specific level or topic.",
        ),
        ("QW06", "Rule 3 (Resuscitation) is met by adult or newborn or paediatric training alike."),
        ("QW05", "Rule 5 (Moving and handling) cannot be met by any competence that ESR has sent."),
        ("QW07", f"ESR requires {NAMES['day']} of job ID 77, which cannot be linked to people."),
        ("QW08", "ESR requires 991|LOCAL|Unheard of| in 1 organisation that it has not sent."),
        ("QW08", "ESR requires 991|LOCAL|Unheard of|, but has not sent a competence that meets it."),
    ]


def test_every_pick_list_entry_reaches_as_many_people_as_it_says():
    requirements = build()
    choices = list_choices(requirements, Population([NURSE, PORTER], requirements.expander)).audiences
    assert [(item.label, item.depth, item.people) for item in choices["organisations"]] == [
        ("Trust", 0, 2), ("Estates", 1, 1), ("Medicine", 1, 1), ("Ward 1", 2, 1),
    ]  # fmt: skip
    assert [item.label for item in choices["positions"]] == ["Staff Nurse"]
    for field, items in choices.items():
        for item in items:
            ruled = build({"subject": "fire_safety", field: [item.value]})
            assert sum(bool(needs(ruled, person)) for person in (NURSE, PORTER)) == item.people


def test_preview_counts_who_gains_loses_and_changes_status():
    before = build({"competence_id": "adult2"}, {"competence_id": "day", "staff_groups": ["Estates"]})
    after = build({"competence_id": "adult2"}, {"subject": "fire_safety"}, higher_levels=True)
    holdings = {"1": [Holding("adult3", DAY, LATER), Holding("fire", DAY, None)]}
    expiries = ExpiryTable([NURSE, PORTER], list_columns(holdings, (), DAY))
    preview = compare_requirements(before, after, [NURSE, PORTER], expiries, DAY)
    assert (preview.people, preview.before.describe(), preview.after.describe()) == (2, "0 of 3", "2 of 4")
    assert [{name: value for name, value in change if value} for change in preview.changes] == [
        {"requirement": NAMES["day"], "removed": 1},
        {"requirement": "Fire safety", "added": 2, "added_lacking": 1},
        {"requirement": "Resuscitation, level 2, adult basic life support", "now_valid": 1},
    ]


def test_tree_survives_loops_and_missing_parents():
    links = {"A": "B", "B": "A", "C": "C", "D": "gone", "E": "A"}
    tree = OrganisationTree(Organisation(key, key, parent) for key, parent in links.items())
    assert (tree.roots, tree.ancestors("E"), tree.ancestors("B")) == (("A", "C", "D"), ("E", "A"), ("B", "A"))


def test_merged_records_have_the_current_details_and_only_current_organisations():
    former = individual("0", state="leaver", organisation_id="E")
    (merged,) = combine_records([former, individual("1", same_as="0", organisation_id="W1")])
    assert (merged.human, merged.person_id, merged.person_ids) == ("0", "1", ("1", "0"))
    assert merged.organisation_ids == ("W1",)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("rules: [{subject: fire_safety, topic: x}]", "'topic' needs 'level'"),
        ("subjects: [{key: a, levels: [{level: 1}]}]", "at least one competence"),
        ("subjects: [{key: a, levels: [{any_of: [1]}]}, {key: a, levels: [{any_of: [2]}]}]", "the same key"),
        ("target_percent: 90", "line 1: target_percent"),
    ],
)
def test_invalid_document_says_what_is_wrong(text, message):
    with pytest.raises(DecisionError, match=message):
        requirements_from_yaml(text)
