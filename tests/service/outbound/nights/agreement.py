"""Reads every surface that tells of a person, and checks that they agree with each other and with both systems."""

from collections import Counter

from shared.common.person_numbers import refer_to
from shared.contracts.administration.common import LIST_ISSUES
from shared.contracts.attention.answers import GET_STOPPED_COMPLETIONS
from shared.contracts.attention.explanations import EXPLAIN_PERSON
from shared.contracts.attention.outcomes import LIST_MISSES, MissReason
from shared.contracts.attention.states import CASE_STATES
from shared.contracts.attention.tasks import LIST_TASKS
from shared.contracts.completions import confirmations
from tests.service.outbound.nights.screens import name_training
from tests.service.outbound.nights.world import OWN, Fact, to_id, to_person

_ABSENT = ("No", "Not yet", "On hold", "Rejected")
_SIGN_IN_BY_MISS = {
    MissReason.NO_ACCOUNT: ("no", "not-yet", "unknown"),
    MissReason.SUSPENDED: ("no", "not-yet"),
    MissReason.CANNOT_SIGN_IN: ("no",),
    MissReason.STILL_OPEN: ("yes",),
}
_ANSWERS_BY_HOLD = {
    ("suspensions", "held"): "suspension_held",
    ("suspensions", "rejected"): "suspension_declined",
    ("esr-completions", "held"): "held",
    ("esr-completions", "rejected"): "declined",
    ("lms-completions", "held"): "held",
    ("lms-completions", "rejected"): "declined",
    ("esr-withdrawals", "held"): "withdrawal_held",
    ("lms-withdrawals", "held"): "withdrawal_held",
}


def check_agreement(call, facts, people, holds):
    """``facts`` is what the LMS and ESR hold, and ``people`` are those who have only ever had one record."""
    pages = {person: call(EXPLAIN_PERSON, refer_to(to_id(person))) for person in people}
    tasks = call(LIST_TASKS).tasks
    for person, page in pages.items():
        _check_systems(person, page, facts)
    _check_misses(pages, call(LIST_MISSES))
    _check_holds(pages, holds, tasks)
    _check_completions(call, pages, tasks)
    _check_counts(call(LIST_ISSUES.on("outbound")), tasks)


def _list_answers(page):
    return [page.sign_in, *page.notes, *(note for subject in page.subjects for note in subject.notes)]


def _check_systems(person, page, facts):
    is_open = facts.get(Fact(person, "account")) == "open"
    if page.sign_in.verdict != "unknown" and page.sign_in.state != "question":
        is_said_open = page.sign_in.verdict == "yes" or page.sign_in.state == "no_password"
        assert is_said_open == is_open, f"the page of {person} says {page.sign_in.text!r}"
    for subject in page.subjects:
        name = name_training(subject.title)
        shown = {name: subject.in_lms} | ({"sent": subject.in_esr} if name == OWN else {})
        if name == OWN and any(note.state in ("held", "declined", "recalled") for note in subject.notes):
            del shown[name]  # the bridge looks for the LMS's own training only while it may go to ESR
        for fact_name, word in shown.items():
            is_there = Fact(person, fact_name, subject.achieved_on) in facts
            claim = f"the page of {person} says {word!r} of {fact_name} on {subject.achieved_on}: {subject.notes}"
            assert word not in (_ABSENT if is_there else ("Yes", "As evidence")), claim


def _check_misses(pages, misses):
    for miss in misses:
        page = pages.get(to_person(miss.person_id))
        if page and miss.reason in _SIGN_IN_BY_MISS:
            assert page.sign_in.verdict in _SIGN_IN_BY_MISS[miss.reason], f"{miss} but {page.sign_in}"
        elif page:
            own = [subject for subject in page.subjects if name_training(subject.title) == miss.subject]
            assert page.notes or any(subject.notes for subject in own), f"the person's page is silent on {miss}"


def _check_holds(pages, holds, tasks):
    listed = set()
    for hold in holds:
        for change in hold.changes:
            state = _ANSWERS_BY_HOLD.get((hold.kind, change.state))
            page = pages.get(to_person(change.person_id))
            # Someone may have suspended the account by hand while its suspension waits.
            if state and page and not (hold.kind == "suspensions" and page.sign_in.verdict == "no"):
                listed.add((to_person(change.person_id), hold.kind, state))
    told = set()
    for person, page in pages.items():
        for answer in _list_answers(page):
            if answer.state in _ANSWERS_BY_HOLD.values() and answer.page:
                told.add((person, answer.page.rpartition("/")[2], answer.state))
                assert ("declined" in answer.state) == ("by a.nother" in answer.text), answer
                assert "declined" in answer.state or answer.page in {task.page for task in tasks}, f"no task: {answer}"
    assert told == listed, f"only people's pages have {told - listed}, and only the holds {listed - told}"


def _check_completions(call, pages, tasks):
    completions = call(confirmations.GET_LEDGER).completions
    assert all(completion.now.state != "unknown" for completion in completions)
    cases = [completion for completion in completions if completion.now.state in CASE_STATES]
    in_tasks = [item.person_id for task in tasks if task.what == "completions" for item in task.items]
    assert sorted(in_tasks) == sorted(case.person_id for case in cases), "the tasks and the completions disagree"
    stopped = call(GET_STOPPED_COMPLETIONS).states
    assert sum(stopped.get(state, 0) for state in CASE_STATES) == len(cases)
    unresolved = sum(group.standing for group in call(confirmations.LIST_REFUSALS))
    assert unresolved == sum(case.now.state == "rejected" for case in cases)
    for case in cases:
        if page := pages.get(to_person(case.person_id)):
            assert any(case.now.text in answer.text for answer in _list_answers(page)), f"the page omits {case.now}"


def _check_counts(issues, tasks):
    """The tasks of misses are left out, because they are grouped by person and the issue by outcome."""
    counted, listed = Counter(), Counter()
    for issue in issues:
        counted[issue.what] += issue.number
    for task in tasks:
        listed[task.what] += task.number
    for kind in counted.keys() & listed.keys() - {"outcome-missed"}:
        assert counted[kind] == listed[kind], f"the status and the tasks count {kind} differently"
