"""Whether one person can sign in, and that every state has an answer that leads somewhere."""

from dataclasses import replace
from datetime import UTC, datetime
from itertools import product

import pytest

from services.console.web.app import PAGES
from services.outbound.model.accounts import AccountRow
from services.outbound.model.answers import AccountFacts, Delays, LocatedCompletion, LocatedCopy
from services.outbound.model.drift import PersonRecords
from services.outbound.model.outcomes import Obstacles, PersonFacts, SiteFacts
from services.outbound.rules.answers.accounts import answer_sign_in
from services.outbound.rules.answers.training import answer_completion, answer_copy
from services.outbound.rules.outcomes.judge import judge_person
from services.outbound.rules.outcomes.sign_in import judge_sign_in
from shared.contracts.attention.states import AccountState, CompletionState, CopyState
from shared.events import Person
from shared.lms.writer_port import Account, Candidate

NOW = datetime(2026, 3, 3, 4, tzinfo=UTC)
TODAY = NOW.date()
WRITTEN = Account("999-1", "fern", "Fern", "Sampleton", "fern@trust.example", "PERM")
OBSERVED = Candidate("1", "999-1", "fern", email="fern@trust.example", auth="manual", last_login="")
ROW = AccountRow("1", 1, Person("1", "employee", hire_date="2026-03-02"), WRITTEN)
LEAVER = replace(ROW, person=Person("1", "leaver", termination_date="2026-03-01"), closes_on=TODAY)
NEW = replace(ROW, seen=None)


def answer(row, observed, misses=(), **obstacles):
    facts = AccountFacts(row, observed, Obstacles(**obstacles), misses)
    return answer_sign_in(judge_sign_in(facts, "999", TODAY), facts, Delays(), "sam")


@pytest.mark.parametrize(
    ("row", "observed", "obstacles", "verdict", "state"),
    [
        (ROW, OBSERVED, {}, "yes", "open"),
        (ROW, None, {}, "unknown", "unverified"),
        (ROW, None, {"differences": {"account": "held"}}, "no", "lost"),
        (replace(ROW, seen=replace(WRITTEN, email="999-1@no-mail.invalid")), None, {}, "no", "no_password"),
        (replace(ROW, holder="992-7"), None, {}, "unknown", "other_trust"),
        (NEW, None, {}, "not-yet", "waiting"),
        (NEW, None, {"has_question": True}, "no", "question"),
        (NEW, None, {"refused": "email-taken"}, "no", "refused"),
        (replace(NEW, person=Person("1", "employee", same_as="2")), None, {}, "no", "duplicate"),
        (LEAVER, OBSERVED, {}, "yes", "closing"),
        (LEAVER, OBSERVED, {"holds": {"suspensions": "held"}}, "yes", "suspension_held"),
        (LEAVER, OBSERVED, {"holds": {"suspensions": "rejected"}}, "yes", "suspension_declined"),
        (replace(LEAVER, seen=replace(WRITTEN, suspended=True)), OBSERVED, {}, "no", "not_due"),
    ],
)
def test_whether_a_person_can_sign_in(row, observed, obstacles, verdict, state):
    found = answer(row, observed, **obstacles)
    assert (found.verdict, found.state) == (verdict, state)
    assert ("rejected by sam" in found.text) == (state == "suspension_declined")


def test_starter_can_sign_in_exactly_when_the_outcome_says_so():
    emails = ("fern@trust.example", "", "999-1@no-mail.invalid")
    variations = product(emails, ("manual", "nologin", "saml2", ""), ("", "2026-03-02", None), (False, True))
    accounts = [replace(OBSERVED, email=a, auth=b, last_login=c, suspended=d) for a, b, c, d in variations]
    for account, is_shared in product([None, *accounts], (False, True)):
        row = replace(ROW, has_shared_address=is_shared, person=Person("1", "employee", email=emails[0]))
        records = PersonRecords(False, {}, [], [], [], account, [])
        verdicts = judge_person(PersonFacts(row, records), SiteFacts("999", NOW, TODAY))
        misses = [miss for verdict in verdicts for miss in verdict.misses]
        assert answer(row, account, misses).verdict == ("no" if misses else "yes"), account


def test_every_answer_leads_to_a_page_that_exists():
    facts = AccountFacts(LEAVER, OBSERVED, Obstacles(), ())
    delays = (Delays(), Delays(["accounts", "training"]), Delays(lms_error="token-invalid"))
    sign_ins = [answer_sign_in(state, facts, delay, "") for state, delay in product(AccountState, delays)]
    copies = [
        answer_copy(LocatedCopy("1", "k", state), sign_ins[0], delay) for state, delay in product(CopyState, delays)
    ]
    completions = [
        answer_completion(LocatedCompletion("1", "k", state, reference="R"), TODAY) for state in CompletionState
    ]
    paths = [path.removeprefix("/trusts/{vpd}/").partition("{")[0] for method, path in PAGES if method == "GET"]
    for found in (*sign_ins, *copies, *completions):
        assert not found.page or found.page in paths or f"{found.page.rpartition('/')[0]}/" in paths, found
