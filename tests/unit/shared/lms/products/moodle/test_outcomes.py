"""The Moodle driver does nothing twice when responses are lost, broken or not from Moodle."""

import asyncio
import socket
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl
from zoneinfo import ZoneInfo

import httpx2
import pytest
import pytest_asyncio
import uvicorn
from hypothesis import HealthCheck, Phase, given
from hypothesis import settings as hypothesis_settings
from hypothesis import strategies as st

from sandbox.moodle.http import create_app
from sandbox.moodle.site import TOKEN, SandboxMoodle
from shared.errors import LmsBusyError, LmsMisconfiguredError, LmsUnavailableError
from shared.lms.products.moodle.accounts.search import MoodleSearch
from shared.lms.products.moodle.writer import MoodleRest
from shared.lms.web_services.client import MoodleClient
from shared.lms.writer_port import Account, AccountSearchCriteria, OperationResult
from tests.support.waiting import eventually
from tests.unit.shared.lms.conformance.rig_moodle import (
    FIELDS,
    KNOWN,
    ManualClock,
    MoodleHarness,
    create_site,
    open_moodle,
    settings,
)

APPLIED = OperationResult("applied")
LOST = OperationResult("unknown", "outcome-unknown")
NOT_TRIED = OperationResult("unknown", "not-tried")
CREATE = "core_user_create_users"
UPDATE = "core_user_update_users"

ZOE = Account("999-1", "zoe", "Zoë", "O'Placeholder", "zoe@trust.example", "TEMP")
TOM = Account("999-2", "tom", "Tom", "Quote", "tom@trust.example", "PERM")
EVE = Account("999-3", "eve", "Eve", "Example", "eve@trust.example", "PERM")

Operation = Callable[[MoodleRest], Awaitable[Any]]
OPERATIONS: list[Operation] = [
    lambda lms: lms.ensure_account([ZOE]),
    lambda lms: lms.update_account([ZOE]),
    lambda lms: lms.suspend(["999-1"]),
    lambda lms: lms.reactivate(["999-1"]),
    lambda lms: lms.find_account("999-1"),
    lambda lms: lms.find_candidates([AccountSearchCriteria("999-1")]),
    lambda lms: lms.adopt("7", "999-1"),
]


@pytest.fixture
def site(tmp_path: Path) -> SandboxMoodle:
    return create_site(tmp_path)


@pytest_asyncio.fixture(loop_scope="function")
async def it(site: SandboxMoodle) -> AsyncIterator[MoodleHarness]:
    async with open_moodle(site) as harness:
        yield harness


@asynccontextmanager
async def over_a_socket(site: SandboxMoodle) -> AsyncIterator[tuple[MoodleRest, str]]:
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        listener.listen()
        url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        server = uvicorn.Server(uvicorn.Config(create_app(site), log_config=None, access_log=False))
        serving = asyncio.create_task(server.serve(sockets=[listener]))
        lms_settings = settings(url).model_copy(update={"timeout_seconds": 2.0})
        driver = MoodleRest(lms_settings, FIELDS, lambda: TOKEN)
        try:
            yield driver, url
        finally:
            await driver.close()
            server.should_exit = True
            await serving


def count_calls(site: SandboxMoodle, function: str) -> int:
    return [name for name, _ in site.calls].count(function)


def count_accounts(site: SandboxMoodle, idnumber: str = "999-1") -> int:
    return sum(account["idnumber"] == idnumber for account in site.accounts())


# Lost replies, over a real socket


async def test_a_creation_that_timed_out_is_looked_up_and_never_blindly_repeated(site: SandboxMoodle) -> None:
    site.faults.late_commit = 5
    async with over_a_socket(site) as (driver, _):
        assert await driver.ensure_account([ZOE, TOM]) == [LOST, NOT_TRIED]
        assert count_accounts(site) == 0
        assert await driver.ensure_account([ZOE]) == [LOST]
        await eventually(lambda: count_accounts(site) == 1)
        site.faults.late_commit = 0
        # Its middle names may not have been stored, so they are sent again as an update, not a creation.
        assert await driver.ensure_account([ZOE]) == [APPLIED]
    assert count_calls(site, CREATE) == 1
    assert count_accounts(site) == 1


async def test_a_reply_that_breaks_off_is_a_lost_one(site: SandboxMoodle) -> None:
    async with over_a_socket(site) as (driver, _):
        site.faults.lose_replies = 1
        assert await driver.ensure_account([ZOE]) == [LOST]
        assert await driver.ensure_account([ZOE]) == [APPLIED]
        site.faults.lose_replies = 1
        assert await driver.suspend(["999-1"]) == [LOST]
        assert await driver.suspend(["999-1"]) == [APPLIED]
    assert (count_calls(site, CREATE), count_accounts(site)) == (1, 1)


async def test_unreachable_site_is_unavailable_for_every_operation(site: SandboxMoodle) -> None:
    async with over_a_socket(site) as (_, url):
        pass
    driver = MoodleRest(settings(url), FIELDS, lambda: TOKEN)
    for operation in OPERATIONS:
        with pytest.raises(LmsUnavailableError):
            await operation(driver)
    with pytest.raises(LmsUnavailableError):
        await driver.check()
    await driver.close()


# Lost replies, of each operation


async def test_proxy_timeout_leaves_the_outcome_unknown(it: MoodleHarness) -> None:
    it.site.faults.proxy_pages = 1
    assert await it.driver.ensure_account([ZOE]) == [LOST]
    assert await it.driver.ensure_account([ZOE]) == [APPLIED]
    assert count_calls(it.site, CREATE) == 1


async def test_after_a_lost_reply_the_rest_of_a_batch_is_not_tried(it: MoodleHarness) -> None:
    await it.driver.ensure_account([EVE])
    it.site.faults.lose_replies = 1
    batch = [ZOE, TOM, replace(EVE, last_name="New")]
    assert await it.driver.ensure_account(batch) == [LOST, NOT_TRIED, NOT_TRIED]
    assert count_accounts(it.site, "999-2") == 0
    assert await it.driver.ensure_account(batch) == [APPLIED] * 3


async def test_a_lost_change_is_looked_up_and_not_repeated_when_it_was_done(it: MoodleHarness) -> None:
    await it.driver.ensure_account([ZOE])
    it.site.faults.lose_replies = 1
    changed = replace(ZOE, last_name="New")
    assert await it.driver.update_account([changed]) == [LOST]
    assert await it.driver.update_account([changed]) == [APPLIED]
    assert it.account("999-1")["lastname"] == "New"
    assert it.account("999-1")["changes"] == 1


async def test_suspension_is_not_reported_as_applied_after_a_lost_update(it: MoodleHarness) -> None:
    suspended = replace(EVE, suspended=True)
    await it.driver.ensure_account([ZOE, TOM, suspended])
    it.site.faults.lose_replies = 1
    batch = [replace(ZOE, last_name="New"), replace(TOM, suspended=True), suspended]
    assert await it.driver.ensure_account(batch) == [LOST, NOT_TRIED, APPLIED]
    assert await it.driver.ensure_account(batch) == [APPLIED] * 3
    assert it.account("999-2")["suspended"] == 1


class WriteDroppingTransport(httpx2.AsyncBaseTransport):
    """Passes reads through and drops writes with a timeout, so the caller cannot know they did not arrive."""

    def __init__(self, inner: httpx2.AsyncBaseTransport) -> None:
        self.inner = inner
        self.enabled = False

    async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response:
        form = dict(parse_qsl((await request.aread()).decode()))
        if self.enabled and form["wsfunction"] in (CREATE, UPDATE):
            raise httpx2.ReadTimeout("nothing came", request=request)
        return await self.inner.handle_async_request(request)


@pytest.mark.parametrize(
    "operation",
    [
        lambda lms: lms.ensure_account([ZOE]),
        lambda lms: lms.update_account([replace(TOM, last_name="New")]),
        lambda lms: lms.suspend(["999-2"]),
    ],
)
async def test_a_lost_call_is_made_again_only_after_it_can_no_longer_commit(
    site: SandboxMoodle, operation: Operation
) -> None:
    clock = ManualClock()
    transport = WriteDroppingTransport(httpx2.ASGITransport(create_app(site)))
    driver = MoodleRest(settings(), FIELDS, lambda: TOKEN, transport=transport, clock=clock)
    assert await driver.ensure_account([TOM]) == [APPLIED]
    transport.enabled = True
    assert await operation(driver) == [LOST]
    transport.enabled = False
    before = count_calls(site, CREATE), count_calls(site, UPDATE)
    clock.now += driver.commit_delay_seconds - 1
    assert await operation(driver) == [LOST]
    assert (count_calls(site, CREATE), count_calls(site, UPDATE)) == before
    clock.now += 1
    assert await operation(driver) == [APPLIED]
    assert sum(account["idnumber"] == "999-1" for account in site.accounts()) <= 1
    await driver.close()


async def test_a_lost_adoption_is_unknown(it: MoodleHarness) -> None:
    user = it.site.add_account(username="b", firstname="A", lastname="B", email="b@t.example")
    it.site.faults.lose_replies = 1
    assert await it.driver.adopt(str(user), "999-1") == LOST
    assert await it.driver.adopt(str(user), "999-1") == APPLIED


async def test_an_answer_that_fails_moodle_s_own_check_is_looked_up_at_once(it: MoodleHarness) -> None:
    it.site.faults.invalid_responses = 1
    assert await it.driver.ensure_account([ZOE]) == [APPLIED]
    it.site.faults.invalid_responses = 1
    batch = [replace(ZOE, last_name="New"), replace(ZOE, idnumber="999-9")]
    assert await it.driver.update_account(batch) == [APPLIED, OperationResult("rejected", "unknown-account")]
    assert it.account("999-1")["changes"] <= 2
    assert count_calls(it.site, CREATE) == 1


# The site is unavailable, busy or misconfigured


@pytest.mark.parametrize("state", ["sitemaintenance", "maintenance-page", "dbconnectionfailed"])
@pytest.mark.parametrize("operation", OPERATIONS)
async def test_every_kind_of_outage_is_transient(it: MoodleHarness, state: Any, operation: Operation) -> None:
    it.site.faults.state = state
    with pytest.raises(LmsUnavailableError):
        await operation(it.driver)
    with pytest.raises(LmsUnavailableError):
        await it.driver.check()
    it.site.faults.state = ""
    assert await it.driver.ensure_account([ZOE]) == [APPLIED]


@pytest.mark.parametrize("operation", OPERATIONS)
async def test_a_site_that_asks_to_slow_down_is_busy(it: MoodleHarness, operation: Operation) -> None:
    it.site.faults.state = "busy"
    with pytest.raises(LmsBusyError):
        await operation(it.driver)


@pytest.mark.parametrize("operation", OPERATIONS)
async def test_misconfiguration_raises_instead_of_rejecting_accounts(it: MoodleHarness, operation: Operation) -> None:
    it.site.expire_token()
    with pytest.raises(LmsMisconfiguredError, match="access-refused"):
        await operation(it.driver)


# Responses that are not from Moodle


def driver_with_responses(*responses: httpx2.Response | Exception) -> tuple[MoodleRest, list[httpx2.Request]]:
    """Return a driver that gets these responses in order, repeating the last, and its list of requests."""
    requests: list[httpx2.Request] = []

    def respond(request: httpx2.Request) -> httpx2.Response:
        requests.append(request)
        response = responses[min(len(requests), len(responses)) - 1]
        if isinstance(response, Exception):
            raise response
        return response

    return MoodleRest(settings(), FIELDS, lambda: TOKEN, transport=httpx2.MockTransport(respond)), requests


@pytest.mark.parametrize(
    ("response", "error"),
    [
        (httpx2.Response(200, text="<html>sign in</html>"), LmsUnavailableError),
        (httpx2.Response(200, text="<EXCEPTION><ERRORCODE>invalidtoken</ERRORCODE></EXCEPTION>"), LmsUnavailableError),
        (httpx2.Response(500, text="oops"), LmsUnavailableError),
        (httpx2.Response(502, text="oops"), LmsUnavailableError),
        (httpx2.Response(301, headers={"Location": "https://elsewhere.example"}), LmsMisconfiguredError),
        (httpx2.Response(404, text="oops"), LmsMisconfiguredError),
        (httpx2.Response(403), LmsMisconfiguredError),
        (httpx2.Response(200, json={"id": 1}), LmsUnavailableError),
        (httpx2.Response(200, json=[{"name": "x"}]), LmsUnavailableError),
        (httpx2.Response(200, json=None), LmsUnavailableError),
        (httpx2.Response(200, json={"exception": "x", "errorcode": 7}), LmsMisconfiguredError),
        (httpx2.ConnectTimeout("x"), LmsUnavailableError),
        (httpx2.ReadTimeout("x"), LmsUnavailableError),
    ],
)
async def test_unexpected_lookup_response_is_not_treated_as_account_missing(
    response: httpx2.Response | Exception, error: type[Exception]
) -> None:
    driver, requests = driver_with_responses(response)
    with pytest.raises(error):
        await driver.ensure_account([ZOE])
    assert all(b"create_users" not in request.content for request in requests)
    await driver.close()


async def test_the_token_goes_first_into_the_body_of_a_post_and_nowhere_else(it: MoodleHarness) -> None:
    driver, requests = driver_with_responses(httpx2.Response(200, json=[]))
    with pytest.raises(LmsMisconfiguredError):
        await driver.ensure_account([ZOE])
    (request,) = requests
    assert (request.method, str(request.url)) == ("POST", "https://moodle.example/webservice/rest/server.php")
    assert [name for name, _ in parse_qsl(request.content.decode())][:3] == [
        "wstoken",
        "wsfunction",
        "moodlewsrestformat",
    ]
    assert TOKEN not in str(request.headers)
    await driver.close()


async def test_moodle_error_texts_never_reach_exceptions_or_logs(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(0)
    leaking = {
        "exception": "moodle_exception",
        "errorcode": "<div>zoe@trust.example</div>",
        "message": "Email address already exists: zoe@trust.example",
        "debuginfo": "INSERT INTO mdl_user VALUES ('zoe@trust.example')",
    }
    driver, _ = driver_with_responses(httpx2.Response(200, json=leaking))
    with pytest.raises(LmsMisconfiguredError) as caught:
        await driver.ensure_account([ZOE])
    assert "zoe" not in str(caught.value)
    assert "zoe" not in caplog.text
    await driver.close()


async def test_client_never_sends_an_oversized_form() -> None:
    requests: list[httpx2.Request] = []

    def respond(request: httpx2.Request) -> httpx2.Response:
        requests.append(request)
        return httpx2.Response(200, json=[])

    transport = httpx2.MockTransport(respond)
    client = MoodleClient("https://moodle.example", lambda: TOKEN, timeout=1, variables=50, transport=transport)
    assert (await client.exchange(UPDATE, [("a", "b")] * 47)).verdict == "done"
    for form in ([("a", "b")] * 48, [("a", "x" * 1_000_000)]):
        with pytest.raises(LmsMisconfiguredError, match="not sent"):
            await client.exchange(UPDATE, form)
    assert len(requests) == 1
    await client.close()


async def test_accent_insensitive_search_results_are_filtered_again() -> None:
    def respond(_: httpx2.Request) -> httpx2.Response:
        users = [{"id": n, "email": f"{name}@t.example", "lastname": name} for n, name in enumerate(["zoé", "ZOE"])]
        return httpx2.Response(200, json={"users": users, "warnings": []})

    transport = httpx2.MockTransport(respond)
    client = MoodleClient("https://moodle.example", lambda: TOKEN, timeout=1, variables=50, transport=transport)
    search = MoodleSearch(client, KNOWN, ZoneInfo("Europe/London"))
    assert [row.id for row in await search.by_email("zoe@t.example")] == [1]
    assert [row.id for row in await search.by_name("lastname", "Zoe")] == [1]
    await client.close()


async def test_search_with_an_ignored_criterion_raises() -> None:
    body = {"users": [{"id": 7}], "warnings": [{"item": "lastname", "warningcode": "invalidfieldparameter"}]}
    transport = httpx2.MockTransport(lambda _: httpx2.Response(200, json=body))
    client = MoodleClient("https://moodle.example", lambda: TOKEN, timeout=1, variables=50, transport=transport)
    with pytest.raises(LmsMisconfiguredError, match="lastname"):
        await MoodleSearch(client, KNOWN, ZoneInfo("Europe/London")).by_name("lastname", "Zoe")
    await client.close()


async def test_token_is_reread_for_each_call(site: SandboxMoodle) -> None:
    tokens = iter(["wrong", *[TOKEN] * 20])
    transport = httpx2.ASGITransport(create_app(site))
    driver = MoodleRest(settings(), FIELDS, lambda: next(tokens), transport=transport)
    with pytest.raises(LmsMisconfiguredError, match="token-invalid"):
        await driver.find_account(KNOWN)
    assert await driver.find_account(KNOWN)
    await driver.close()


# Everything together

STEPS = st.lists(
    st.tuples(
        st.sampled_from(["ensure", "update", "suspend", "reactivate"]),
        st.sampled_from(["999-1", "999-2"]),
        st.sampled_from(["Old", "New", "Newer"]),
        st.sampled_from(["", "", "lose_replies", "proxy_pages", "invalid_responses", "rival", "away"]),
        st.integers(0, 100),
    ),
    max_size=12,
)


@hypothesis_settings(
    max_examples=20, deadline=None, phases=[Phase.generate], suppress_health_check=[HealthCheck.function_scoped_fixture]
)
@given(STEPS)
async def test_accounts_converge_without_duplicates_despite_failures(
    tmp_path_factory: pytest.TempPathFactory, steps: list[tuple[str, str, str, str, int]]
) -> None:
    async with open_moodle(create_site(tmp_path_factory.mktemp("site"))) as harness:
        for step in steps:
            await _run_step_with_failure(harness, *step)
        harness.clock.now += harness.driver.commit_delay_seconds
        desired = [replace(ZOE, last_name="Last"), replace(TOM, suspended=True)]
        assert await harness.driver.ensure_account(desired) == [APPLIED] * 2
        assert (count_accounts(harness.site, "999-1"), count_accounts(harness.site, "999-2")) == (1, 1)
        assert await harness.driver.reactivate(["999-1"]) == [APPLIED]
        assert (harness.account("999-1")["lastname"], harness.account("999-1")["suspended"]) == ("Last", 0)
        assert (harness.account("999-2")["lastname"], harness.account("999-2")["suspended"]) == ("Quote", 1)


async def _run_step_with_failure(
    harness: MoodleHarness, name: str, idnumber: str, last: str, failure: str, seconds: int
) -> None:
    harness.clock.now += seconds
    faults = harness.site.faults
    faults.rivals = [{}] if failure == "rival" else []
    faults.state = "sitemaintenance" if failure == "away" else ""
    if failure not in ("", "rival", "away"):
        setattr(faults, failure, 1)
    account = replace(ZOE if idnumber == "999-1" else TOM, last_name=last)
    operations: dict[str, Operation] = {
        "ensure": lambda lms: lms.ensure_account([account]),
        "update": lambda lms: lms.update_account([account]),
        "suspend": lambda lms: lms.suspend([idnumber]),
        "reactivate": lambda lms: lms.reactivate([idnumber]),
    }
    if failure == "away":
        with pytest.raises(LmsUnavailableError):
            await operations[name](harness.driver)
    else:
        (result,) = await operations[name](harness.driver)
        assert result.status in ("applied", "unknown") or result.code == "unknown-account"
    faults.state = ""
    faults.lose_replies = faults.proxy_pages = faults.invalid_responses = 0
    faults.rivals = []
