"""Only what has just happened is announced as an offer, a hire or a leaving."""

from datetime import date, timedelta

import pytest

from services.people.derivation.news import is_news
from services.people.derivation.offers import LEARNED_ON, NOTE_ENTITY
from services.people.derivation.transitions import event_for_change, event_for_state
from services.people.domain import derive_person
from shared.events import Person
from shared.facts import Fact
from tests.support.people.facts import TODAY, application, assignment, iso, person

FIRST_DAY = TODAY - timedelta(days=100)


def ago(days: int) -> date:
    return TODAY - timedelta(days=days)


def hired(days: int) -> list[Fact]:
    return [person("EMP", hire_date=iso(ago(days))), assignment()]


def left(days: int) -> list[Fact]:
    return [person("EX_EMP", actual_termination_date=iso(ago(days)))]


def offered(days: int) -> list[Fact]:
    return [person("APL"), application(start=ago(days))]


def announce(state_before, facts, first_day=FIRST_DAY, *, is_same_file=False) -> str:
    before, derived = Person("1", state_before), derive_person("1", facts, TODAY)
    file_no = derived.cause.file_no if is_same_file else derived.cause.file_no - 1
    has_news = is_news(before, file_no, derived, TODAY, first_day)
    return event_for_change(before, derived.person, is_news=has_news).__name__


@pytest.mark.parametrize(
    ("state_before", "build", "news", "otherwise"),
    [
        ("unknown", hired, "EmployeeHired", "EmployeeChanged"),
        ("out_of_scope", hired, "EmployeeHired", "EmployeeChanged"),
        ("leaver", hired, "EmployeeRehired", "EmployeeChanged"),
        ("unknown", left, "EmployeeTerminated", "LeaverChanged"),
        ("applicant", left, "EmployeeTerminated", "LeaverChanged"),
        ("unknown", offered, "ApplicantOffered", "ApplicantChanged"),
        ("out_of_scope", offered, "ApplicantOffered", "ApplicantChanged"),
    ],
)
def test_what_the_bridge_did_not_see_happen_is_news_if_recent_and_after_its_first_day(
    state_before, build, news, otherwise
):
    assert announce(state_before, build(31)) == news
    assert announce(state_before, build(33)) == otherwise
    assert announce(state_before, build(1), first_day=TODAY) == otherwise


@pytest.mark.parametrize(
    ("state_before", "build", "news", "otherwise"),
    [
        ("applicant", hired, "EmployeeHired", "EmployeeChanged"),
        ("employee", left, "EmployeeTerminated", "LeaverChanged"),
    ],
)
def test_a_late_hire_or_leaving_is_news_unless_one_file_tells_the_history(state_before, build, news, otherwise):
    assert announce(state_before, build(200)) == news
    assert announce(state_before, build(60), is_same_file=True) == news
    assert announce(state_before, build(200), is_same_file=True) == otherwise


def test_an_offer_without_a_date_is_as_old_as_the_bridges_note_of_it():
    def learned(days: int) -> list[Fact]:
        offer = application("7", start=date(1900, 1, 1))
        note = Fact(offer.vpd, NOTE_ENTITY, "1", "assignment 7", "1", offer.version, {LEARNED_ON: iso(ago(days))})
        return [person("APL"), offer, note]

    assert announce("unknown", learned(0)) == "ApplicantOffered"
    assert announce("out_of_scope", learned(60)) == "ApplicantChanged"


def test_state_that_is_published_again_is_no_news():
    states = ("applicant", "employee", "leaver", "out_of_scope")
    people = [Person("1", state, revision=2, hire_date=iso(TODAY)) for state in states]
    names = [event_for_state(someone).__name__ for someone in people]
    assert names == ["ApplicantChanged", "EmployeeChanged", "LeaverChanged", "LeaverChanged"]
