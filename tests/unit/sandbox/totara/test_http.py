"""The sandbox Totara's HTTP API: one test for each behaviour observed in the real product."""

from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import httpx2
import pytest
import pytest_asyncio

from sandbox.totara.http import API_PATH, TOKEN_PATH, create_app
from sandbox.totara.site import SandboxTotara
from sandbox.totara.users import as_day

CREATE = "mutation($input: core_user_create_user_input!) { core_user_create_user(input: $input) { user { id } } }"
UPDATE = (
    "mutation($target: core_user_user_reference!, $input: core_user_update_user_input!) "
    "{ core_user_update_user(target_user: $target, input: $input) { user { id } } }"
)
USERS = "query($query: core_user_users_query) { core_user_users(query: $query) { items { id } total next_cursor } }"
JOB = (
    "mutation($input: totara_job_create_job_assignment_input!) "
    "{ totara_job_create_job_assignment(input: $input) { job_assignment { id fullname startdate } } }"
)
CHANGE_JOB = (
    "mutation($target: totara_job_job_assignment_reference!, $input: totara_job_update_job_assignment_input!) "
    "{ totara_job_update_job_assignment(target_job: $target, input: $input) { job_assignment { id } } }"
)

Json = dict[str, Any]


class Clock:
    seconds = 1_795_000_000.0

    def __call__(self) -> float:
        return self.seconds


@pytest.fixture
def clock() -> Clock:
    return Clock()


@pytest.fixture
def site(tmp_path: Path, clock: Clock) -> SandboxTotara:
    totara = SandboxTotara(tmp_path / "totara.sqlite", clock=clock)
    totara.define_field("accounttype", "menu", ("TEMP", "PERM"))
    totara.define_field("esrnumber", "text", unique=True)
    totara.define_field("dob", "date")
    return totara


class ApiCaller:
    """A client with a token."""

    def __init__(self, http: httpx2.AsyncClient, token: str) -> None:
        self.http = http
        self.headers = {"Authorization": f"Bearer {token}"}

    async def send(self, body: object) -> Any:
        response = await self.http.post(API_PATH, json=body, headers=self.headers)
        assert response.status_code == 200
        return response.json()

    async def execute(self, document: str, /, **variables: Any) -> Json:
        reply: Json = await self.send({"query": document, "variables": variables})
        return reply

    async def error_message(self, document: str, /, **variables: Any) -> str:
        reply = await self.execute(document, **variables)
        assert "data" not in reply
        return str(reply["errors"][0]["debugMessage"])


@pytest_asyncio.fixture(loop_scope="function")
async def http(site: SandboxTotara) -> AsyncIterator[httpx2.AsyncClient]:
    transport = httpx2.ASGITransport(create_app(site))
    async with httpx2.AsyncClient(transport=transport, base_url="https://totara.example") as client:
        yield client


@pytest_asyncio.fixture(loop_scope="function")
async def caller(http: httpx2.AsyncClient) -> ApiCaller:
    return ApiCaller(http, (await http.post(TOKEN_PATH, data=credentials())).json()["access_token"])


def credentials(secret: str = "invented-secret") -> dict[str, str]:
    return {"grant_type": "client_credentials", "client_id": "esr-bridge", "client_secret": secret}


def person(number: int = 1, **values: Any) -> Json:
    names = {"username": f"gq{number}", "email": f"gq{number}@trust.example", "firstname": "Zoë", "lastname": "Test"}
    return {**names, "idnumber": f"G-{number}", "generate_password": True} | values


def update_many(*keys: str) -> str:
    """Return one document that sets each user's department to its index."""
    parts = [
        f'm{n}: core_user_update_user(target_user: {{idnumber: "{key}"}}, input: {{department: "{n}"}}) '
        "{ user { id } }"
        for n, key in enumerate(keys)
    ]
    return f"mutation {{ {' '.join(parts)} }}"


# Tokens


async def test_a_token_comes_as_text_html(http: httpx2.AsyncClient) -> None:
    reply = await http.post(TOKEN_PATH, data=credentials())
    assert (reply.status_code, reply.headers["content-type"]) == (200, "text/html; charset=utf-8")
    assert set(reply.json()) == {"token_type", "expires_in", "access_token"}


async def test_wrong_secret_is_reported_with_status_200(http: httpx2.AsyncClient) -> None:
    reply = await http.post(TOKEN_PATH, data=credentials("wrong"))
    assert (reply.status_code, reply.json()["error"]) == (200, "invalid_client")


async def test_token_endpoint_needs_a_form_body(http: httpx2.AsyncClient) -> None:
    assert (await http.post(TOKEN_PATH, json=credentials())).json()["error"] == "unsupported_grant_type"
    assert (await http.get(TOKEN_PATH)).json()["error"] == "unsupported_grant_type"


async def test_credentials_may_come_as_basic_authorization(http: httpx2.AsyncClient) -> None:
    reply = await http.post(
        TOKEN_PATH, data={"grant_type": "client_credentials"}, auth=("esr-bridge", "invented-secret")
    )
    assert "access_token" in reply.json()


async def test_a_suspended_service_account_gets_a_token_that_is_of_no_use(
    site: SandboxTotara, http: httpx2.AsyncClient
) -> None:
    site.settings.service_suspended = True
    caller = ApiCaller(http, (await http.post(TOKEN_PATH, data=credentials())).json()["access_token"])
    assert await caller.error_message(USERS) == "API user is invalid."


@pytest.mark.parametrize(
    ("header", "text"),
    [("", "The request did not contain"), ("Bearer wrong", "Missing, expired or invalid"), ("bearer {}", "Missing,")],
)
async def test_without_its_token_a_call_fails_with_status_200(
    http: httpx2.AsyncClient, caller: ApiCaller, header: str, text: str
) -> None:
    caller.headers = {"Authorization": header.format(caller.headers["Authorization"][7:])} if header else {}
    assert (await caller.error_message(USERS)).startswith(text)


# Calls


async def test_another_method_is_400_and_an_outage_503(site: SandboxTotara, http: httpx2.AsyncClient) -> None:
    assert (await http.get(API_PATH)).status_code == 400
    site.settings.out = True
    assert (await http.post(API_PATH, json={})).status_code == 503
    assert (await http.post(TOKEN_PATH)).status_code == 503


async def test_an_error_has_its_text_beside_a_general_message(caller: ApiCaller) -> None:
    await caller.execute(CREATE, input=person())
    reply = await caller.execute(CREATE, input=person())
    error = reply["errors"][0]
    assert error["message"] == reply["error"] == "Internal server error"
    assert error["debugMessage"] == "Username already exists: gq1"
    assert error["extensions"] == {"category": "internal"}


async def test_error_level_none_hides_details_and_developer_adds_a_trace(
    site: SandboxTotara, caller: ApiCaller
) -> None:
    site.settings.error_level = "none"
    error = (await caller.execute(UPDATE, target={"id": "99"}, input={}))["errors"][0]
    assert "debugMessage" not in error
    site.settings.error_level = "developer"
    assert "trace" in (await caller.execute(UPDATE, target={"id": "99"}, input={}))["errors"][0]


async def test_a_wrong_key_repeats_the_whole_input_password_included(caller: ApiCaller) -> None:
    reply = await caller.execute(CREATE, input=person(password="canary-password", nosuch="1"))
    assert "canary-password" in reply["errors"][0]["message"]
    assert reply["errors"][0]["extensions"] == {"category": "graphql"}


async def test_an_unknown_output_field_is_missing_without_an_error(caller: ApiCaller) -> None:
    reply = await caller.execute("query { core_user_users { items { id nosuch } total } }")
    assert set(reply["data"]["core_user_users"]["items"][0]) == {"id"}


async def test_introspection_and_mixed_case_operation_names_are_refused(caller: ApiCaller) -> None:
    reply = await caller.execute("query { __schema { types { name } } }")
    assert reply["errors"][0]["message"] == "GraphQL introspection is not enabled."
    named = await caller.send({"query": USERS, "operationName": "myOp"})
    assert "operationName" in named["errors"][0]["debugMessage"]


# Batches and limits


async def test_a_list_of_documents_is_answered_one_by_one(site: SandboxTotara, caller: ApiCaller) -> None:
    bodies = [{"query": CREATE, "variables": {"input": person(number)}} for number in (1, 1, 2)]
    assert ["data" in result for result in await caller.send(bodies)] == [True, False, True]
    assert len(site.users()) == 2


async def test_mutations_stop_at_the_first_failure_and_return_no_data(site: SandboxTotara, caller: ApiCaller) -> None:
    await caller.execute(CREATE, input=person())
    reply = await caller.execute(update_many("G-1", "nobody", "G-1"))
    assert "data" not in reply
    assert reply["errors"][0]["path"] == ["m1"]
    assert site.users()[0]["department"] == "0"


async def test_complexity_limit_aborts_a_partly_executed_document(site: SandboxTotara, caller: ApiCaller) -> None:
    await caller.execute(CREATE, input=person())
    reply = await caller.execute(update_many(*["G-1"] * 600))
    assert "data" not in reply
    assert reply["errors"][0]["message"] == "Query complexity exceeded maximum allowed complexity of 6000."
    assert reply["errors"][0]["path"] == ["m545"]
    assert site.users()[0]["department"] == "544"


async def test_rate_limit_allows_one_extra_request_and_has_no_retry_after(
    site: SandboxTotara, http: httpx2.AsyncClient, caller: ApiCaller, clock: Clock
) -> None:
    site.settings.points_per_minute = 9
    for status in (200, 200, 429):
        reply = await http.post(API_PATH, json={"query": USERS}, headers=caller.headers)
        assert reply.status_code == status
    assert "retry-after" not in reply.headers
    clock.seconds += 60
    assert (await http.post(API_PATH, json={"query": USERS}, headers=caller.headers)).status_code == 200


async def test_work_is_done_even_if_the_reply_is_lost(
    site: SandboxTotara, http: httpx2.AsyncClient, caller: ApiCaller
) -> None:
    site.settings.lose_replies = 1
    body = {"query": CREATE, "variables": {"input": person()}}
    assert (await http.post(API_PATH, json=body, headers=caller.headers)).status_code == 504
    assert len(site.users()) == 1


# Users


REFUSED = [
    (person(2, username="gq1"), "Username already exists: gq1"),
    (person(2, idnumber="G-1"), "Idnumber already exists: G-1"),
    (person(2, email="gq1@trust.example"), "Email address already exists: gq1@trust.example"),
    (person(2, username="Gq2"), "The username must be in lower case"),
    (person(2, firstname="f" * 101), f"Field {'f' * 101} should be less than 100 characters"),
    (person(2, generate_password=False), "Coding error detected"),
    (person(2, password="Secret-1!"), "You cannot set password and generate password"),
    (person(2, auth="oauth2"), "The authentication plugin dose not support password creation."),
    (person(2, auth="nosuch"), "Auth plugin does not exist: nosuch"),
    (person(2, custom_fields=[{"shortname": "nosuch", "data": "1"}]), "The custom field does not exist."),
    (
        person(2, custom_fields=[{"shortname": "accounttype", "data": "temp"}]),
        "accounttype: You must pass a valid menu",
    ),
    (person(2, custom_fields=[{"shortname": "dob", "data": "1990-02-31"}]), "dob: You must pass valid date values"),
    (person(2, custom_fields=[{"shortname": "esrnumber", "data": "E1"}]), "Custom field errors: \nesrnumber: "),
]


@pytest.mark.parametrize(("values", "text"), REFUSED, ids=[text[:40] for _, text in REFUSED])
async def test_invalid_user_is_rejected_and_not_stored(
    site: SandboxTotara, caller: ApiCaller, values: Json, text: str
) -> None:
    await caller.execute(CREATE, input=person(1, custom_fields=[{"shortname": "esrnumber", "data": "E1"}]))
    assert (await caller.error_message(CREATE, input=values)).startswith(text)
    assert len(site.users()) == 1


async def test_keys_are_case_sensitive(site: SandboxTotara, caller: ApiCaller) -> None:
    await caller.execute(CREATE, input=person())
    other = person(2, idnumber="g-1", email="GQ1@trust.example")
    assert "data" in await caller.execute(CREATE, input=other)
    assert len(site.users()) == 2


async def test_the_idnumber_of_a_user_deleted_in_part_is_still_taken(site: SandboxTotara, caller: ApiCaller) -> None:
    site.add_user(username="gone", idnumber="G-1", deleted=1)
    assert await caller.error_message(CREATE, input=person()) == "Idnumber already exists: G-1"


@pytest.mark.parametrize("target", [{"idnumber": "nobody"}, {"idnumber": ""}, {}, {"id": "4", "username": "admin"}])
async def test_all_unmatched_references_give_the_same_error(caller: ApiCaller, target: Json) -> None:
    await caller.execute(CREATE, input=person())
    text = await caller.error_message(UPDATE, target=target, input={})
    assert text.startswith("There was a problem finding a single user record match")


async def test_sso_user_can_be_updated_but_auth_cannot_be_set_to_sso(site: SandboxTotara, caller: ApiCaller) -> None:
    site.add_user(username="sso", idnumber="G-9", auth="oauth2")
    assert "data" in await caller.execute(UPDATE, target={"idnumber": "G-9"}, input={"firstname": "New"})
    await caller.execute(CREATE, input=person())
    assert "dose not" in await caller.error_message(UPDATE, target={"idnumber": "G-1"}, input={"auth": "oauth2"})


async def test_null_idnumber_or_empty_input_changes_nothing(site: SandboxTotara, caller: ApiCaller) -> None:
    await caller.execute(CREATE, input=person())
    before = site.users()
    assert "data" in await caller.execute(UPDATE, target={"idnumber": "G-1"}, input={})
    assert site.users() == before
    await caller.execute(UPDATE, target={"idnumber": "G-1"}, input={"idnumber": None})
    assert site.users()[0]["idnumber"] == "G-1"


async def test_the_service_account_cannot_suspend_itself(caller: ApiCaller) -> None:
    text = await caller.error_message(UPDATE, target={"username": "apiservice"}, input={"suspended": True})
    assert text.startswith("A service account user is not allowed to suspend itself")


async def test_the_administrator_can_be_changed_like_anybody(caller: ApiCaller) -> None:
    assert "data" in await caller.execute(UPDATE, target={"username": "admin"}, input={"firstname": "New"})


async def test_emails_are_hidden_and_api_users_are_not_owned_by_hr_import(
    site: SandboxTotara, caller: ApiCaller
) -> None:
    await caller.execute(CREATE, input=person())
    reply = await caller.execute("query { core_user_users { items { email } } }")
    assert {user["email"] for user in reply["data"]["core_user_users"]["items"]} == {None}
    assert site.users()[0]["totarasync"] == 0


@pytest.mark.parametrize("done", [True, False])
async def test_lost_race_is_a_database_error_whether_or_not_user_exists(
    site: SandboxTotara, caller: ApiCaller, done: bool
) -> None:
    site.settings.write_errors = 2 if done else 1
    assert await caller.error_message(CREATE, input=person()) == "Error writing to database"
    assert len(site.users()) == int(done)


@pytest.mark.parametrize(
    ("zone", "winter", "summer"),
    [
        ("Europe/London", "1990-02-02", "2000-06-15"),
        ("UTC", "1990-02-02", "2000-06-16"),
        ("America/New_York", "1990-02-02", "2000-06-16"),
        ("Europe/Paris", "1990-02-01", "2000-06-15"),
    ],
)
async def test_profile_dates_are_a_day_late_unless_the_service_account_is_ahead_of_utc(
    site: SandboxTotara, caller: ApiCaller, zone: str, winter: str, summer: str
) -> None:
    site.settings.service_zone = zone
    stored = []
    for number, day in enumerate(("1990-02-01", "2000-06-15")):
        await caller.execute(CREATE, input=person(number, custom_fields=[{"shortname": "dob", "data": day}]))
        stored.append(as_day(site.users()[number]["fields"]["dob"]))
    assert stored == [winter, summer]


# Lists


def page(limit: int, cursor: str = "", column: str = "id") -> Json:
    return {"pagination": {"limit": limit, "cursor": cursor}, "sort": [{"column": column, "direction": "ASC"}]}


async def list_all_ids(caller: ApiCaller, column: str) -> list[str]:
    ids: list[str] = []
    cursor = ""
    while True:
        listed = (await caller.execute(USERS, query=page(10, cursor, column)))["data"]["core_user_users"]
        ids += [user["id"] for user in listed["items"]]
        cursor = listed["next_cursor"]
        if not cursor:
            return ids


async def test_paging_by_id_is_complete_but_by_timemodified_skips_users(site: SandboxTotara, caller: ApiCaller) -> None:
    for number in range(60):
        site.add_user(username=f"u{number}", timemodified=1000 + number // 25)
    assert len(await list_all_ids(caller, "id")) == 63
    assert len(await list_all_ids(caller, "timemodified")) < 63


async def test_missing_capability_hides_all_other_users(site: SandboxTotara, caller: ApiCaller) -> None:
    site.add_user(username="other", idnumber="G-1")
    site.settings.capabilities -= {"moodle/user:viewdetails", "moodle/user:viewalldetails"}
    listed = (await caller.execute(USERS))["data"]["core_user_users"]
    assert (len(listed["items"]), listed["total"]) == (1, 1)


async def test_a_list_can_be_sorted_by_one_column_only(caller: ApiCaller) -> None:
    query = {"sort": [{"column": "id"}, {"column": "username"}]}
    assert "more than one column" in await caller.error_message(USERS, query=query)


# Job assignments


async def test_a_job_assignment_is_made_changed_and_cleared(site: SandboxTotara, caller: ApiCaller) -> None:
    await caller.execute(CREATE, input=person())
    site.add_item("position", "P1")
    assignment = {
        "idnumber": "J1",
        "user": {"idnumber": "G-1"},
        "position": {"idnumber": "P1"},
        "start_date": "2026-06-01",
    }
    created = (await caller.execute(JOB, input=assignment))["data"]["totara_job_create_job_assignment"][
        "job_assignment"
    ]
    assert created["fullname"] == "Unnamed job assignment (ID: J1)"
    assert created["startdate"] == 1_780_268_400  # midnight in London
    await caller.execute(CHANGE_JOB, target={"idnumber": "J1"}, input={"position": None})
    assert site.jobs("G-1")[0]["position_key"] is None
    assert site.jobs("G-1")[0]["totarasync"] == 0


@pytest.mark.parametrize(
    ("values", "text"),
    [
        ({"idnumber": "J1"}, "Tried to create job assignment idnumber which is not unique for this user"),
        ({"position": {"idnumber": "NO"}}, "Position reference not found"),
        ({"organisation": {"idnumber": "NO"}}, "Organisation reference not found"),
        ({"manager": {"idnumber": "NO"}}, "Manager reference not found"),
        ({"manager": {"idnumber": "J1"}}, "The user cannot be assigned as their own manager."),
        ({"start_date": 20, "end_date": 10}, "The start date can not be later than the end date."),
        ({"user": {"idnumber": "NO"}}, "There was a problem finding a single user record match"),
    ],
)
async def test_invalid_job_assignment_is_rejected(caller: ApiCaller, values: Json, text: str) -> None:
    await caller.execute(CREATE, input=person())
    assignment: Json = {"idnumber": "J1", "user": {"idnumber": "G-1"}}
    await caller.execute(JOB, input=assignment)
    assert (await caller.error_message(JOB, input=assignment | {"idnumber": "J2"} | values)).startswith(text)


async def test_unknown_and_forbidden_job_assignments_give_the_same_error(
    site: SandboxTotara, caller: ApiCaller
) -> None:
    await caller.execute(CREATE, input=person())
    unknown = await caller.error_message(CHANGE_JOB, target={"idnumber": "J1"}, input={})
    await caller.execute(JOB, input={"idnumber": "J1", "user": {"idnumber": "G-1"}})
    site.settings.capabilities -= {"totara/hierarchy:assignuserposition"}
    assert await caller.error_message(CHANGE_JOB, target={"idnumber": "J1"}, input={}) == unknown
