"""Translating achievements and completions between ESR and the LMS, without sending anything twice."""

from collections.abc import Iterable, Sequence
from datetime import date, datetime
from typing import Any

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from services.competency.training.derivation.decision_events import line_outcome, publish_decision, publish_ended_mirror
from services.competency.training.translation.domain import Completion, Decision, decide
from shared import events
from shared.accounting import Fate
from shared.db.unit_of_work import UnitOfWork
from shared.events import Cause
from shared.facts import Fact, Version
from tests.support.competency.facts import (
    CAUSE,
    FIRE,
    FIRE_NAME,
    KNOWN,
    MAPPED,
    MOVING,
    MOVING_NAME,
    Identity,
    catalogue,
    completion,
    decide_facts,
    definition,
    element,
    mapped,
    only,
    published_events,
    verdicts,
)

# Achievements from ESR


def test_an_achievement_of_a_mapped_competence_is_a_certification() -> None:
    result = only(decide_facts(element(date_to="2027-03-03")))
    assert (result.verdict, result.certification, result.competence_id) == ("certification", "FIRE", FIRE)
    assert (result.achieved_on, result.expires_on) == ("2026-03-03", "2027-03-03")
    assert result.version == Version("A.DAT", 1, 1)


def test_an_achievement_of_an_unmapped_competence_is_evidence() -> None:
    result = only(decide_facts(element(name=MOVING_NAME)))
    assert (result.verdict, result.certification, result.competence_name) == ("evidence", "", MOVING_NAME)


def test_an_achievement_of_someone_unknown_waits_for_the_person() -> None:
    assert only(decide_facts(element(), known=False)).verdict == "parked_person"


def test_unknown_competence_is_parked_with_the_missing_key() -> None:
    by_name = only(decide_facts(element(name="NHS|CSTF|New|")))
    assert (by_name.verdict, by_name.need) == ("parked_competence", "NHS|CSTF|New|")
    assert only(decide_facts(element(competence_id="5999"))).need == "5999"


@pytest.mark.parametrize(
    "said",
    [{"competency_type": "REQUIREMENT"}, {"competency_status": "PROPOSED"}, {"date_from": ""}],
    ids=["a requirement of a position", "not achieved yet", "without a day"],
)
@pytest.mark.parametrize("known", [True, False])
def test_unachieved_element_is_a_requirement_and_never_parked(said: dict[str, Any], known: bool) -> None:
    assert only(decide_facts(element(**said), known=known)).verdict == "requirement"


def test_a_blank_status_of_a_personal_element_means_achieved() -> None:
    assert only(decide_facts(element(competency_status=""))).verdict == "certification"


def test_a_blank_competence_id_is_found_by_its_exact_name() -> None:
    assert only(decide_facts(element(name=FIRE_NAME))).competence_id == FIRE
    assert only(decide_facts(element(name=FIRE_NAME.rstrip("|")))).verdict == "parked_competence"
    assert only(decide_facts(element(name=FIRE_NAME.upper()))).verdict == "parked_competence"


def test_a_competence_id_beats_the_name_beside_it() -> None:
    assert only(decide_facts(element(name=FIRE_NAME, competence_id=MOVING))).competence_id == MOVING


def test_an_unknown_competence_id_is_not_replaced_by_a_name_that_is_known() -> None:
    assert only(decide_facts(element(name=FIRE_NAME, competence_id="5999"))).verdict == "parked_competence"


def test_latest_of_two_definitions_with_one_name_is_used() -> None:
    newer = definition("4009", FIRE_NAME, date(2025, 1, 1))
    for known in ({FIRE: KNOWN[FIRE], "4009": newer}, {"4009": newer, FIRE: KNOWN[FIRE]}):
        assert only(decide_facts(element(), mapping_catalogue=catalogue(known=known))).competence_id == "4009"


def test_mapping_by_id_beats_one_by_name_in_any_order() -> None:
    by_name, by_id = mapped("NAMED", name=FIRE_NAME), mapped("NUMBERED", key=FIRE)
    for mappings in ((by_name, by_id), (by_id, by_name)):
        assert only(decide_facts(element(), mapping_catalogue=catalogue(*mappings))).certification == "NUMBERED"


def test_the_name_beside_an_id_in_a_mapping_is_a_remark_only() -> None:
    assert (
        only(decide_facts(element(), mapping_catalogue=catalogue(mapped("X", name=FIRE_NAME, key=MOVING)))).verdict
        == "evidence"
    )


# Completions from the LMS


def test_a_completion_of_a_mapped_certification_goes_to_esr() -> None:
    result = only(decide_facts(completion(method="E-LEARNING", course_idnumber="C1", expires_on="2027-03-03")))
    assert (result.verdict, result.competence_id, result.competence_name) == ("to_esr", FIRE, FIRE_NAME)
    assert (result.achieved_on, result.expires_on) == ("2026-03-03", "2027-03-03")
    assert (result.method, result.course, result.certification) == ("E-LEARNING", "C1", "FIRE")


def test_completion_from_the_bridge_is_not_sent_back_after_deletion() -> None:
    deleted = {key: replace(decision, verdict="removed") for key, decision in decide_facts(element()).items()}
    mirror, own = completion(at="2026-03-03T00:00:00"), completion(at="2026-03-04T10:00:00", line=2)
    decisions = decide(True, [mirror, own], MAPPED, deleted)
    assert [(decision.verdict, decision.why) for decision in decisions.values()] == [
        ("held_by_esr", "brought"),
        ("to_esr", ""),
    ]
    again = decide(True, [mirror, own], MAPPED, deleted | decisions)
    assert again == decisions


def test_a_completion_that_no_mapping_covers_is_unmapped() -> None:
    assert only(decide_facts(completion("COOKING"))).verdict == "unmapped"


def test_a_completion_of_someone_unknown_waits_for_the_person_even_when_unmapped() -> None:
    assert only(decide_facts(completion("COOKING"), known=False)).verdict == "parked_person"


def test_a_completion_whose_competence_is_not_defined_yet_waits_for_it() -> None:
    parked = only(decide_facts(completion(), mapping_catalogue=catalogue(mapped("FIRE", key="5999"))))
    assert (parked.verdict, parked.need) == ("parked_competence", "5999")
    parked = only(decide_facts(completion(), mapping_catalogue=catalogue(mapped("FIRE", name=FIRE_NAME), known={})))
    assert (parked.verdict, parked.need) == ("parked_competence", FIRE_NAME)


def test_completion_is_sent_for_each_mapped_competence() -> None:
    both = catalogue(mapped("FIRE", name=FIRE_NAME), mapped("FIRE", key=MOVING).model_copy(update={"confirmed": True}))
    decisions = decide_facts(completion(), mapping_catalogue=both)
    assert {(decision.verdict, decision.competence_id) for decision in decisions.values()} == {
        ("to_esr", FIRE),
        ("to_esr", MOVING),
    }


def test_known_competences_are_sent_and_unknown_ones_parked() -> None:
    both = catalogue(mapped("FIRE", name=FIRE_NAME), mapped("FIRE", key="5999"))
    assert sorted(decision.verdict for decision in decide_facts(completion(), mapping_catalogue=both).values()) == [
        "parked_competence",
        "to_esr",
    ]


@pytest.mark.parametrize(
    ("at", "day"),
    [
        ("2026-06-01T23:30:00Z", "2026-06-02"),
        ("2026-06-01T23:30:00+00:00", "2026-06-02"),
        ("2026-06-01T23:30:00+01:00", "2026-06-01"),
        ("2026-06-01T23:30:00", "2026-06-01"),
        ("2026-01-01T23:30:00Z", "2026-01-01"),
        ("2026-06-02T00:30:00+02:00", "2026-06-01"),
    ],
)
def test_the_day_of_a_completion_is_the_day_in_london(at: str, day: str) -> None:
    result = only(decide_facts(completion(at=at)))
    assert result.achieved_on == day
    assert result.completed_at.startswith(day)


def test_a_completion_without_offset_is_uk_local_time_already() -> None:
    parsed = msgspec.convert(completion(at="2026-06-01T23:30:00").data, Completion)
    assert (parsed.local_time, parsed.day) == (datetime(2026, 6, 1, 23, 30), date(2026, 6, 1))  # noqa: DTZ001 - naive


# Nothing is sent twice


def test_record_on_both_sides_is_sent_to_neither() -> None:
    assert verdicts(decide_facts(element(), completion())) == {"esr": "mirror", "lms": "held_by_esr"}


def test_an_achievement_of_a_later_day_is_another_one() -> None:
    decisions = decide_facts(element(day=date(2026, 3, 4)), completion(at="2026-03-03T10:00:00"))
    assert decisions["esr", "12000001"].verdict == "certification"
    earlier = decide_facts(completion(at="2026-03-03T10:00:00"))
    after = decide_facts(element(day=date(2026, 3, 4)), completion(at="2026-03-03T10:00:00"), before=earlier)
    assert verdicts(after) == {"esr": "certification", "lms": "to_esr"}


def test_the_same_day_in_london_is_the_same_day() -> None:
    decisions = decide_facts(element(day=date(2026, 6, 2)), completion(at="2026-06-01T23:30:00Z"))
    assert verdicts(decisions) == {"esr": "mirror", "lms": "held_by_esr"}


def test_esr_mirror_of_a_sent_completion_is_not_sent_to_the_lms() -> None:
    sent = decide_facts(completion())
    assert verdicts(decide_facts(element(), completion(), before=sent)) == {"esr": "mirror", "lms": "to_esr"}


def test_lms_mirror_of_an_achievement_is_not_sent_back_to_esr() -> None:
    earlier_decisions = decide_facts(element())
    decisions = decide_facts(element(), completion(), before=earlier_decisions)
    assert verdicts(decisions) == {"esr": "certification", "lms": "held_by_esr"}


def test_an_achievement_is_written_once_its_matching_completion_turns_out_to_be_someone_elses() -> None:
    both = decide_facts(element(), completion())
    assert verdicts(decide_facts(element(), before=both)) == {"esr": "certification"}


def test_mirror_with_a_corrected_date_is_sent_to_the_lms() -> None:
    both = decide_facts(element(), completion())
    corrected = decide_facts(element(day=date(2026, 4, 4)), completion(), before=both)
    assert corrected["esr", "12000001"].verdict == "certification"
    assert corrected["esr", "12000001"].achieved_on == "2026-04-04"


def test_an_element_that_esr_moves_to_the_day_of_our_completion_is_its_mirror() -> None:
    earlier_decisions = decide_facts(element(day=date(2025, 3, 1)))
    sent = decide_facts(element(day=date(2025, 3, 1)), completion(), before=earlier_decisions)
    assert verdicts(sent) == {"esr": "certification", "lms": "to_esr"}
    assert verdicts(decide_facts(element(), completion(), before=sent)) == {"esr": "mirror", "lms": "to_esr"}


def test_an_element_that_becomes_achieved_by_our_completion_is_its_mirror() -> None:
    planned = decide_facts(element(competency_status="PROPOSED"), completion())
    assert verdicts(planned) == {"esr": "requirement", "lms": "to_esr"}
    assert verdicts(decide_facts(element(), completion(), before=planned)) == {"esr": "mirror", "lms": "to_esr"}


def test_parked_completion_is_not_sent_if_esr_now_has_it() -> None:
    waiting = decide_facts(completion(), known=False)
    assert verdicts(decide_facts(element(), completion(), before=waiting))["lms"] == "held_by_esr"


def test_parked_achievement_does_not_count_as_held_by_esr() -> None:
    unknown = catalogue(mapped("FIRE", name=FIRE_NAME), known={MOVING: KNOWN[MOVING]})
    assert verdicts(decide_facts(element(), completion(), mapping_catalogue=unknown)) == {
        "esr": "parked_competence",
        "lms": "parked_competence",
    }


def test_completion_is_sent_once_esr_no_longer_has_it() -> None:
    both = decide_facts(element(), completion())
    assert verdicts(decide_facts(completion(), before=both)) == {"lms": "to_esr"}


def test_evidence_of_the_same_day_does_not_hold_back_a_completion_of_another_competence() -> None:
    assert verdicts(decide_facts(element(name=MOVING_NAME), completion())) == {"esr": "evidence", "lms": "to_esr"}


# Rules that hold for any facts

FACTS = [
    element("1", line=1),
    element("2", MOVING_NAME, line=2),
    element("3", "NHS|CSTF|New|", line=3),
    element("4", day=date(2026, 6, 2), line=4),
    element("5", line=5, competency_type="REQUIREMENT"),
    completion(line=6),
    completion(at="2026-06-01T23:30:00Z", line=7),
    completion("COOKING", line=8),
    completion("BOTH", line=9),
]
ALL = catalogue(mapped("FIRE", name=FIRE_NAME), mapped("BOTH", key=FIRE), mapped("BOTH", key="5999"))
subsets = st.lists(st.sampled_from(FACTS), unique_by=lambda fact: fact.identity)


@given(subsets.flatmap(lambda facts: st.tuples(st.just(facts), st.permutations(facts))), st.booleans(), subsets)
def test_the_order_of_facts_does_not_matter(
    both: tuple[Sequence[Fact], Sequence[Fact]], known: bool, earlier: Sequence[Fact]
) -> None:
    before = decide(known, earlier, ALL, {})
    assert decide(known, both[0], ALL, before) == decide(known, both[1], ALL, before)


@given(subsets, st.booleans())
def test_deciding_is_idempotent(facts: Sequence[Fact], known: bool) -> None:
    first = decide(known, facts, ALL, {})
    assert decide(known, facts, ALL, first) == first


@given(st.lists(subsets, min_size=1, max_size=4))
def test_later_facts_never_change_a_published_decision(batches: list[list[Fact]]) -> None:
    stored: dict[tuple[str, ...], Fact] = {}
    before: dict[Identity, Decision] = {}
    for batch in batches:
        stored |= {fact.identity: fact for fact in batch}
        after = decide(True, stored.values(), ALL, before)
        for identity, previous in before.items():
            if previous.verdict in ("certification", "evidence", "mirror", "to_esr"):
                assert after[identity].content == previous.content
        before = after


@given(st.lists(subsets, min_size=1, max_size=4))
def test_no_record_is_sent_to_a_side_that_already_has_it(batches: list[list[Fact]]) -> None:
    stored: dict[tuple[str, ...], Fact] = {}
    before: dict[Identity, Decision] = {}
    for batch in batches:
        stored |= {fact.identity: fact for fact in batch}
        after = decide(True, stored.values(), ALL, before)
        new = [decision for identity, decision in after.items() if identity not in before]
        in_esr = pairs(decision for decision in after.values() if decision.source == "esr" and decision.competence_id)
        in_lms = {
            (decision.certification, decision.achieved_on) for decision in after.values() if decision.source == "lms"
        }
        assert not pairs(decision for decision in new if decision.verdict == "to_esr") & in_esr
        assert (
            not {
                (decision.certification, decision.achieved_on)
                for decision in new
                if decision.verdict == "certification"
            }
            & in_lms
        )
        before = after


def pairs(decisions: Iterable[Decision]) -> set[tuple[str, str]]:
    return {(decision.competence_id, decision.achieved_on) for decision in decisions}


# Events and outcomes


def test_a_certification_is_announced_as_achieved() -> None:
    event = published_events(only(decide_facts(element(date_to="2027-03-03"))), revision=4)[0]
    assert event == events.CompetenceAchieved(
        vpd="999", cause=CAUSE, person_id="9000001", key="12000001", revision=4, competence_name=FIRE_NAME,
        achieved_on="2026-03-03", expires_on="2027-03-03", reason="ESR shows 2027-03-03", certification="FIRE",
    )  # fmt: skip


def test_evidence_is_announced_as_evidence() -> None:
    assert [type(event) for event in published_events(only(decide_facts(element(name=MOVING_NAME))))] == [
        events.EvidenceRecorded
    ]


def test_a_completion_is_announced_with_its_own_file_as_the_cause() -> None:
    event = published_events(only(decide_facts(completion(method="E-LEARNING", course_idnumber="C1"))), revision=2)[0]
    assert isinstance(event, events.CertificationCompleted)
    assert event.cause == Cause("lms", "C.csv", 7)
    assert (event.revision, event.certification, event.competence_id) == (2, "FIRE", FIRE)
    assert (event.completed_at[:19], event.method, event.course) == ("2026-03-03T10:00:00", "E-LEARNING", "C1")


def test_a_missing_mapping_is_announced_by_the_certifications_name() -> None:
    event = published_events(only(decide_facts(completion("COOKING"))))[0]
    assert isinstance(event, events.MappingMissing)
    assert (event.kind, event.name) == ("certification", "COOKING")


def silent_decisions() -> list[Any]:
    both = decide_facts(element(), completion())
    return [
        pytest.param(next(decision for decision in both.values() if decision.source == "lms"), id="held by ESR"),
        pytest.param(only(decide_facts(element(), known=False)), id="parked"),
        pytest.param(only(decide_facts(element(competency_type="REQUIREMENT"))), id="requirement"),
    ]


def test_mirror_is_published_so_that_it_need_not_be_sent() -> None:
    (event,) = published_events(decide_facts(element(), completion())["esr", "12000001"])
    assert event == events.CompetenceMirrored(
        vpd="999", cause=CAUSE, person_id="9000001", key="12000001", revision=1, competence_id=FIRE,
        completed_on="2026-03-03",
    )  # fmt: skip


def test_ended_mirror_is_published_so_that_it_can_be_sent() -> None:
    uow = UnitOfWork(None, 0)  # type: ignore[arg-type] # nothing is written here
    publish_ended_mirror(uow, ("999", "9000001"), decide_facts(element(), completion())["esr", "12000001"], 2, CAUSE)
    (event,) = [events.decode(message.type, message.body) for message in uow.messages]
    assert (type(event), event.completed_on, event.ended) == (events.CompetenceMirrored, "2026-03-03", True)


@pytest.mark.parametrize("decision", silent_decisions())
def test_internal_decisions_publish_no_event(decision: Decision) -> None:
    assert published_events(decision) == []
    assert published_events(None, decision) == []


@pytest.mark.parametrize("name", [FIRE_NAME, MOVING_NAME])
def test_an_achievement_that_esr_deletes_is_announced_as_withdrawn(name: str) -> None:
    before = only(decide_facts(element(name=name)))
    event = published_events(None, before, revision=2)[0]
    copy = events.TrainingCopy(before.certification, "2026-03-03")
    assert event == events.CompetenceWithdrawn(
        vpd="999", cause=CAUSE, person_id="9000001", key="12000001", revision=2, copies=(copy,)
    )


def test_an_achievement_that_esr_turns_into_a_mere_plan_is_announced_as_withdrawn() -> None:
    before, after = only(decide_facts(element())), only(decide_facts(element(competency_status="PROPOSED")))
    assert [type(event) for event in published_events(after, before, revision=2)] == [events.CompetenceWithdrawn]


def test_message_id_changes_only_with_the_revision() -> None:
    decision = only(decide_facts(element()))
    uow = UnitOfWork(None, 0)  # type: ignore[arg-type] # nothing is written here
    for revision in (1, 1, 2):
        publish_decision(uow, ("999", "9000001"), decision, None, revision, CAUSE)
    first, again, newer = (message.message_id for message in uow.messages)
    assert first == again != newer


@pytest.mark.parametrize(
    ("found", "fate"),
    [
        (decide_facts(element(), known=False), Fate.PARKED_PERSON_UNKNOWN),
        (decide_facts(element(name="NHS|CSTF|New|")), Fate.PARKED_COMPETENCE_UNKNOWN),
        (decide_facts(completion("COOKING")), Fate.IGNORED_UNMAPPED_CERTIFICATION),
        (decide_facts(completion()), None),
        (decide_facts(element()), None),
        (decide_facts(element(competency_type="REQUIREMENT")), None),
    ],
)
def test_line_outcome_follows_from_the_decision(found: dict[Identity, Decision], fate: Fate | None) -> None:
    assert line_outcome(only(found)) is fate


def test_line_already_in_esr_is_ignored_as_held_by_esr() -> None:
    decisions = decide_facts(element(), completion())
    assert (
        line_outcome(next(decision for decision in decisions.values() if decision.source == "lms"))
        is Fate.IGNORED_HELD_BY_ESR
    )


@pytest.mark.parametrize(
    ("at", "has_day"),
    [
        ("0001-01-01T00:00:00+05:00", False),  # before the calendar begins, in the UK
        ("9999-12-31T23:59:59-05:00", False),
        ("0001-01-02T00:00:00+00:00", True),
        ("2026-03-03T10:00:00", True),
    ],
)
def test_has_day_is_false_beyond_the_edges_of_the_calendar(at: str, has_day: bool) -> None:
    result = msgspec.convert(completion(at=at).data, Completion)
    assert result.has_day is has_day
