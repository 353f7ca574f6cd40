"""The sandbox Moodle creates and updates accounts as the real one was observed to."""

from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import httpx2
import pytest
import pytest_asyncio

from sandbox.moodle.access import CAPABILITIES
from sandbox.moodle.http import create_app
from sandbox.moodle.site import SERVICE_ACCOUNT, TOKEN, SandboxMoodle

INVALID_PARAMETER = {
    "exception": "invalid_parameter_exception",
    "errorcode": "invalidparameter",
    "message": "Invalid parameter value detected",
}
DATABASE_ERROR = {
    "exception": "dml_write_exception",
    "errorcode": "dmlwriteexception",
    "message": "Error writing to database",
}
VALID_PASSWORD = "Passw0rd!x"
CREATE = "core_user_create_users"
UPDATE = "core_user_update_users"
Call = Any


def user(name: str = "u1", /, **values: str) -> dict[str, str]:
    defaults = {
        "username": name,
        "password": VALID_PASSWORD,
        "firstname": "A",
        "lastname": "B",
        "email": f"{name}@t.example",
    }
    return {key: value for key, value in (defaults | values).items() if value != "-"}


def form(*users: dict[str, str], custom: tuple[tuple[str, str], ...] = ()) -> dict[str, str]:
    pairs = {f"users[{index}][{key}]": value for index, account in enumerate(users) for key, value in account.items()}
    for number, (name, value) in enumerate(custom):
        pairs[f"users[0][customfields][{number}][type]"] = name
        pairs[f"users[0][customfields][{number}][value]"] = value
    return pairs


@pytest.fixture
def moodle(tmp_path: Path) -> SandboxMoodle:
    return SandboxMoodle(tmp_path / "moodle.sqlite")


@pytest_asyncio.fixture(loop_scope="function")
async def call(moodle: SandboxMoodle) -> AsyncIterator[Call]:
    transport = httpx2.ASGITransport(create_app(moodle))
    async with httpx2.AsyncClient(transport=transport, base_url="https://moodle.example") as client:

        async def call_function(function: str, pairs: dict[str, str]) -> Any:
            head = {"wstoken": TOKEN, "wsfunction": function, "moodlewsrestformat": "json"}
            response = await client.post("/webservice/rest/server.php", data=head | pairs)
            assert response.status_code == 200
            return response.json()

        yield call_function


def row(moodle: SandboxMoodle, username: str = "u1") -> dict[str, Any]:
    (match,) = [account for account in moodle.accounts() if account["username"] == username]
    return match


def usernames(moodle: SandboxMoodle) -> set[str]:
    return {account["username"] for account in moodle.accounts()} - {"admin", "guest", "svc.bridge"}


async def test_created_accounts_are_answered_in_the_order_asked(call: Call) -> None:
    assert await call(CREATE, form(user("u2"), user("u1"))) == [
        {"id": 4, "username": "u2"},
        {"id": 5, "username": "u1"},
    ]


@pytest.mark.parametrize(
    "changed",
    [
        {"username": "UPPER"},
        {"username": "a b"},
        {"username": "a+b"},
        {"username": ""},
        {"email": "notanemail"},
        {"email": ""},
        {"email": "ok@localhost"},
        {"email": "zoë@t.example"},
        {"email": f"{'x' * 65}@t.example"},
        {"email": " a@t.example"},
        {"email": "-"},
        {"firstname": " "},
        {"lastname": ""},
        {"lastname": "Al <b>x</b>"},
        {"lastname": "A<B"},
        {"lastname": "x <"},
        {"lastname": "nul\0"},
        {"password": "-"},
        {"password": "-", "auth": "nologin"},
        {"auth": "saml2"},
        {"auth": ""},
        {"lang": "xx"},
        {"suspended": "1"},
        {"createpassword": "true"},
        {"country": "G1"},
    ],
)
async def test_a_creation_that_breaks_a_rule_is_refused_without_a_reason(
    call: Call, moodle: SandboxMoodle, changed: dict[str, str]
) -> None:
    assert await call(CREATE, form(user(**changed))) == INVALID_PARAMETER
    assert usernames(moodle) == set()


@pytest.mark.parametrize(
    "changed",
    [
        {"username": "mail.user@ex-ample.org"},
        {"email": "o'brien@t.example"},
        {"email": "MiXed@T.example"},
        {"firstname": "  Pad "},
        {"lastname": "a\tb\nc"},
        {"lastname": "O'Brien-Łukasz & Co 🚒"},
        {"lastname": "A < B"},
        {"lastname": "e\u0301"},
        {"idnumber": " EMP 7/é "},
        {"idnumber": "<b>EMP</b>"},
        {"password": "-", "createpassword": "1"},
        {"password": "-", "auth": "oauth2"},
        {"password": "-", "auth": "ldap"},
        {"timezone": "Mars/Base"},
    ],
)
async def test_accepted_values_are_stored_unchanged(call: Call, moodle: SandboxMoodle, changed: dict[str, str]) -> None:
    (created,) = await call(CREATE, form(user(**changed)))
    stored = next(account for account in moodle.accounts() if account["id"] == created["id"])
    expected = {name: value for name, value in changed.items() if name not in ("password", "createpassword")}
    assert {name: stored[name] for name in expected} == expected


@pytest.mark.parametrize(
    ("name", "most"), [("username", 100), ("firstname", 100), ("lastname", 100), ("idnumber", 255), ("phone1", 20)]
)
async def test_one_character_too_many_is_a_database_error(call: Call, name: str, most: int) -> None:
    assert "id" in (await call(CREATE, form(user(**{name: "x" * most}))))[0]
    assert await call(CREATE, form(user("u2", **{name: "x" * (most + 1)}))) == DATABASE_ERROR


async def test_an_idnumber_can_be_given_to_several_people(call: Call, moodle: SandboxMoodle) -> None:
    await call(CREATE, form(user("u1", idnumber="7")))
    assert "id" in (await call(CREATE, form(user("u2", idnumber="7"))))[0]
    assert [account["idnumber"] for account in moodle.accounts()].count("7") == 2


@pytest.mark.parametrize("changed", [{"email": "other@t.example"}, {"username": "u2", "email": "U1@T.EXAMPLE"}])
async def test_creation_rejects_a_taken_username_or_email_in_any_case(call: Call, changed: dict[str, str]) -> None:
    await call(CREATE, form(user("u1")))
    assert await call(CREATE, form(user(**{"username": "u1"} | changed))) == INVALID_PARAMETER


@pytest.mark.parametrize("second", [user("u1", email="x@t.example"), user("BAD"), user("u2", firstname="x" * 101)])
async def test_a_creation_is_all_or_nothing(call: Call, moodle: SandboxMoodle, second: dict[str, str]) -> None:
    assert "exception" in await call(CREATE, form(user("u1"), second, user("u3")))
    assert usernames(moodle) == set()


async def test_a_password_against_the_policy_has_html_in_its_code(call: Call, moodle: SandboxMoodle) -> None:
    response = await call(CREATE, form(user(password="short")))
    assert response["exception"] == "moodle_exception"
    assert response["errorcode"].startswith("<div>")
    assert usernames(moodle) == set()


async def test_a_password_that_moodle_makes_must_be_changed(call: Call, moodle: SandboxMoodle) -> None:
    await call(CREATE, form(user(password="-", createpassword="1")))
    assert row(moodle)["preferences"] == '{"auth_forcepasswordchange": "1"}'


async def test_unknown_country_is_stored_as_zero(call: Call, moodle: SandboxMoodle) -> None:
    await call(CREATE, form(user(country="XX")))
    assert row(moodle)["country"] == "0"


async def test_losing_a_race_for_a_username_is_a_database_error(call: Call, moodle: SandboxMoodle) -> None:
    moodle.faults.rivals = [{"idnumber": "another"}]
    assert await call(CREATE, form(user("u1", idnumber="7"))) == DATABASE_ERROR
    assert row(moodle)["idnumber"] == "another"


async def test_race_with_a_different_username_creates_a_duplicate(call: Call, moodle: SandboxMoodle) -> None:
    moodle.faults.rivals = [{"username": "u2"}]
    assert "id" in (await call(CREATE, form(user("u1", idnumber="7"))))[0]
    assert [(account["email"], account["idnumber"]) for account in moodle.accounts()].count(("u1@t.example", "7")) == 2


# Changes


@pytest.fixture
def two(moodle: SandboxMoodle) -> SandboxMoodle:
    for name in ("u1", "u2"):
        moodle.add_account(username=name, firstname="A", lastname="B", email=f"{name}@t.example", idnumber=name)
    return moodle


async def test_update_returns_only_warnings_and_always_counts_as_a_change(call: Call, two: SandboxMoodle) -> None:
    assert await call(UPDATE, form({"id": "4", "lastname": "B"}, {"id": "5"})) == {"warnings": []}
    assert (row(two)["changes"], row(two, "u2")["changes"]) == (1, 1)


@pytest.mark.parametrize(
    ("values", "code"),
    [
        ({"id": "99"}, "invaliduserid"),
        ({"id": "-1"}, "invaliduserid"),
        ({"id": "1", "lastname": "X"}, "usernotupdatedguest"),
        ({"id": "2", "lastname": "X"}, "usernotupdatedadmin"),
        ({"id": "4", "email": "U2@T.example", "suspended": "1"}, "useremailduplicate"),
        ({"id": "4", "email": "none"}, "useremailinvalid"),
        ({"id": "4", "email": ""}, "useremailinvalid"),
        ({"id": "4", "username": "u2"}, "dmlwriteexception"),
        ({"id": "4", "firstname": "x" * 101, "suspended": "1"}, "dmlwriteexception"),
    ],
)
async def test_failed_update_warns_by_id_and_leaves_the_account_unchanged(
    call: Call, two: SandboxMoodle, values: dict[str, str], code: str
) -> None:
    response = await call(UPDATE, form(values, {"id": "5", "lastname": "New"}))
    (warning,) = response["warnings"]
    assert (warning["item"], warning["itemid"], warning["warningcode"]) == ("user", int(values["id"]), code)
    assert row(two, "u2")["lastname"] == "New"
    assert (row(two)["changes"], row(two)["suspended"]) == (0, 0)


async def test_a_deleted_account_cannot_be_changed(call: Call, two: SandboxMoodle) -> None:
    two.delete(4)
    response = await call(UPDATE, form({"id": "4", "lastname": "X"}))
    assert response["warnings"][0]["warningcode"] == "usernotupdateddeleted"


@pytest.mark.parametrize(
    "values",
    [
        {"id": "5", "suspended": "true"},
        {"id": "5", "suspended": "2"},
        {"id": "5", "suspended": ""},
        {"id": "5", "username": "UPPER"},
        {"id": "5", "lastname": "<b>"},
        {"id": "5", "auth": "saml2"},
        {"id": "5", "unknown": "1"},
        {"id": "abc"},
        {"lastname": "X"},
    ],
)
async def test_a_change_of_the_wrong_type_refuses_the_whole_call_before_any_work(
    call: Call, two: SandboxMoodle, values: dict[str, str]
) -> None:
    assert await call(UPDATE, form({"id": "4", "lastname": "New"}, values)) == INVALID_PARAMETER
    assert row(two)["lastname"] == "B"


async def test_a_bad_password_hides_the_outcome_of_the_others_which_are_changed(call: Call, two: SandboxMoodle) -> None:
    response = await call(
        UPDATE, form({"id": "4", "password": "short", "lastname": "X"}, {"id": "5", "lastname": "New"})
    )
    assert response["errorcode"] == "invalidresponse"
    assert (row(two)["lastname"], row(two, "u2")["lastname"]) == ("B", "New")


async def test_a_change_may_blank_names_and_username(call: Call, two: SandboxMoodle) -> None:
    blank = {"firstname": "", "lastname": "", "username": ""}
    assert await call(UPDATE, form({"id": "4", **blank})) == {"warnings": []}
    assert row(two, "")["firstname"] == ""


async def test_a_change_may_take_an_idnumber_that_another_has(call: Call, two: SandboxMoodle) -> None:
    assert await call(UPDATE, form({"id": "4", "idnumber": "u2"})) == {"warnings": []}
    assert row(two)["idnumber"] == "u2"


async def test_suspension_ends_open_sessions_and_nologin_does_not(call: Call, two: SandboxMoodle) -> None:
    two.sign_in(4)
    two.sign_in(5)
    await call(UPDATE, form({"id": "4", "suspended": "1"}, {"id": "5", "auth": "nologin"}))
    assert (two.signed_in(4), two.signed_in(5)) == (False, True)
    assert row(two)["suspended"] == 1


async def test_the_service_account_can_lock_itself_out(call: Call, moodle: SandboxMoodle) -> None:
    assert await call(UPDATE, form({"id": str(SERVICE_ACCOUNT), "suspended": "1"})) == {"warnings": []}
    assert (await call(UPDATE, form({"id": "4"})))["errorcode"] == "wsaccessusersuspended"


async def test_last_of_two_updates_to_one_account_wins(call: Call, two: SandboxMoodle) -> None:
    await call(UPDATE, form({"id": "4", "lastname": "First"}, {"id": "4", "lastname": "Last"}))
    assert row(two)["lastname"] == "Last"


@pytest.mark.parametrize("capability", [CREATE, UPDATE])
async def test_parameters_are_validated_before_capabilities(call: Call, moodle: SandboxMoodle, capability: str) -> None:
    moodle.allow(*[name for name in CAPABILITIES if not name.startswith(("moodle/user:create", "moodle/user:update"))])
    valid = user() if capability == CREATE else {"id": "4"}
    assert (await call(capability, form(valid)))["errorcode"] == "nopermissions"
    assert await call(capability, form({"unknown": "1"})) == INVALID_PARAMETER


# Profile fields


@pytest.fixture
def fields(two: SandboxMoodle) -> SandboxMoodle:
    two.add_field("kind", "menu", options=["TEMP", "PERM"])
    two.add_field("start", "datetime", years=(2000, 2050))
    two.add_field("bank", "checkbox")
    two.add_field("note")
    return two


async def set_fields(call: Call, fields: SandboxMoodle, *custom: tuple[str, str]) -> dict[str, str]:
    assert await call(UPDATE, form({"id": "4"}, custom=custom)) == {"warnings": []}
    stored: dict[str, str] = row(fields)["fields"]
    return stored


async def test_unknown_profile_field_is_silently_ignored(call: Call, fields: SandboxMoodle) -> None:
    assert await set_fields(call, fields, ("Note", "x"), ("nothere", "x")) == {"bank": "0"}


async def test_unknown_menu_value_erases_the_stored_one(call: Call, fields: SandboxMoodle) -> None:
    assert (await set_fields(call, fields, ("kind", "TEMP")))["kind"] == "TEMP"
    assert "kind" not in await set_fields(call, fields, ("kind", "Temp"))


async def test_the_last_of_two_values_for_a_field_wins(call: Call, fields: SandboxMoodle) -> None:
    assert (await set_fields(call, fields, ("note", "1"), ("note", "2")))["note"] == "2"


async def test_a_checkbox_keeps_whatever_it_is_sent(call: Call, fields: SandboxMoodle) -> None:
    assert (await set_fields(call, fields, ("bank", "no")))["bank"] == "no"


@pytest.mark.parametrize(
    ("sent", "kept"),
    [
        ("2026-07-15", "1784070000"),
        ("1784069100", "1783983600"),
        ("2026-07-15T10:00:00", "1784070000"),
        ("15/07/2026", "943920000"),
        ("2026-02-31", "1772496000"),
        ("1999-07-15", "963615600"),
        ("", None),
    ],
)
async def test_a_date_is_kept_as_php_reads_it_and_never_refused(
    call: Call, fields: SandboxMoodle, sent: str, kept: str | None
) -> None:
    assert (await set_fields(call, fields, ("start", sent))).get("start") == kept


async def test_date_is_midnight_in_the_time_zone_of_the_service_account(call: Call, fields: SandboxMoodle) -> None:
    fields.change(SERVICE_ACCOUNT, timezone="Pacific/Auckland")
    assert (await set_fields(call, fields, ("start", "2026-07-15")))["start"] == "1784030400"


async def test_a_field_name_with_a_blank_refuses_the_whole_call(call: Call, fields: SandboxMoodle) -> None:
    assert await call(UPDATE, form({"id": "4"}, custom=(("a b", "x"),))) == INVALID_PARAMETER
