"""The Moodle driver's validation of accounts, and its batching within form limits."""

from dataclasses import replace
from pathlib import Path
from urllib.parse import urlencode
from zoneinfo import ZoneInfo

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sandbox.moodle.accounts import is_email
from sandbox.moodle.errors import MoodleError
from sandbox.moodle.lookups import compile_like
from sandbox.moodle.params import CREATE, build_tree, validate
from shared.lms.products.moodle.accounts import rules as moodle_rules
from shared.lms.products.moodle.accounts.rows import diff_account, parse_users, to_candidate
from shared.lms.products.moodle.accounts.rules import normalise_account, validate_account
from shared.lms.products.moodle.accounts.search import escape_wildcards
from shared.lms.products.moodle.form import (
    MAX_ACCOUNTS_PER_CALL,
    UserEntry,
    batch_entries,
    batch_values,
    fits_in_form,
    users_form,
)
from shared.lms.web_services.client import FIXED_VARIABLE_COUNT
from shared.lms.writer_port import Account, ProfileField

ZOE = Account("999-1", "zoe", "Zoë", "O'Placeholder", "zoe@trust.example", "PERM")
MENUS = {"kind": ("TEMP", "PERM")}


def field(value: str, kind: str, name: str = "kind") -> Account:
    return replace(ZOE, fields=(ProfileField(name, value, kind),))  # type: ignore[arg-type]


@pytest.mark.parametrize(
    ("account", "code"),
    [
        (replace(ZOE, idnumber=""), "idnumber-invalid"),
        (replace(ZOE, idnumber="9\0"), "idnumber-invalid"),
        (replace(ZOE, idnumber="9" * 256), "value-too-long"),
        (replace(ZOE, username="Zoe"), "username-invalid"),
        (replace(ZOE, username=""), "username-invalid"),
        (replace(ZOE, username="z e"), "username-invalid"),
        (replace(ZOE, username="z+e"), "username-invalid"),
        (replace(ZOE, username="zoë"), "username-invalid"),
        (replace(ZOE, username="z" * 101), "value-too-long"),
        (replace(ZOE, username="admin"), "protected-account"),
        (replace(ZOE, username="guest"), "protected-account"),
        (replace(ZOE, first_name="  "), "name-blank"),
        (replace(ZOE, last_name=""), "name-blank"),
        (replace(ZOE, last_name="x" * 101), "value-too-long"),
        (replace(ZOE, middle_names="x" * 256), "value-too-long"),
        (replace(ZOE, first_name="A<B"), "name-invalid"),
        (replace(ZOE, last_name="Al <b>x</b>"), "name-invalid"),
        (replace(ZOE, middle_names="<3"), "name-invalid"),
        (replace(ZOE, last_name="x <"), "name-invalid"),
        (replace(ZOE, last_name="x\0y"), "name-invalid"),
        (replace(ZOE, last_name="x\ud800y"), "name-invalid"),
        (replace(ZOE, email=""), "email-invalid"),
        (replace(ZOE, email="none"), "email-invalid"),
        (replace(ZOE, email="ok@localhost"), "email-invalid"),
        (replace(ZOE, email="zoë@trust.example"), "email-invalid"),
        (replace(ZOE, email=f"{'x' * 65}@trust.example"), "email-invalid"),
        (replace(ZOE, email=f"{'x' * 60}@{'y' * 40}.example"), "value-too-long"),
        (replace(ZOE, email="a@trust..example"), "email-invalid"),
        (replace(ZOE, auth=""), ""),  # it stays as it is
        (replace(ZOE, auth="LDAP"), "auth-invalid"),
        (field("x", "text", "a b"), "field-name-invalid"),
        (field("x\0", "text"), "value-invalid"),
        (field("Temp", "menu"), "menu-value-unknown"),
        (field("TEMP", "menu", "other"), "menu-value-unknown"),
        (field("yes", "checkbox"), "checkbox-invalid"),
        (field("15/07/2026", "date"), "date-invalid"),
        (field("2026-02-31", "date"), "date-invalid"),
        (field("2026-7-1", "date"), "date-invalid"),
        (field("20260701", "date"), "date-invalid"),
        (replace(ZOE, fields=(ProfileField("a", "1"), ProfileField("a", "2"))), "field-twice"),
    ],
)
def test_values_moodle_would_refuse_or_lose_get_a_specific_code(account: Account, code: str) -> None:
    assert validate_account(normalise_account(account), MENUS) == code


@pytest.mark.parametrize(
    "account",
    [
        ZOE,
        replace(ZOE, last_name="A < B > C"),
        replace(ZOE, last_name="  Zoë 李 🚒 "),
        replace(ZOE, username="mail.user@ex-ample.org"),
        replace(ZOE, email="o'brien@trust.example"),
        replace(ZOE, last_name="x" * 100, username="z" * 100, idnumber="9" * 255),
        field("TEMP", "menu"),
        field("", "menu", "other"),
        field("", "date"),
        field("2026-07-15", "date"),
        field("1", "checkbox"),
        field("", "checkbox"),
    ],
)
def test_values_that_moodle_stores_are_valid(account: Account) -> None:
    assert validate_account(normalise_account(account), MENUS) == ""


def test_values_are_composed_and_trimmed_as_moodle_does_neither() -> None:
    normalised = normalise_account(replace(ZOE, first_name=" Zoe\u0308\t", fields=(ProfileField("a", " e\u0301 "),)))
    assert normalised.first_name == "Zoë"
    assert normalised.fields[0].value == "é"


def test_a_menu_value_is_left_as_it_is_because_moodle_compares_it_exactly() -> None:
    assert normalise_account(field(" TEMP", "menu")).fields[0].value == " TEMP"


AWKWARD_TEXT = st.text(st.sampled_from("aZ0<> &'\t\0\ud800é@._-+%\\/李"), max_size=8)


@given(st.tuples(AWKWARD_TEXT, AWKWARD_TEXT, AWKWARD_TEXT, AWKWARD_TEXT, AWKWARD_TEXT))
def test_no_account_that_keeps_the_rules_is_refused_by_moodle_for_its_types(texts: tuple[str, ...]) -> None:
    account = normalise_account(
        Account("999-1", texts[0], texts[1], texts[2], f"{texts[3]}@{texts[4]}.example", "PERM")
    )
    values = {"firstname": account.first_name, "lastname": account.last_name, "email": account.email}
    form = build_tree(users_form([UserEntry({"username": account.username, **values})]))
    try:
        validate(CREATE, form)
        accepted = bool(account.username and account.first_name and account.last_name and is_email(account.email))
    except MoodleError:
        accepted = False
    if validate_account(account, {}) == "":
        assert accepted


@given(st.text(st.sampled_from("a_%\\B"), max_size=6), st.text(st.sampled_from("a_%\\bx"), max_size=6))
def test_an_escaped_text_finds_itself_in_any_case_and_nothing_else(text: str, other: str) -> None:
    assert compile_like(escape_wildcards(text)).fullmatch(text.upper())
    assert bool(compile_like(escape_wildcards(text)).fullmatch(other)) is (text.lower() == other.lower())


ENTRIES = st.lists(
    st.builds(
        lambda values, custom: UserEntry({"id": "1", **dict.fromkeys(values, "x")}, [(name, "v") for name in custom]),
        st.sets(st.sampled_from("abcdefgh")),
        st.lists(st.just("field"), max_size=12),
    ),
    max_size=60,
)


@given(ENTRIES, st.integers(50, 900))
def test_no_form_is_longer_than_the_limit_and_nobody_is_left_out(entries: list[UserEntry], limit: int) -> None:
    numbered = list(enumerate(entries))
    batches = list(batch_entries(numbered, limit))
    assert [item for batch in batches for item in batch] == numbered
    for batch in batches:
        assert 0 < len(batch) <= MAX_ACCOUNTS_PER_CALL
        assert FIXED_VARIABLE_COUNT + len(users_form([entry for _, entry in batch])) <= limit


def test_account_too_large_for_any_form_is_detected() -> None:
    assert fits_in_form(UserEntry({"id": "1"}, [("f", "v")] * 448), 900)
    assert not fits_in_form(UserEntry({"id": "1"}, [("f", "v")] * 449), 900)
    assert not fits_in_form(UserEntry({"id": "1"}, [("f", "x" * 1_000_000)]), 900)


def test_large_values_are_spread_over_forms_that_a_server_reads() -> None:
    entries = [(number, UserEntry({"id": "1"}, [("f", "é" * 30_000)])) for number in range(6)]
    batches = list(batch_entries(entries, 900))
    assert [len(batch) for batch in batches] == [2, 2, 2]
    assert all(len(urlencode(users_form([entry for _, entry in batch]))) < 1_000_000 for batch in batches)


@given(st.integers(0, 400), st.integers(50, 900))
def test_lookup_values_are_batched_too(number: int, limit: int) -> None:
    values = [str(item) for item in range(number)]
    batches = list(batch_values(values, limit, reserved=2))
    assert [item for batch in batches for item in batch] == values
    assert all(FIXED_VARIABLE_COUNT + 2 + len(batch) <= limit for batch in batches)


@pytest.mark.parametrize(
    ("value", "shown"),
    [("0", {}), ("", {}), ("1784070000", {"dob": "2026-07-15"}), ("1784120700", {"dob": "2026-07-15T14:05:00"})],
)
def test_date_field_is_read_in_the_site_zone_and_zero_is_empty(value: str, shown: dict[str, str]) -> None:
    user = {"id": 7, "customfields": [{"type": "datetime", "shortname": "dob", "value": value}]}
    (row,) = parse_users([user], ZoneInfo("Europe/London"))
    assert row.fields == shown
    assert set(to_candidate(row).fields.values()) <= {"2026-07-15"}
    desired = replace(ZOE, fields=(ProfileField("dob", "2026-07-15", "date"),))
    assert (diff_account(row, desired).custom == []) is (shown == {"dob": "2026-07-15"})


def test_validation_codes_are_documented() -> None:
    manual = (Path(__file__).parents[6] / "docs/reference/lms-codes.md").read_text("utf-8")
    source = Path(moodle_rules.__file__).read_text(encoding="utf-8")
    codes = {word for line in source.splitlines() for word in line.split('"')[1::2] if "-" in word and word.islower()}
    codes = {code for code in codes if code.replace("-", "").isalpha()}
    assert "menu-value-unknown" in codes
    assert {code for code in codes if f"`{code}`" not in manual} == set()
