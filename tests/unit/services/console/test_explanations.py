"""How a person's page joins what ``competency`` has decided with what ``outbound`` answers."""

from datetime import date
from typing import get_args

import pytest

from services.console.explanations.subjects import Evidence, explain_subjects, list_other_notes
from shared.contracts.attention.answers import PersonAnswers
from shared.contracts.reporting.training_record import SubjectRow, TrainingRecord, TrainingState


def make_answer(state, verdict="no", owner=None):
    return {"verdict": verdict, "state": state, "text": state, "owner": owner}


def make_answers(to_lms=None, to_esr=None, misses=()):
    return PersonAnswers(
        holder="1",
        username="fern",
        is_temporary=False,
        sign_in=make_answer("open", "yes"),
        to_lms={"1": {"k": to_lms}} if to_lms else {},
        to_esr={"1": {"k": to_esr}} if to_esr else {},
        unseen_by_lms=make_answer("waiting", "not-yet"),
        unseen_by_esr=make_answer("planned", "not-yet"),
        misses=list(misses),
    )


def make_training(in_esr, in_lms, state="counts", **fields):
    training = {"title": "Fire", "achieved_on": "2026-01-05", "expires_on": "2027-01-05", "origin": "esr"}
    destinations = {
        name: {"state": found, "records": [("1", "k")]} for name, found in (("in_esr", in_esr), ("in_lms", in_lms))
    }
    return training | destinations | {"state": state} | fields


def make_evidence(answers, **fields):
    row = SubjectRow.model_validate(
        {"title": "Fire", "is_required": True, "status": "compliant", "expires_on": "", "is_met_by_duplicate": False}
        | {"competences": ["301"], "certifications": ["FIRE"], "counting": [], "not_counting": []}
        | {"other_levels": [], "missing_parts": []}
        | fields
    )
    return Evidence(TrainingRecord(day=date(2026, 3, 3), is_expected=False, rows=[row]), answers)


def explain(answers, **fields):
    [subject] = explain_subjects(make_evidence(answers, **fields))
    return subject.in_esr, subject.in_lms, [note.state for note in subject.notes]


@pytest.mark.parametrize(
    ("answer", "word", "causes"),
    [
        (None, "Not yet", ["waiting"]),
        (make_answer("delivered", "yes"), "Yes", []),
        (make_answer("lost", owner="learning"), "No", ["lost"]),
    ],
)
def test_esrs_training_is_where_outbound_says(answer, word, causes):
    assert explain(make_answers(to_lms=answer), counting=[make_training("has", "bound")]) == ("Yes", word, causes)


@pytest.mark.parametrize(
    ("decided", "answer", "word", "causes"),
    [
        ("bound", None, "Not yet", ["planned"]),
        ("bound", make_answer("confirmed", "yes"), "Yes", []),
        ("bound", make_answer("abandoned"), "No", ["abandoned"]),
        ("has", make_answer("held_by_esr", "yes"), "Yes", []),
        ("has", make_answer("rejected", owner="esr"), "Yes", ["rejected"]),
    ],
)
def test_a_completion_is_where_outbound_says(decided, answer, word, causes):
    assert explain(make_answers(to_esr=answer), counting=[make_training(decided, "has")]) == (word, "Yes", causes)


@pytest.mark.parametrize(
    ("state", "answer", "word"), [("held", "held", "On hold"), ("rejected", "declined", "Rejected")]
)
def test_training_that_does_not_count_leads_to_its_hold(state, answer, word):
    answers = make_answers(to_lms=make_answer(answer, owner="learning"))
    training = make_training("has", "bound", state)
    assert explain(answers, status="never", not_counting=[training]) == ("Yes", word, [state, answer])


def test_last_check_overrules_a_delivery_and_no_miss_is_left_out():
    miss = {"certification": "FIRE", "reason": "not-in-lms", "is_about_esr": False, "answer": make_answer("not-in-lms")}
    answers = make_answers(to_lms=make_answer("delivered", "yes"), misses=[miss, miss | {"certification": "OTHER"}])
    assert explain(answers, counting=[make_training("has", "bound")]) == ("Yes", "No", ["not-in-lms"])
    assert [note.text for note in list_other_notes(make_evidence(answers), [])] == ["OTHER: not-in-lms"]


@pytest.mark.parametrize(
    ("fields", "cause"),
    [
        ({"missing_parts": ["Part 2"]}, "part_missing"),
        ({"certifications": []}, "no_mapping"),
        ({"competences": []}, "undefined"),
        *(
            ({"not_counting": [make_training("lacks", "lacks", state)]}, state)
            for state in get_args(TrainingState)
            if state not in ("counts", "replaced")
        ),
    ],
)
def test_why_a_requirement_is_not_met(fields, cause):
    assert explain(make_answers(), status="never", **fields)[2] == [cause]


def test_nothing_is_claimed_about_the_systems_while_outbound_is_down():
    assert explain(None, counting=[make_training("has", "bound")]) == ("Not known", "Not known", [])
