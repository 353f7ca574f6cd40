"""Proposing a certification for a competence, with a reason, and leaving uncertain matches to a person."""

from datetime import date
from typing import Final

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sandbox.catalogue import COMPETENCES
from services.competency.mappings.name_matching import CertificationMatcher, CertificationOption
from services.competency.mappings.proposal import build_proposal
from services.competency.translation.catalogue import Catalogue, Definition
from shared.config.mappings import mappings_from_json
from shared.events import ListedCertification

TODAY: Final = date(2026, 3, 3)
DEFINED: Final = [
    Definition(competence_id=one.competence_id, competence_name=one.name.format(vpd="999"), date_from=date(2020, 1, 1))
    for one in COMPETENCES
]
FIRE, SGA1, BLS_ADULT, CONFLICT, PREVENT_HIGH, RESUS1, SGC1, GASES = (
    "3100001", "3100002", "3100003", "3100004", "3100013", "3100014", "3100018", "3190001"
)  # fmt: skip


def title(name: str) -> str:
    return name.split("|")[2]


def fit(competence_id: str, *offers: CertificationOption) -> tuple[str, bool, str]:
    (definition,) = [one for one in DEFINED if one.competence_id == competence_id]
    found = CertificationMatcher(offers, DEFINED).best_match(definition)
    return found.certification, found.sure, found.reason


@pytest.mark.parametrize("named", [True, False])
def test_a_whole_trust_is_proposed_by_names_and_also_by_id_numbers_alone(named: bool) -> None:
    there = [one for one in COMPETENCES if one.certification]
    offers = [
        CertificationOption(one.certification or "", *((title(one.name), f"{one.months} month") if named else ()))
        for one in there
    ]
    fitting = CertificationMatcher(offers, DEFINED)
    found = {one.competence_id: fitting.best_match(one) for one in DEFINED}
    assert {key: one.certification for key, one in found.items() if one.sure} == {
        one.competence_id: one.certification for one in there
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
def test_what_people_call_a_certification_is_understood(
    competence_id: str, offer: CertificationOption, reason: str
) -> None:
    name, sure, said = fit(competence_id, offer)
    assert (name, sure, reason in said) == ("X" if offer.name else offer.idnumber, True, True), said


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
def test_what_is_not_certain_is_left_to_a_person_with_the_reason(
    competence_id: str, offers: list[CertificationOption], name: str, reason: str
) -> None:
    found, sure, said = fit(competence_id, *offers)
    assert (found, sure, reason in said) == (name, False, True), said


@given(
    st.lists(st.builds(CertificationOption, st.text(min_size=1), st.text(), st.text() | st.just("3 year")), max_size=5)
)
def test_whatever_certifications_are_called_a_proposal_names_one_of_them_or_none(
    offers: list[CertificationOption],
) -> None:
    fitting = CertificationMatcher(offers, DEFINED)
    names = {"", *(one.idnumber for one in offers)}
    for one in DEFINED:
        found = fitting.best_match(one)
        assert {found.certification, *found.others} <= names
        assert found.certification or not found.sure


def catalogue(*mapped: dict[str, str], listed: bool = True) -> Catalogue:
    lms = {"FIRE": ListedCertification("FIRE", "Fire safety", "expiry", "2 year", "3 month")} if listed else None
    ended = Definition(competence_id="1", competence_name="NHS|CSTF|Fire Safety - 1 Year|", date_from=date(2010, 1, 1),
                       date_to=date(2019, 12, 31))  # fmt: skip
    known = {one.competence_id: one for one in (*DEFINED, ended)}
    return Catalogue(known, mappings_from_json({"mappings": mapped}), lms)


def test_a_proposal_leaves_out_what_is_mapped_what_has_ended_and_what_nobody_holds() -> None:
    mapped = catalogue({"competence_id": SGA1, "certification": "SGA"})
    said = build_proposal(mapped, [], {GASES: 3}, TODAY)
    ids = [one["competence_id"] for one in said["competences"]]
    assert (len(ids), SGA1 in ids, "1" in ids, ids[-1]) == (20, False, False, GASES)
    (fire,) = [one for one in said["competences"] if one["competence_id"] == FIRE]
    assert (fire["certification"], fire["direction"], fire["subject"]) == ("FIRE", "both", "Fire safety")
    assert (said["competences"][-1]["people"], said["competences"][-1]["direction"]) == (3, "to-lms")
    assert (said["listed"], [one["idnumber"] for one in said["certifications"]]) == (True, ["FIRE"])


def test_what_esr_has_ended_is_proposed_for_the_lms_alone_as_long_as_people_hold_it() -> None:
    (fire,) = [
        one for one in build_proposal(catalogue(), [], {"1": 7}, TODAY)["competences"] if one["competence_id"] == "1"
    ]
    assert (fire["ended"], fire["direction"], fire["people"]) == (True, "to-lms", 7)


def test_where_the_lms_lists_nothing_the_certifications_that_are_known_are_proposed() -> None:
    said = build_proposal(
        catalogue({"competence_id": SGA1, "certification": "SGA"}, listed=False), ["FIRE-2Y"], {}, TODAY
    )
    assert (said["listed"], [one["idnumber"] for one in said["certifications"]]) == (False, ["FIRE-2Y", "SGA"])
