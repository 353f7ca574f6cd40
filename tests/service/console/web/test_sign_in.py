"""Signing in and out with a mock identity provider."""

from collections.abc import Mapping
from dataclasses import replace
from urllib.parse import parse_qs, urlsplit

import httpx2
import pytest
from structlog.testing import capture_logs

from services.console.web.app import create_pages_app
from services.console.web.pages.frame import sign_in as sign_in_pages
from tests.service.console.web.rig import open_console_rig
from tests.support.console.identity_provider import GROUPS_OVERAGE, ISSUER, FakeIdp, provider


@pytest.fixture
def idp():
    return FakeIdp()


@pytest.fixture
async def console(module_database, passwords, idp):
    async with open_console_rig(module_database, passwords["console"], provider=provider(idp)) as rig:
        yield rig


async def sign_in(console, idp):
    redirect = await console.browser.get("/sign-in/start")
    if redirect.status_code != 303:
        return redirect
    query = parse_qs(urlsplit(redirect.headers["location"]).query)
    idp.claims["nonce"] = query["nonce"][0]
    return await console.browser.get(
        "/sign-in/callback", params={"code": "a code", "state": query["state"][0], "iss": ISSUER}
    )


async def test_only_failures_count_toward_the_limit_for_an_address(console, idp, monkeypatch):
    monkeypatch.setattr(sign_in_pages, "MAX_ATTEMPTS_PER_IP", 2)
    for status in (303, 303, 303, 403, 303, 403, 429):
        idp.token_error = httpx2.Response(400) if status == 403 else None
        assert (await sign_in(console, idp)).status_code == status


@pytest.mark.parametrize(
    ("status", "body", "code"),
    [
        (401, {"error": "invalid_client", "error_description": "canary"}, "SIGN_IN_CLIENT"),
        (400, {"error": "invalid_client"}, "SIGN_IN_CLIENT"),
        (401, None, "SIGN_IN_CLIENT"),
        (400, {"error": "invalid_grant"}, "SIGN_IN"),
        (400, ["canary"], "SIGN_IN"),
    ],
)
async def test_an_expired_secret_is_told_from_a_rejected_code(console, idp, status, body, code):
    idp.token_error = httpx2.Response(status, json=body)
    with capture_logs() as logs:
        page = await sign_in(console, idp)
    assert [log["code"] for log in logs] == [code]
    assert ("client secret" in page.text) == (code == "SIGN_IN_CLIENT")
    assert "canary" not in str(logs)


@pytest.mark.parametrize("is_long", [False, True])
async def test_sign_out_gives_the_id_token_unless_it_is_too_long_for_a_redirect(console, idp, is_long):
    idp.discovery["end_session_endpoint"] += "?policy=staff"
    idp.claims["groups"] += ["another group"] * 200 * is_long
    await sign_in(console, idp)
    page = await console.form("/accessibility", "/sign-out")
    query = parse_qs(urlsplit(page.headers["refresh"].removeprefix("0; url=")).query)
    assert query["policy"] == ["staff"]
    assert query.get("id_token_hint") == (None if is_long else [idp.sign_token()])


@pytest.mark.parametrize(("endpoint", "is_used"), [("https://logout.example/end", True), ("javascript:end()", False)])
async def test_sign_out_reaches_another_origin_without_redirecting_the_form(console, idp, endpoint, is_used):
    idp.discovery["end_session_endpoint"] = endpoint
    await sign_in(console, idp)
    page = await console.form("/accessibility", "/sign-out")
    assert page.headers.get("location", "/signed-out") == "/signed-out"
    assert (endpoint in page.headers.get("refresh", ""), f'href="{endpoint}' in page.text) == (is_used, is_used)
    assert "form-action 'self';" in page.headers["content-security-policy"]
    assert (await console.browser.get("/trusts/991/person")).status_code == 303


async def test_a_session_has_the_roles_that_are_granted_now(console, idp):
    await sign_in(console, idp)

    async def open_page(changed_provider):
        transport = httpx2.ASGITransport(create_pages_app(replace(console.site, provider=changed_provider)))
        async with httpx2.AsyncClient(transport=transport, cookies=console.browser.cookies) as browser:
            return (await browser.get(console.browser.base_url.join("/trusts/991/person"))).status_code

    assert await open_page(provider(idp)) == 200
    assert await open_page(provider(idp, roles=("viewer",))) == 403
    assert await open_page(provider(idp, roles=())) == 303
    assert await open_page(None) == 303


async def test_too_many_groups_shows_guidance_and_logs_no_identity(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    idp = FakeIdp()
    del idp.claims["groups"]
    idp.claims |= GROUPS_OVERAGE
    idp.userinfo = {"sub": "person-1"}
    async with open_console_rig(module_database, passwords["console"], provider=provider(idp)) as console:
        with capture_logs() as logs:
            page = await sign_in(console, idp)
        assert page.status_code == 403
        assert "Ask your ESR Bridge administrator to give you an app role instead." in page.text
        (entry,) = [log for log in logs if log["event"] == "sign-in"]
        assert entry["code"] == "SIGN_IN_GROUPS"
        assert "person-1" not in str(logs)
        assert "A Person" not in str(logs)
        assert (await console.audit_events())[-1][2:] == ("sign-in (refused)", "", entry["error"])
