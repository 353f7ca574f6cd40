"""The desired LMS account, and the steps that reconcile the LMS with it."""

from dataclasses import replace
from datetime import date

import pytest
from hypothesis import given
from hypothesis import strategies as st
from services.outbound.domain import AccountStep, next_step

from services.outbound.model.keys import make_idnumber
from services.outbound.rules.desired_state import desired_account
from shared.config.accounts import AccountPolicy
from shared.events import Person, PersonState
from shared.lms.writer_port import Account

DAY = date(2026, 3, 3)
POLICY = AccountPolicy()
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


def test_missing_account_is_created() -> None:
    assert next_step(ACCOUNT, None) == AccountStep("ensure_account", ACCOUNT)


def test_an_account_is_never_made_only_to_be_suspended() -> None:
    assert next_step(replace(ACCOUNT, suspended=True), None) is None


def test_up_to_date_account_needs_no_step() -> None:
    assert next_step(ACCOUNT, ACCOUNT) is None


def test_changed_details_update_the_account() -> None:
    assert next_step(ACCOUNT, replace(ACCOUNT, email="old@trust.example")) == AccountStep("update_account", ACCOUNT)


def test_suspending_changes_nothing_else_of_the_account() -> None:
    removed = replace(ACCOUNT, first_name="", last_name="", suspended=True)
    step = next_step(removed, ACCOUNT)
    assert step == AccountStep("suspend", replace(ACCOUNT, suspended=True))
    assert next_step(removed, step.account) is None


def test_a_rehired_persons_account_is_reactivated_and_then_brought_up_to_date() -> None:
    current = replace(ACCOUNT, email="old@trust.example", suspended=True)
    first = next_step(ACCOUNT, current)
    assert first == AccountStep("reactivate", replace(current, suspended=False))
    assert not first.is_final
    second = next_step(ACCOUNT, first.account)
    assert second == AccountStep("update_account", ACCOUNT)
    assert second.is_final


accounts = st.builds(
    Account,
    idnumber=st.just("999-9000001"),
    username=st.sampled_from(["a", "b"]),
    first_name=st.just("Zoë"),
    last_name=st.sampled_from(["Placeholder", "Other"]),
    email=st.just("z@trust.example"),
    account_type=st.sampled_from(["TEMP", "PERM"]),
    suspended=st.booleans(),
)


@given(accounts, st.none() | accounts)
def test_any_account_reaches_the_desired_state_in_two_steps(wanted: Account, seen: Account | None) -> None:
    steps: list[AccountStep] = []
    while (step := next_step(wanted, seen)) is not None:
        assert step.account != seen
        steps.append(step)
        seen = step.account
        assert len(steps) <= 2
    assert [step for step in steps[:-1] if step.operation != "reactivate"] == []
    if seen is None:
        assert wanted.suspended
    elif wanted.suspended:
        assert seen.suspended
    else:
        assert seen == wanted
