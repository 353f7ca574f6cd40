"""Session limits, sign-in throttling, CSRF protection and security headers."""

from collections.abc import AsyncIterator, Mapping

import pytest
from sqlalchemy import delete, select, text, update
from sqlalchemy.exc import DBAPIError

from services.console.schema import SESSIONS
from services.console.web.access.rights import Caller
from services.console.web.app import PAGES
from services.console.web.pages.frame.sign_in import MAX_ATTEMPTS_PER_ACCOUNT, safe_path
from shared.audit.schema import AUDIT
from shared.config.console import ConsoleSettings, SessionLimits
from tests.service.console.web.rig import ADDRESS, ConsoleRig, open_console_rig
from tests.support.audit import add_entry

PAGE = "/trusts/991/tonight"


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[ConsoleRig]:
    async with open_console_rig(module_database, passwords["console"]) as console:
        yield console


@pytest.fixture
async def demo(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[ConsoleRig]:
    settings = ConsoleSettings(session=SessionLimits(idle_minutes=30, absolute_hours=2))
    async with open_console_rig(
        module_database, passwords["console"], demo=True, console=settings, base="http://local"
    ) as console:
        yield console


async def demo_sign_in(site: ConsoleRig, account: str = "operator", password: str = "", path: str = "/") -> int:
    assert site.site.demo is not None
    fields = {"account": account, "password": password or site.site.demo.password, "next": path}
    return (await site.form("/sign-in", "/sign-in", **fields)).status_code


# --- limits -----------------------------------------------------------------------------------------------------


async def test_session_expires_when_idle(demo: ConsoleRig) -> None:
    assert await demo_sign_in(demo) == 303
    for _ in range(3):
        demo.session_clock.advance(minutes=29)
        assert (await demo.browser.get(PAGE)).status_code == 200
    demo.session_clock.advance(minutes=31)
    assert (await demo.browser.get(PAGE)).status_code == 303


async def test_session_expires_at_its_absolute_limit(demo: ConsoleRig) -> None:
    assert await demo_sign_in(demo) == 303
    for _ in range(5):
        demo.session_clock.advance(minutes=23)
        assert (await demo.browser.get(PAGE)).status_code == 200
    demo.session_clock.advance(minutes=6)
    assert (await demo.browser.get(PAGE)).status_code == 303


async def test_auto_refresh_does_not_keep_a_session_alive(demo: ConsoleRig) -> None:
    assert await demo_sign_in(demo) == 303
    for _ in range(3):
        demo.session_clock.advance(minutes=9)
        assert (await demo.browser.get(PAGE, headers={"HX-Request": "true"})).status_code == 200
    demo.session_clock.advance(minutes=9)
    ended = await demo.browser.get(PAGE, headers={"HX-Request": "true"})
    assert (ended.status_code, ended.headers["hx-redirect"]) == (401, "/sign-in")


async def test_sign_out_invalidates_the_session_on_the_server(demo: ConsoleRig) -> None:
    assert await demo_sign_in(demo) == 303
    old_cookies = dict(demo.browser.cookies)
    assert (await demo.form(PAGE, "/sign-out")).headers["location"] == "/signed-out"
    demo.browser.cookies.update(old_cookies)
    assert (await demo.browser.get(PAGE)).status_code == 303


async def test_sign_in_creates_a_new_session_to_prevent_fixation(demo: ConsoleRig) -> None:
    demo.browser.cookies.set("esrbridge-session", "planted")
    assert await demo_sign_in(demo) == 303
    assert [cookie.value for cookie in demo.browser.cookies.jar if cookie.name == "esrbridge-session"] != ["planted"]


async def test_stored_session_id_is_not_a_valid_cookie(demo: ConsoleRig) -> None:
    assert await demo_sign_in(demo) == 303
    async with demo.site.work.engine.connect() as connection:
        (row,) = (await connection.execute(select(SESSIONS))).all()
    demo.browser.cookies.clear()
    demo.browser.cookies.set("esrbridge-session", row.id)
    assert (await demo.browser.get(PAGE)).status_code == 303


async def test_trust_reader_cannot_see_sessions(demo: ConsoleRig) -> None:
    assert await demo_sign_in(demo) == 303
    async with demo.site.reader.trust("991") as connection:
        assert (await connection.execute(select(SESSIONS))).all() == []


# --- signing in -------------------------------------------------------------------------------------------------


async def test_local_accounts_exist_only_in_demo_mode(site: ConsoleRig) -> None:
    page = await site.browser.get("/sign-in")
    assert "password" not in page.text
    assert "Sign-in is not set up yet. Add an identity provider" in page.text
    response = await site.form_without_page("/sign-in", account="operator", password="operator")
    assert response.status_code in (403, 404)
    assert site.site.cookie_name("session") not in site.browser.cookies


async def test_wrong_password_is_rejected(demo: ConsoleRig) -> None:
    assert await demo_sign_in(demo, password="wrong") == 403
    assert await demo_sign_in(demo, account="nobody") == 403
    assert "esrbridge-session" not in demo.browser.cookies


async def test_repeated_wrong_passwords_throttle_the_account(demo: ConsoleRig) -> None:
    for _ in range(MAX_ATTEMPTS_PER_ACCOUNT):
        assert await demo_sign_in(demo, password="wrong") == 403
    assert await demo_sign_in(demo) == 429
    assert await demo_sign_in(demo, account="viewer") == 303
    demo.browser.cookies.clear()
    demo.session_clock.advance(minutes=16)
    assert await demo_sign_in(demo) == 303


async def test_sign_in_redirects_to_the_requested_page(demo: ConsoleRig) -> None:
    refused = await demo.browser.get("/trusts/991/files?status=held")
    assert refused.headers["location"] == "/sign-in?next=%2Ftrusts%2F991%2Ffiles%3Fstatus%3Dheld"
    assert demo.site.demo is not None
    fields = {"account": "viewer", "password": demo.site.demo.password, "next": "/trusts/991/files?status=held"}
    assert (await demo.form("/sign-in", "/sign-in", **fields)).headers["location"] == "/trusts/991/files?status=held"


@pytest.mark.parametrize(
    "path",
    [
        "//evil.example",
        "/\\evil.example",
        "https://evil.example",
        "\\/evil.example",
        "javascript:alert(1)",
        "",
        "/a\nb",
    ],
)
def test_safe_path_prevents_open_redirects(path: str) -> None:
    assert safe_path(path) == "/"
    assert safe_path("/trusts/991/files?status=held") == "/trusts/991/files?status=held"


async def test_sign_in_and_sign_out_are_audited(demo: ConsoleRig) -> None:
    assert await demo_sign_in(demo, account="auditor") == 303
    await demo.form(PAGE, "/sign-out")
    assert [event for event in await demo.audit_events() if event[1] == "demo:auditor"][-2:] == [
        ("", "demo:auditor", "signed in", "", ""),
        ("", "demo:auditor", "signed out", "", ""),
    ]


# --- forms ------------------------------------------------------------------------------------------------------


async def test_every_form_requires_a_csrf_token(site: ConsoleRig) -> None:
    await site.sign_in("operator", "approver", "auditor", "learning manager")
    await site.add_dead_letter()
    for method, path in PAGES:
        if method == "POST":
            target = path.replace("{vpd}", "991").replace("{letter}", "letter-1")
            for fields in ({"why": "a test"}, {"csrf": ""}, {"csrf": "x" * 43}):
                assert (path, (await site.browser.post(target, data=fields)).status_code) == (path, 403)
    assert (await site.browser.get(PAGE)).status_code == 200


async def test_csrf_token_is_bound_to_its_session(site: ConsoleRig) -> None:
    await site.sign_in("viewer", who="one")
    first_token = await site.csrf(PAGE)
    site.browser.cookies.clear()
    await site.sign_in("viewer", who="two")
    assert (await site.browser.post("/sign-out", data={"csrf": first_token})).status_code == 403


@pytest.mark.parametrize(
    "headers",
    [{"Origin": "https://evil.example"}, {"Origin": "null"}, {"Sec-Fetch-Site": "cross-site"}],
)
async def test_cross_site_post_is_rejected_even_with_a_valid_token(site: ConsoleRig, headers: dict[str, str]) -> None:
    await site.sign_in("viewer")
    fields = {"csrf": await site.csrf(PAGE)}
    assert (await site.browser.post("/sign-out", data=fields, headers=headers)).status_code == 403
    response = await site.browser.post("/sign-out", data=fields, headers={"Origin": ADDRESS})
    assert response.status_code == 303


async def test_malformed_or_oversized_form_is_rejected(site: ConsoleRig) -> None:
    await site.sign_in("viewer")
    url = "/sign-out"
    form = {"Content-Type": "application/x-www-form-urlencoded"}
    assert (await site.browser.post(url, json={"csrf": "x"})).status_code == 415
    assert (await site.browser.post(url, content=b"a=" + b"x" * 70_000, headers=form)).status_code == 413
    assert (await site.browser.post(url, content=b"csrf=%00", headers=form)).status_code == 400
    assert (await site.browser.post(url, content=b"&".join([b"a=b"] * 1300), headers=form)).status_code == 400


# --- headers ----------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("path", ["/sign-in", "/nothing-here", "/static/console.css", PAGE])
async def test_every_response_has_security_headers(site: ConsoleRig, path: str) -> None:
    headers = (await site.browser.get(path)).headers
    policy = dict(part.split(" ", 1) for part in headers["content-security-policy"].split("; "))
    assert policy["default-src"] == "'none'"
    assert policy["script-src"] == policy["style-src"] == "'self'"
    assert (policy["frame-ancestors"], policy["base-uri"]) == ("'none'", "'none'")
    assert headers["x-content-type-options"] == "nosniff"
    assert headers["strict-transport-security"].startswith("max-age=")
    assert headers["cache-control"] == ("public, max-age=3600" if path.startswith("/static") else "no-store")


async def test_pages_have_no_inline_scripts_or_styles(site: ConsoleRig) -> None:
    await site.sign_in("operator", "learning manager")
    await site.add_dead_letter()
    pages = ["/sign-in", "/accessibility", "/nothing-here", PAGE, "/trusts/991/files", "/trusts/991/dead-letters"]
    for path in [*pages, "/trusts/991/dead-letters/letter-1", "/trusts/991/settings"]:
        body = (await site.browser.get(path)).text
        assert "<style" not in body
        assert " style=" not in body
        assert " onclick=" not in body
        assert body.count("<script") == body.count('<script type="module" src=') + body.count("<script defer src=")


async def test_cookies_are_secure_host_only_and_http_only(site: ConsoleRig) -> None:
    response = await site.browser.get("/sign-in")
    cookie = response.headers["set-cookie"]
    assert cookie.startswith("__Host-esrbridge-form=")
    assert {"HttpOnly", "Secure", "Path=/", "SameSite=lax"} <= {part.strip() for part in cookie.split(";")}


# --- audit log --------------------------------------------------------------------------------------------------


async def test_audit_log_is_append_only(site: ConsoleRig) -> None:
    await add_entry(site.site.work.engine, "991", "a-person", "tried", why="a test")
    for statement in (update(AUDIT).values(who="another"), delete(AUDIT)):
        with pytest.raises(DBAPIError, match="append-only"):
            async with site.site.work.engine.begin() as connection:
                await connection.execute(statement)
    with pytest.raises(DBAPIError, match="permission denied"):
        async with site.site.work.engine.begin() as connection:
            await connection.execute(text("TRUNCATE settings.audit"))


async def test_a_session_keeps_a_managers_limit(site: ConsoleRig) -> None:
    caller = Caller("m", "M", {"991": frozenset({"manager", "viewer"})}, {"991": ("1", "2")})
    cookie = await site.site.sessions.open(caller)
    session = await site.site.sessions.find(cookie, by_hand=False)
    assert session is not None
    assert session.caller == caller
