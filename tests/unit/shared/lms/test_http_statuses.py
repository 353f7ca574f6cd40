"""HTTP statuses from an LMS, or from a gateway in front of it, are handled as HTTP defines them."""

from dataclasses import replace
from pathlib import Path

import httpx2
import pytest

from sandbox.totara.http import TOKEN_PATH, create_app
from shared.errors import LmsBusyError, LmsMisconfiguredError, LmsUnavailableError
from shared.lms.products.sandbox.writer import SandboxDriver
from shared.lms.products.totara.client import TotaraClient
from shared.lms.products.totara.graphql.writer import TotaraGraphql
from shared.lms.products.totara.plugin_client import GraphqlPluginClient, RestPluginClient
from shared.lms.products.totara.plugin_writer import TotaraPlugin
from shared.lms.web_services.client import MoodleClient
from shared.lms.writer_port import Certification
from tests.support.lms.links import load_no_links
from tests.support.lms.totara import CLOCK
from tests.unit.shared.lms.conformance.rig_totara import GRAPHQL, new_graphql, new_plugin, new_site
from tests.unit.shared.lms.products.totara.graphql.conftest import APPLIED, ZOE

MANUAL = (Path(__file__).parents[4] / "docs/reference/lms-codes.md").read_text("utf-8")
PEOPLE = [replace(ZOE, idnumber=f"999-{n}", username=f"user{n}", email=f"user{n}@trust.example") for n in range(40)]
STATUS = {"query": "query { totara_webapi_status { status } }"}


def create_moodle(transport):
    return MoodleClient("https://lms.example", lambda: "token", timeout=1, variables=50, transport=transport)


CLIENTS = {
    "totara": lambda transport: TotaraClient(GRAPHQL, str, transport).request(STATUS),
    "plugin by GraphQL": lambda transport: GraphqlPluginClient(TotaraClient(GRAPHQL, str, transport)).request("site"),
    "plugin by REST": lambda transport: RestPluginClient(create_moodle(transport)).request("site"),
    "moodle": lambda transport: create_moodle(transport).query("core_webservice_get_site_info"),
    "sandbox": lambda transport: SandboxDriver("https://lms.example", "token", transport).ensure_account([ZOE]),
}
each_client = pytest.mark.parametrize("call", CLIENTS.values(), ids=CLIENTS)


def transport_with_status(status, headers):
    def respond(request):
        if request.url.path == TOKEN_PATH:
            return httpx2.Response(200, json={"access_token": "token"})
        return httpx2.Response(status, headers=headers, text="canary")

    return httpx2.MockTransport(respond)


@each_client
@pytest.mark.parametrize("status", [301, 308, 401, 403, 407, 413])
async def test_a_refusal_is_a_finding_that_names_the_status(call, status):
    with pytest.raises(LmsMisconfiguredError, match=str(status)) as refusal:
        await call(transport_with_status(status, {"Location": "https://canary@new.example/canary?canary"}))
    assert "canary" not in str(refusal.value)
    assert ("https://new.example" in str(refusal.value)) == (status in (301, 308))
    assert f"`{refusal.value.finding}`" in MANUAL


@each_client
@pytest.mark.parametrize(
    ("status", "value", "seconds"),
    [
        (429, "120", 120),
        (503, "Tue, 03 Mar 2026 06:10:00 GMT", 600),
        (413, "30", 30),
        (429, "Tue, 03 Mar 2026 05:00:00 GMT", 1),
        (503, "9" * 400, 3600),
        (429, "soon", None),
        (503, "-5", None),
    ],
)
async def test_retry_after_is_read_as_seconds_or_as_a_date(call, status, value, seconds):
    with pytest.raises(LmsUnavailableError) as refusal:
        await call(transport_with_status(status, {"Retry-After": value, "Date": "Tue, 03 Mar 2026 06:00:00 GMT"}))
    assert refusal.value.retry_after_seconds == seconds
    assert isinstance(refusal.value, LmsBusyError) == (status != 503)


@pytest.mark.parametrize("refusals", [1, 2])
async def test_a_401_renews_the_token_once(tmp_path, refusals):
    site, secrets_read = new_site(tmp_path), []

    def read_secret():
        secrets_read.append(1)
        return site.settings.client_secret

    driver = TotaraGraphql(GRAPHQL, read_secret, transport=httpx2.ASGITransport(create_app(site)))
    await driver.check()
    site.settings.gateway_responses = ((401, {}),) * refusals
    if refusals == 1:
        assert await driver.ensure_account([ZOE]) == [APPLIED]
    else:
        with pytest.raises(LmsMisconfiguredError, match="401"):
            await driver.ensure_account([ZOE])
    assert len(secrets_read) == 2


async def test_batches_that_are_too_large_are_sent_in_parts(tmp_path):
    site = new_site(tmp_path, CLOCK)
    site.add_certification("FIRE")
    site.settings.max_request_bytes = 2000
    assert await new_graphql(site).ensure_account(PEOPLE) == [APPLIED] * 40
    completions = [Certification(person.idnumber, "FIRE", "2026-10-01", "") for person in PEOPLE]
    assert (
        await TotaraPlugin(new_plugin(site), "Europe/London", load_no_links).record_completion(completions)
        == [APPLIED] * 40
    )
    assert len(site.history()) == 40


async def test_retry_after_in_the_middle_of_a_batch_is_not_lost():
    responses = [httpx2.Response(200, json={"access_token": "token"}), httpx2.Response(200, json=[{"data": {}}])]
    responses.append(httpx2.Response(429, headers={"Retry-After": "900"}))
    settings = GRAPHQL.model_copy(update={"graphql": GRAPHQL.graphql.model_copy(update={"batch": 1})})
    call = TotaraClient(settings, str, httpx2.MockTransport(lambda _: responses.pop(0)))
    assert [reply.is_outcome_unknown for reply in await call.mutate([STATUS, STATUS])] == [False, True]
    with pytest.raises(LmsBusyError) as refusal:
        await call.request(STATUS)
    assert 600 < refusal.value.retry_after_seconds <= 900
