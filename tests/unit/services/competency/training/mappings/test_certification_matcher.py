"""Proposing a certification for a competence, with a reason, and leaving uncertain matches to a person."""

from datetime import date
from typing import Final

import pytest
from hypothesis import given
from hypothesis import strategies as st

from bench.suggestions.scoring import SPLITS, score_split
from sandbox.catalogue import COMPETENCES
from services.competency.training.mappings.name_matching import CertificationMatcher, CertificationOption
from services.competency.training.mappings.proposal import build_proposal
from services.competency.training.translation.catalogue import Catalogue, Definition
from shared.config.mappings import mappings_from_json
from shared.events import ListedCertification

TODAY: Final = date(2026, 3, 3)
DEFINED: Final = [
    Definition(
        competence_id=item.competence_id, competence_name=item.name.format(vpd="999"), date_from=date(2020, 1, 1)
    )
    for item in COMPETENCES
]
FIRE, SGA1, BLS_ADULT, CONFLICT, PREVENT_HIGH, RESUS1, SGC1, GASES = (
    "3100001", "3100002", "3100003", "3100004", "3100013", "3100014", "3100018", "3190001"
)  # fmt: skip


def title(name: str) -> str:
    return name.split("|")[2]


def best_match(competence_id: str, *offers: CertificationOption) -> tuple[str, bool, str]:
    (definition,) = [item for item in DEFINED if item.competence_id == competence_id]
    match = CertificationMatcher(offers, DEFINED).best_match(definition)
    return match.certification, match.sure, match.reason


@pytest.mark.parametrize("named", [True, False])
def test_whole_catalogue_is_matched_by_name_or_by_idnumber_alone(named: bool) -> None:
    mapped_competences = [item for item in COMPETENCES if item.certification]
    offers = [
        CertificationOption(item.certification or "", *((title(item.name), f"{item.months} month") if named else ()))
        for item in mapped_competences
    ]
    matcher = CertificationMatcher(offers, DEFINED)
    matches = {item.competence_id: matcher.best_match(item) for item in DEFINED}
    assert {key: item.certification for key, item in matches.items() if item.sure} == {
        item.competence_id: item.certification for item in mapped_competences
    }


@pytest.mark.parametrize(
    ("competence_id", "offer", "reason"),
    [
        (FIRE, CertificationOption("X", "Fire training", "24 month"), "Same subject and period"),
        (SGA1, CertificationOption("X", "Safeguarding Adults L1", "3 year"), "Same subject, level and period"),
        (SGA1, CertificationOption("SGA1"), "Same subject and level"),
        (BLS_ADULT, CertificationOption("X", "BLS adult, level 2", "1 year"), "Same subject, level and period"),
        (
            PREVENT_HIGH,
            CertificationOption("X", "Prevent (WRAP) Level 3", "3 year"),
            "covers only some of these levels",
        ),
        (GASES, CertificationOption("X", "ward medical gases", "2 year"), "Same name"),
    ],
)
def test_common_certification_names_are_recognised(competence_id: str, offer: CertificationOption, reason: str) -> None:
    name, sure, actual_reason = best_match(competence_id, offer)
    assert (name, sure, reason in actual_reason) == ("X" if offer.name else offer.idnumber, True, True), actual_reason


@pytest.mark.parametrize(
    ("competence_id", "offers", "name", "reason"),
    [
        (
            FIRE,
            [CertificationOption("X", "Fire", "1 year")],
            "X",
            "the renewal period is 1 year in the LMS and 2 years in ESR",
        ),
        (
            SGC1,
            [CertificationOption("X", "Child protection for safeguarding", "3 year")],
            "X",
            "the name does not include a level",
        ),
        (BLS_ADULT, [CertificationOption("X", "Resuscitation Level 2", "1 year")], "X", "does not include the topic"),
        (
            CONFLICT,
            [CertificationOption("A", "Conflict A"), CertificationOption("B", "Conflict B")],
            "",
            "2 certifications match. Choose one",
        ),
        (
            RESUS1,
            [CertificationOption("X", "Resuscitation Level 2", "1 year")],
            "",
            "No LMS certification has a matching name",
        ),
        (
            BLS_ADULT,
            [CertificationOption("X", "Paediatric life support L2")],
            "",
            "No LMS certification has a matching name",
        ),
        (FIRE, [CertificationOption("X", "Mental Health Act")], "", "No LMS certification has a matching name"),
        (GASES, [CertificationOption("X", "Gases")], "", "No LMS certification has a matching name"),
    ],
)
def test_uncertain_match_is_left_to_a_person_with_a_reason(
    competence_id: str, offers: list[CertificationOption], name: str, reason: str
) -> None:
    certification, sure, actual_reason = best_match(competence_id, *offers)
    assert (certification, sure, reason in actual_reason) == (name, False, True), actual_reason


@pytest.mark.parametrize("split", SPLITS)
def test_catalogue_has_no_wrong_certain_mapping_and_nine_in_ten_suggested(split: str) -> None:
    score = score_split(split)
    assert (len(score.wrong), score.suggested >= 0.9 * score.right) == (0, True)


@pytest.mark.parametrize("kind", ["Certification", "Programme"])
def test_kind_of_thing_changes_no_result_of_the_catalogue(kind: str) -> None:
    plain, named = score_split("tuning"), score_split("tuning", f" {kind}")
    assert (named.certain, named.wrong) == (plain.certain, [])


def test_prevent_awareness_is_level_3() -> None:
    name = "NHS|CSTF|Preventing Radicalisation - Prevent Awareness - 3 Years|"
    prevent = Definition(competence_id="1", competence_name=name, date_from=TODAY)
    assert CertificationMatcher([CertificationOption("A", "Prevent Level 3")], [prevent]).best_match(prevent).sure


def test_whole_name_outranks_a_shared_word() -> None:
    panel, safety = CertificationOption("A", "Fire Alarm Panels", "2 year"), CertificationOption("B", "Fire Safety")
    assert best_match(FIRE, panel, safety)[:2] == ("B", True)
    assert best_match(FIRE, panel) == ("A", False, "Only a possible match, because the name also has: alarm, panels")


@pytest.mark.parametrize(
    ("competence_id", "name", "sure"),
    [
        (FIRE, "Fire Assessment", False),
        (FIRE, "Fire Safety Assessments (e-Learning)", False),
        (FIRE, "Fire Risk Assessor", False),
        (SGA1, "Safeguarding Adults at Risk Assessment Level 1", False),
        (FIRE, "Fire Safety e-Assessment", True),
        (SGA1, "Safeguarding Adults Level 1 eLearning Certification", True),
        (SGA1, "Programme: Safeguarding Adults Level 1", True),
        (FIRE, "Fire Safety Module 2026", True),
        (FIRE, "Fire Safety Certificate", True),
        (GASES, "Ward Medical Gases Certification", True),
        (FIRE, "Fire Warden Certification", False),
        (FIRE, "Fire Safety Module 2", False),
        (FIRE, "Fire Safety - Module 12", False),
        (FIRE, "Certificate in Fire Safety", False),
        (SGA1, "Safeguarding Adults Certification", False),
        (GASES, "Ward Medical Gases Introduction Programme", False),
    ],
)
def test_name_that_may_be_other_training_is_only_possible(competence_id: str, name: str, sure: bool) -> None:
    assert best_match(competence_id, CertificationOption("X", name))[:2] == ("X", sure)


def test_local_competence_needs_the_same_numbers() -> None:
    tier = Definition(competence_id="1", competence_name="999|LOCAL|Dementia Tier 2 - 3 Years|", date_from=TODAY)
    matcher = CertificationMatcher([CertificationOption("A", "Dementia Tier 1")], [tier])
    assert matcher.best_match(tier).certification == ""


@given(
    st.lists(st.builds(CertificationOption, st.text(min_size=1), st.text(), st.text() | st.just("3 year")), max_size=5)
)
def test_match_is_always_an_offered_certification_or_none(
    offers: list[CertificationOption],
) -> None:
    matcher = CertificationMatcher(offers, DEFINED)
    names = {"", *(item.idnumber for item in offers)}
    for item in DEFINED:
        match = matcher.best_match(item)
        assert {match.certification, *match.others} <= names
        assert match.certification or not match.sure


def catalogue(*mapped: dict[str, str], listed: bool = True) -> Catalogue:
    lms = {"FIRE": ListedCertification("FIRE", "Fire safety", "expiry", "2 year", "3 month")} if listed else None
    ended = Definition(competence_id="1", competence_name="NHS|CSTF|Fire Safety - 1 Year|", date_from=date(2010, 1, 1),
                       date_to=date(2019, 12, 31))  # fmt: skip
    known = {item.competence_id: item for item in (*DEFINED, ended)}
    return Catalogue(known, mappings_from_json({"mappings": mapped}), lms)


def test_proposal_omits_mapped_ended_and_unused_competences() -> None:
    mapped = catalogue({"competence_id": SGA1, "certification": "SGA"})
    proposal = build_proposal(1, mapped, [], {GASES: 3}, (), TODAY).to_json()
    ids = [item["competence_id"] for item in proposal["competences"]]
    assert (len(ids), SGA1 in ids, "1" in ids, ids[-1]) == (20, False, False, GASES)
    (fire,) = [item for item in proposal["competences"] if item["competence_id"] == FIRE]
    assert (fire["certification"], fire["direction"], fire["subject"]) == ("FIRE", "both", "Fire safety")
    assert (proposal["competences"][-1]["people"], proposal["competences"][-1]["direction"]) == (3, "to-lms")
    assert (proposal["listed"], [item["idnumber"] for item in proposal["certifications"]]) == (True, ["FIRE"])


def test_ended_competence_still_in_use_is_proposed_to_the_lms_only() -> None:
    (fire,) = [
        item
        for item in build_proposal(1, catalogue(), [], {"1": 7}, (), TODAY).to_json()["competences"]
        if item["competence_id"] == "1"
    ]
    assert (fire["ended"], fire["direction"], fire["people"]) == (True, "to-lms", 7)


def test_known_certifications_are_offered_if_the_lms_lists_none() -> None:
    proposal = build_proposal(
        1, catalogue({"competence_id": SGA1, "certification": "SGA"}, listed=False), ["FIRE-2Y"], {}, (), TODAY
    ).to_json()
    assert (proposal["listed"], [item["idnumber"] for item in proposal["certifications"]]) == (
        False,
        ["FIRE-2Y", "SGA"],
    )


@pytest.mark.parametrize(
    ("competence", "course", "is_sure"),
    [
        ("Resuscitation - Level 2 - Adult Basic Life Support", "Adult Basic Life Support Awareness", False),
        ("Safeguarding Children - Level 3", "Safeguarding Children Level 3 Introduction", False),
        ("Safeguarding Children - Level 3", "Safeguarding Children Level 3 eLearning", True),
        ("Moving and Handling - Level 2", "Moving and Handling Level 2 eLearning", False),
        ("Moving and Handling - Level 1", "Moving and Handling Level 1 eLearning", True),
        ("Moving and Handling - Level 1", "Patient Handling Level 1", False),
    ],
)
def test_a_word_of_another_level_makes_only_a_possible_match(competence, course, is_sure):
    definition = Definition(competence_id="1", competence_name=f"NHS|CSTF|{competence}|", date_from=TODAY)
    match = CertificationMatcher([CertificationOption("X", course)], [definition]).best_match(definition)
    assert (match.certification, match.sure) == ("X", is_sure)
