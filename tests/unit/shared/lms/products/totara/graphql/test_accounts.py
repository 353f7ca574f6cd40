"""Managing accounts through Totara's GraphQL API, including each of its pitfalls."""

import logging
from collections.abc import Callable
from dataclasses import replace

import httpx2
import pytest

from sandbox.totara.site import SandboxTotara
from shared.errors import LmsBusyError, LmsMisconfiguredError, LmsUnavailableError
from shared.lms.products.totara.graphql.writer import TotaraGraphql
from shared.lms.writer_port import OperationResult, ProfileField
from tests.unit.shared.lms.conformance.rig_totara import GRAPHQL, new_graphql, read_account
from tests.unit.shared.lms.products.totara.graphql.conftest import APPLIED, TOM, ZOE, RecordingTransport, rejected


async def test_an_account_is_made_found_and_changed(site: SandboxTotara, driver: TotaraGraphql) -> None:
    assert await driver.ensure_account([ZOE, TOM]) == [APPLIED, APPLIED]
    assert await driver.update_account([replace(ZOE, username="20000001", last_name="Neu")]) == [APPLIED]
    stored = read_account(site, "999-1")
    assert stored is not None
    assert (stored.username, stored.last_name, stored.email) == ("20000001", "Neu", "zoe@trust.example")
    candidate = await driver.find_account("999-1")
    assert candidate is not None
    assert (candidate.lms_id, candidate.username, candidate.email) == (
        stored.lms_id,
        "20000001",
        "",
    )  # addresses are hidden


async def test_ensuring_twice_changes_and_does_not_create_again(site: SandboxTotara, driver: TotaraGraphql) -> None:
    await driver.ensure_account([ZOE])
    assert await new_graphql(site).ensure_account([replace(ZOE, first_name="Zoe")]) == [APPLIED]
    assert [user["firstname"] for user in site.users()] == ["Zoe"]


async def test_one_mutation_goes_in_each_document_and_some_documents_in_each_request(
    site: SandboxTotara, wire: RecordingTransport
) -> None:
    settings = GRAPHQL.model_copy(update={"graphql": GRAPHQL.graphql.model_copy(update={"batch": 2})})
    driver = TotaraGraphql(settings, lambda: site.settings.client_secret, transport=wire)
    accounts = [replace(ZOE, idnumber=f"999-{n}", username=f"u{n}", email=f"u{n}@trust.example") for n in range(5)]
    await driver.ensure_account(accounts)
    writing = [body for body in wire.bodies if "core_user_create_user" in body[0]["query"]]
    assert [len(body) for body in writing] == [2, 2, 1]
    assert all(operation["query"].count("core_user_create_user(") == 1 for body in writing for operation in body)


async def test_names_are_trimmed_and_unicode_normalised(site: SandboxTotara, driver: TotaraGraphql) -> None:
    assert await driver.ensure_account([replace(ZOE, first_name=" Zoe\u0308 ")]) == [APPLIED]
    assert site.users()[0]["firstname"] == "Zoë"


async def test_one_refused_member_never_stops_the_others(site: SandboxTotara, driver: TotaraGraphql) -> None:
    accounts = [ZOE, replace(TOM, username="zoe"), replace(TOM, username="Bad Name"), TOM]
    assert await driver.ensure_account(accounts) == [
        APPLIED, rejected("username-taken"), rejected("username-invalid"), APPLIED,
    ]  # fmt: skip
    assert len(site.users()) == 2


async def test_an_address_in_another_case_is_taken_for_the_same(site: SandboxTotara, driver: TotaraGraphql) -> None:
    site.settings.emails_shown = True
    site.add_user(username="other", email="ZOE@trust.example")
    twin = replace(TOM, email="TOM@trust.example", idnumber="999-3", username="tom3")
    assert await driver.ensure_account([ZOE, TOM, twin]) == [rejected("email-taken"), APPLIED, rejected("email-taken")]


async def test_idnumber_of_a_partly_deleted_account_is_reported_as_taken(
    site: SandboxTotara, driver: TotaraGraphql
) -> None:
    site.add_user(username="gone", idnumber="999-1", deleted=1)
    assert await driver.ensure_account([ZOE]) == [rejected("idnumber-taken")]


async def test_an_account_that_somebody_else_made_meanwhile_is_changed(
    site: SandboxTotara, driver: TotaraGraphql
) -> None:
    await driver.find_account("999-1")
    site.add_user(username="zoe", idnumber="999-1", email="zoe@trust.example")
    assert await driver.ensure_account([ZOE]) == [APPLIED]
    assert [user["firstname"] for user in site.users()] == ["Zoë"]


async def test_account_created_between_lookup_and_creation_is_updated(
    site: SandboxTotara, driver: TotaraGraphql, wire: RecordingTransport
) -> None:
    await driver.find_account("999-1")

    def create_concurrently(request: httpx2.Request) -> None:
        if b"core_user_users" in request.content and not site.users():
            site.add_user(username="zoe", idnumber="999-1", email="zoe@trust.example")

    wire.after_response = create_concurrently
    assert await driver.ensure_account([ZOE]) == [APPLIED]
    assert [user["firstname"] for user in site.users()] == ["Zoë"]


async def test_an_account_that_was_deleted_is_made_again_when_that_is_asked_for(
    site: SandboxTotara, driver: TotaraGraphql
) -> None:
    await driver.ensure_account([ZOE])
    site.edit_user("zoe", deleted=1, idnumber="", email="", username="deleted_1")
    assert await driver.update_account([ZOE]) == [rejected("unknown-account")]
    assert await driver.ensure_account([ZOE, TOM]) == [APPLIED, APPLIED]
    site.edit_user("tom", deleted=1, idnumber="", email="", username="deleted_2")
    assert await driver.ensure_account([TOM]) == [APPLIED]


async def test_an_account_whose_key_was_taken_away_is_not_changed(site: SandboxTotara, driver: TotaraGraphql) -> None:
    await driver.ensure_account([ZOE])
    site.edit_user("zoe", idnumber="")
    assert await driver.update_account([replace(ZOE, first_name="New")]) == [rejected("unknown-account")]
    assert site.users()[0]["firstname"] == "Zoë"


async def test_only_ensure_account_creates_accounts(site: SandboxTotara, driver: TotaraGraphql) -> None:
    unknown = [rejected("unknown-account")]
    assert await driver.update_account([ZOE]) == unknown
    assert await driver.suspend(["999-1"]) == unknown
    assert await driver.reactivate(["999-1"]) == unknown
    assert site.users() == []


async def test_suspend_and_reactivate_are_idempotent_and_change_nothing_else(
    site: SandboxTotara, driver: TotaraGraphql
) -> None:
    await driver.ensure_account([ZOE])
    before = site.users()[0]
    for _ in range(2):
        assert await driver.suspend(["999-1"]) == [APPLIED]
        assert site.users()[0] == before | {"suspended": 1}
    assert await driver.reactivate(["999-1"]) == [APPLIED]
    assert site.users()[0] == before


async def test_update_does_not_reactivate_a_manually_suspended_account(
    site: SandboxTotara, driver: TotaraGraphql
) -> None:
    await driver.ensure_account([ZOE])
    site.edit_user("zoe", suspended=1)
    assert await driver.update_account([replace(ZOE, last_name="New")]) == [APPLIED]
    assert (site.users()[0]["suspended"], site.users()[0]["lastname"]) == (1, "New")


async def test_single_sign_on_accounts_cannot_be_made_and_can_be_changed(
    site: SandboxTotara, driver: TotaraGraphql
) -> None:
    assert await driver.ensure_account([replace(ZOE, auth="oauth2")]) == [rejected("auth-not-by-api")]
    assert await driver.ensure_account([replace(ZOE, auth="nosuch")]) == [rejected("auth-unknown")]
    site.add_user(username="zoe", idnumber="999-1", email="zoe@trust.example", auth="oauth2")
    assert await driver.ensure_account([replace(ZOE, auth="oauth2")]) == [APPLIED]
    assert site.users()[0]["auth"] == "oauth2"


@pytest.mark.parametrize(
    ("field", "code"),
    [
        (ProfileField("nosuch", "1"), "field-unknown"),
        (ProfileField("accounttype", "perm", "menu"), "menu-value-unknown"),
        (ProfileField("esrnumber", "E1"), "field-taken"),
        (ProfileField("dob", "1990-02-31", "date"), "date-invalid"),
        (ProfileField("volunteer", "yes", "checkbox"), "checkbox-invalid"),
        (ProfileField("ninumber", "x" * 256), "value-too-long"),
    ],
)
async def test_a_profile_field_the_site_cannot_hold_is_refused_with_the_account(
    site: SandboxTotara, driver: TotaraGraphql, field: ProfileField, code: str
) -> None:
    await driver.ensure_account([replace(TOM, fields=(ProfileField("esrnumber", "E1"),))])
    assert await driver.ensure_account([replace(ZOE, fields=(field,))]) == [rejected(code)]
    assert read_account(site, "999-1") is None


async def test_profile_fields_are_kept_and_empty_ones_erased(site: SandboxTotara, driver: TotaraGraphql) -> None:
    fields = (
        ProfileField("accounttype", "PERM", "menu"),
        ProfileField("esrnumber", "E9"),
        ProfileField("volunteer", "1", "checkbox"),
        ProfileField("dob", "1990-02-01", "date"),
    )
    assert await driver.ensure_account([replace(ZOE, fields=fields)]) == [APPLIED]
    stored = read_account(site, "999-1")
    assert stored is not None
    assert stored.fields == {field.name: field.value for field in fields}
    erased = tuple(replace(field, value="") for field in fields)
    assert await driver.update_account([replace(ZOE, fields=erased, cleared=tuple(stored.fields))]) == [APPLIED]
    stored = read_account(site, "999-1")
    assert stored is not None
    assert stored.fields == {}


@pytest.mark.parametrize("done", [True, False])
async def test_a_lost_race_is_unknown_and_looked_up_before_it_is_tried_again(
    site: SandboxTotara, driver: TotaraGraphql, wire: RecordingTransport, done: bool
) -> None:
    site.settings.write_errors = 2 if done else 1
    assert await driver.ensure_account([ZOE]) == [OperationResult("unknown", "outcome-unknown")]
    site.settings.write_errors = 0
    assert await driver.ensure_account([ZOE]) == [APPLIED]
    assert wire.count_documents("core_user_create_user") == (1 if done else 2)
    assert len(site.users()) == 1


async def test_an_outcome_unknown_after_a_time_out_is_looked_up_and_never_blindly_repeated(
    site: SandboxTotara, driver: TotaraGraphql, wire: RecordingTransport
) -> None:
    def time_out(request: httpx2.Request) -> None:
        if b"core_user_create_user" in request.content:
            raise httpx2.ReadTimeout("slow", request=request)

    wire.after_response = time_out
    assert await driver.ensure_account([ZOE, TOM]) == [OperationResult("unknown", "outcome-unknown")] * 2
    assert await driver.ensure_account([ZOE, TOM]) == [APPLIED, APPLIED]
    assert wire.count_documents("core_user_create_user") == 2
    assert len(site.users()) == 2
    assert driver.commit_delay_seconds > GRAPHQL.timeout_seconds


@pytest.mark.parametrize("operation", ["suspend", "update"])
async def test_change_with_an_unknown_outcome_is_checked_before_a_retry(
    site: SandboxTotara, driver: TotaraGraphql, wire: RecordingTransport, operation: str
) -> None:
    async def change() -> list[OperationResult]:
        return await (driver.suspend(["999-1"]) if operation == "suspend" else driver.update_account([ZOE]))

    await driver.ensure_account([ZOE])
    site.settings.lose_replies = 1
    assert await change() == [OperationResult("unknown", "outcome-unknown")]
    wire.bodies.clear()
    assert await change() == [APPLIED]
    assert ["core_user_users" in text for text in wire.documents] == [True, False]
    wire.bodies.clear()
    assert await change() == [APPLIED]
    assert ["core_user_users" in text for text in wire.documents] == [False]


async def test_gateway_timeout_gives_an_unknown_outcome(site: SandboxTotara, driver: TotaraGraphql) -> None:
    site.settings.lose_replies = 1
    assert await driver.ensure_account([ZOE]) == [OperationResult("unknown", "outcome-unknown")]
    site.settings.lose_replies = 1
    assert await driver.suspend(["999-1"]) == [OperationResult("unknown", "outcome-unknown")]
    candidate = await driver.find_account("999-1")
    assert candidate is not None
    assert candidate.suspended


async def test_a_reply_without_data_is_not_taken_for_success(site: SandboxTotara, wire: RecordingTransport) -> None:
    class NullDataTransport(RecordingTransport):
        async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response:
            response = await super().handle_async_request(request)
            if b"core_user_create_user" in request.content:
                return httpx2.Response(200, json=[{"data": None}])
            return response

    driver = TotaraGraphql(GRAPHQL, lambda: site.settings.client_secret, transport=NullDataTransport(site))
    assert await driver.ensure_account([ZOE]) == [OperationResult("unknown", "outcome-unknown")]


async def test_fields_that_do_not_come_back_are_noticed(site: SandboxTotara, driver: TotaraGraphql) -> None:
    await driver.ensure_account([ZOE])
    site.settings.shortened_output = frozenset({"suspended"})
    assert await driver.ensure_account([ZOE]) == [OperationResult("unknown", "fields-missing")]
    assert [field.code for field in await driver.check()] == ["fields-missing"]
    with pytest.raises(LmsMisconfiguredError, match="left out some user fields"):
        await new_graphql(site).find_account("999-1")


async def test_value_altered_by_the_site_is_rejected_as_not_kept(site: SandboxTotara) -> None:
    class ValueStrippingTransport(RecordingTransport):
        async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response:
            changed = request.content.replace(b"Zo\\u00eb", b"Zo").replace("Zoë".encode(), b"Zo")
            headers = {name: value for name, value in request.headers.items() if name != "content-length"}
            return await super().handle_async_request(
                httpx2.Request(request.method, request.url, headers=headers, content=changed)
            )

    driver = TotaraGraphql(GRAPHQL, lambda: site.settings.client_secret, transport=ValueStrippingTransport(site))
    assert await driver.ensure_account([ZOE]) == [rejected("not-kept")]


async def test_outage_raises_instead_of_returning_results(site: SandboxTotara, driver: TotaraGraphql) -> None:
    site.settings.out = True
    for call in (driver.check, lambda: driver.ensure_account([ZOE]), lambda: driver.suspend(["999-1"])):
        with pytest.raises(LmsUnavailableError, match="503"):
            await call()


async def test_exceeding_the_rate_limit_raises_busy(site: SandboxTotara, driver: TotaraGraphql) -> None:
    await driver.find_account("999-1")
    site.settings.points_per_minute = 1
    with pytest.raises(LmsBusyError):
        await driver.ensure_account([ZOE])
    assert site.users() == []


async def test_results_from_before_the_rate_limit_are_kept(site: SandboxTotara, wire: RecordingTransport) -> None:
    settings = GRAPHQL.model_copy(update={"graphql": GRAPHQL.graphql.model_copy(update={"batch": 1})})
    driver = TotaraGraphql(settings, lambda: site.settings.client_secret, transport=wire)
    await driver.find_account("999-1")
    site.settings.points_per_minute = 90
    accounts = [replace(ZOE, idnumber=f"999-{n}", username=f"u{n}", email=f"u{n}@trust.example") for n in range(9)]
    results = await driver.ensure_account(accounts)
    assert results[0] == APPLIED
    assert results[-1] == OperationResult("unknown", "outcome-unknown")
    assert len(site.users()) == results.count(APPLIED)


async def test_expired_token_is_renewed_transparently(
    site: SandboxTotara, driver: TotaraGraphql, wire: RecordingTransport
) -> None:
    await driver.check()
    site.revoke_tokens()
    assert await driver.ensure_account([ZOE]) == [APPLIED]
    site.settings.error_level = "none"
    site.revoke_tokens()
    assert await driver.suspend(["999-1"]) == [APPLIED]


async def test_blocked_client_or_service_account_is_a_misconfiguration(
    site: SandboxTotara, driver: TotaraGraphql
) -> None:
    site.settings.service_suspended = True
    with pytest.raises(LmsMisconfiguredError, match="service account"):
        await driver.check()
    site.settings.service_suspended = False
    site.settings.client_disabled = True
    with pytest.raises(LmsMisconfiguredError, match=r"Totara rejected the client secret\. Replace it"):
        await driver.check()
    site.settings.client_disabled = False
    site.settings.client_secret = "changed"
    assert await driver.check() == []


UNEXPECTED_RESPONSES = [
    pytest.param(lambda _: httpx2.Response(200, text="<html>canary</html>"), id="a proxy's page"),
    pytest.param(lambda _: httpx2.Response(200, json=["canary"]), id="another shape"),
    pytest.param(lambda _: httpx2.Response(302, headers={"location": "/login"}), id="sent elsewhere"),
    pytest.param(lambda _: httpx2.Response(404, text="canary"), id="no such path"),
    pytest.param(lambda _: httpx2.Response(500, text="canary"), id="broken"),
]


@pytest.mark.parametrize("answer", UNEXPECTED_RESPONSES)
async def test_unexpected_response_raises_and_is_not_echoed(
    answer: Callable[[httpx2.Request], httpx2.Response],
) -> None:
    driver = TotaraGraphql(GRAPHQL, lambda: "secret", transport=httpx2.MockTransport(answer))
    with pytest.raises((LmsUnavailableError, LmsMisconfiguredError)) as refused:
        await driver.ensure_account([ZOE])
    assert "canary" not in str(refused.value)


async def test_personal_data_in_error_texts_is_not_logged_or_returned(
    site: SandboxTotara, driver: TotaraGraphql, caplog: pytest.LogCaptureFixture, capsys: pytest.CaptureFixture[str]
) -> None:
    caplog.set_level(logging.DEBUG)
    await driver.ensure_account([ZOE])
    results = await driver.ensure_account([replace(TOM, email=ZOE.email), replace(TOM, username=ZOE.username)])
    output = repr(results) + caplog.text + "".join(capsys.readouterr())
    assert not any(word in output for word in ("Placeholder", "zoe@", "invented-secret"))
