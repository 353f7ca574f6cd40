"""The desired LMS account, and the steps that reconcile the LMS with it."""

from dataclasses import replace
from datetime import date

import pytest
from hypothesis import given
from hypothesis import strategies as st

from services.outbound.model.accounts import AccountRow, MatchState
from services.outbound.model.changes import SiteAbilities
from services.outbound.model.drift import DifferenceCode, Drift, EditedValue
from services.outbound.model.keys import make_idnumber
from services.outbound.model.limits import NoLimit
from services.outbound.model.matches import StoredMatch
from services.outbound.rules.accounts.account_changes import decide_account, decide_with_taken_values
from services.outbound.rules.accounts.account_values import build_desired_account, build_update
from services.outbound.rules.desired_state import desired_account
from shared.config.accounts import AccountPolicy
from shared.events import Person, PersonState
from shared.lms.writer_port import Account
from tests.support.trust_settings import build_trust_config

DAY = date(2026, 3, 3)
POLICY = AccountPolicy()
TRUST = build_trust_config(
    {"vpd": "999", "lms": {"driver": "moodle-rest", "url": "https://lms.example", "token_file": "token"}}
)
ZOE = Person(
    person_id="9000001",
    state="employee",
    employee_number="2990 0012A",
    first_name="Zoë",
    last_name="O'Placeholder",
    email="Zoe@Trust.example",
)
ACCOUNT = desired_account("999", ZOE, POLICY, DAY)


def person(state: PersonState = "employee", *, number: str = "2990 0012A", email: str = "Zoe@Trust.example") -> Person:
    return Person(
        person_id="9000001",
        state=state,
        employee_number=number,
        first_name="Zoë",
        last_name="O'Placeholder",
        email=email,
    )


def account_for(subject: Person, policy: AccountPolicy = POLICY) -> Account:
    return desired_account("999", subject, policy, DAY)


def test_an_account_is_keyed_by_trust_and_person() -> None:
    assert make_idnumber("999", "9000001") == "999-9000001"
    assert make_idnumber("998", "9000001") != make_idnumber("999", "9000001")


def test_an_employee_has_a_permanent_account_with_their_own_names() -> None:
    assert account_for(person()) == Account(
        idnumber="999-9000001",
        username="29900012a",
        first_name="Zoë",
        last_name="O'Placeholder",
        email="Zoe@Trust.example",
        account_type="PERM",
    )


def test_an_applicant_has_a_temporary_account_under_the_person_id() -> None:
    account = account_for(person("applicant"))
    assert (account.account_type, account.username, account.suspended) == ("TEMP", "999-9000001", False)


def test_hiring_keeps_the_key_of_the_account() -> None:
    assert account_for(person("applicant")).idnumber == account_for(person()).idnumber


@pytest.mark.parametrize(
    ("source", "username"),
    [("employee_number", "29900012a"), ("email", "zoe@trust.example"), ("person_id", "999-9000001")],
)
def test_the_trust_decides_what_the_user_name_is_taken_from(source: str, username: str) -> None:
    policy = AccountPolicy.model_validate({"username": source})
    assert account_for(person(), policy).username == username


@pytest.mark.parametrize("source", ["employee_number", "email"])
def test_a_user_name_falls_back_to_the_person_id(source: str) -> None:
    policy = AccountPolicy.model_validate({"username": source})
    assert account_for(person(number="", email=""), policy).username == "999-9000001"


@pytest.mark.parametrize(
    ("address", "current", "expected"),
    [
        ("Þóra@trust.example", None, "thora@trust.example"),
        ("Þóra@trust.example", "ora@trust.example", "ora@trust.example"),
        ("Þóra.Mockford@trust.example", "ora@trust.example", "thora.mockford@trust.example"),
        ("thora@trust.example", "ora@trust.example", "thora@trust.example"),
    ],
)
def test_a_user_name_is_spelt_in_ascii_and_an_account_keeps_its_spelling(address, current, expected) -> None:
    trust = TRUST.model_copy(update={"accounts": AccountPolicy(username="email")})
    seen = current and replace(ACCOUNT, username=current)
    desired, _ = build_desired_account(trust, AccountRow(ZOE.person_id, 1, person(email=address), seen), DAY)
    assert desired.username == expected


def test_person_without_email_gets_an_undeliverable_address() -> None:
    assert account_for(person(email="")).email == "999-9000001@no-mail.invalid"


@pytest.mark.parametrize(
    ("state", "suspended"),
    [("applicant", False), ("employee", False), ("leaver", True), ("unknown", True), ("out_of_scope", True)],
)
def test_accounts_of_those_who_are_gone_are_suspended(state: PersonState, suspended: bool) -> None:
    assert account_for(person(state)).suspended is suspended


def test_a_trust_may_keep_leavers_accounts_open_but_not_those_of_people_out_of_scope() -> None:
    keep = AccountPolicy(suspend_on_termination=False)
    assert not account_for(person("leaver"), keep).suspended
    assert account_for(person("out_of_scope"), keep).suspended


def decide(seen, subject=ZOE, matched=MatchState.NEW):
    return decide_account(TRUST, AccountRow(subject.person_id, 1, subject, seen, matched), SiteAbilities(), DAY)


def list_steps(seen, subject=ZOE):
    return [(step.operation, step.after) for step in decide(seen, subject).steps]


def test_missing_account_is_created() -> None:
    assert list_steps(None) == [("ensure_account", ACCOUNT)]


def test_an_account_is_never_made_only_to_be_suspended() -> None:
    assert list_steps(None, person("leaver")) == []


def test_up_to_date_account_needs_no_step() -> None:
    assert list_steps(ACCOUNT) == []


def test_changed_details_update_the_account() -> None:
    assert list_steps(replace(ACCOUNT, email="old@trust.example")) == [("update_account", ACCOUNT)]


def test_suspending_changes_nothing_else_of_the_account() -> None:
    removed, suspended = Person(ZOE.person_id, "unknown"), replace(ACCOUNT, suspended=True)
    assert list_steps(ACCOUNT, removed) == [("suspend", suspended)]
    assert list_steps(suspended, removed) == []


def test_a_rehired_persons_account_is_reactivated_and_then_brought_up_to_date() -> None:
    current = replace(ACCOUNT, email="old@trust.example", suspended=True)
    assert list_steps(current) == [("reactivate", replace(current, suspended=False)), ("update_account", ACCOUNT)]
    assert [step.purpose for step in decide(current).steps] == ["reopens", "final"]


people = st.builds(
    Person,
    person_id=st.just("9000001"),
    state=st.sampled_from(["applicant", "employee", "leaver"]),
    employee_number=st.sampled_from(["a", "b"]),
    first_name=st.just("Zoë"),
    last_name=st.sampled_from(["Placeholder", "Other"]),
    email=st.just("z@trust.example"),
)


@given(people, st.none() | people.map(account_for))
def test_any_account_reaches_the_desired_state_in_two_steps(subject: Person, seen: Account | None) -> None:
    wanted, decision = account_for(subject), decide(seen, subject)
    assert [step.operation for step in decision.steps[:-1]] in ([], ["reactivate"])
    assert all(step.after != step.before for step in decision.steps)
    assert list_steps(decision.account, subject) == []
    if decision.account is None:
        assert wanted.suspended
    elif wanted.suspended:
        assert decision.account.suspended
    else:
        assert decision.account == wanted


EDITS = (EditedValue("first_name", "Zo", "Zoë"), EditedValue("last_name", "Edited", "O'Placeholder"))
HELD = Drift(ZOE.person_id, DifferenceCode.ACCOUNT_CHANGED, reference="first_name, last_name", values=EDITS)
EDITED = AccountRow(ZOE.person_id, 1, ZOE, ACCOUNT, drift=[HELD], edits=HELD)


def test_update_repeats_held_edits_but_records_the_bridges_values() -> None:
    wanted = replace(ACCOUNT, email="new@trust.example")
    update = build_update(EDITED, wanted, NoLimit.REVIEWED)
    assert update.after == replace(wanted, first_name="Zo", last_name="Edited")
    assert (update.written, update.overwrites) == (wanted, None)


def test_update_repeats_an_edit_that_was_read_from_a_linked_account() -> None:
    update = build_update(replace(EDITED, seen=replace(ACCOUNT, first_name="Zo")), ACCOUNT, NoLimit.REVIEWED)
    assert (update.after.first_name, update.overwrites) == ("Zo", None)


def test_news_from_esr_replaces_a_held_edit_and_keeps_the_old_value() -> None:
    update = build_update(EDITED, replace(ACCOUNT, last_name="Married"), NoLimit.REVIEWED)
    assert (update.after.first_name, update.after.last_name) == ("Zo", "Married")
    assert update.overwrites == replace(HELD, reference="last_name", values=(("last_name", "Edited", "Married"),))


def decide_taken(decision, holders, excluded=None):
    match = None if excluded is None else StoredMatch(ZOE.person_id, 1, "new", "decided", (), excluded=excluded)
    return decide_with_taken_values(TRUST, decision, holders, match, SiteAbilities(), DAY)


@pytest.mark.parametrize("excluded", [None, ("8",)])
def test_new_account_with_a_taken_value_is_refused_until_its_holder_is_ruled_out(excluded) -> None:
    decision, code = decide_taken(decide(None), {"email": "7"}, excluded)
    assert (decision.steps, code) == ([], "email-taken")


@pytest.mark.parametrize(("matched", "excluded"), [(MatchState.NEW, ("7",)), (MatchState.OWN, None)])
def test_values_of_someone_elses_account_get_stand_ins_and_no_message(matched, excluded) -> None:
    decision, code = decide_taken(decide(None, matched=matched), {"email": "7", "username": "7"}, excluded)
    (step,) = decision.steps
    assert (step.after.username, step.after.email) == ("999-9000001", "999-9000001@no-mail.invalid")
    assert (step.emails, code) == ((), "")


def test_steps_before_the_refused_one_are_still_taken() -> None:
    rehire = decide(replace(ACCOUNT, username="old", email="old@trust.example", suspended=True))
    decision, code = decide_taken(rehire, {"email": "7", "username": "7"})
    assert ([step.operation for step in decision.steps], code) == (["reactivate"], "username-taken")
