"""Signing in with a real identity provider: oidc-provider, certified for OpenID Connect, on this machine."""

import subprocess
from collections.abc import Iterator, Mapping
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page, expect

from shared.config.console import ConsoleSettings, Grant, SignIn
from tests.browser.conftest import HERE, RunningConsole, free_port, serve_console
from tests.browser.page_checks import open_page
from tests.support.prerequisites import require_program
from tests.support.waiting import TIMEOUT_SECONDS, wait_for_port

SECRET = "a secret of the tests"


@pytest.fixture(scope="module")
def provider(node_modules: Path) -> Iterator[tuple[str, int]]:
    """The provider's URL, and the port on which it expects the console."""
    del node_modules
    node = require_program("node", "nodejs")
    port, console = free_port(), free_port()
    console_url = f"http://127.0.0.1:{console}"
    command = [node, "provider.mjs", str(port), f"{console_url}/sign-in/callback", f"{console_url}/signed-out"]
    process = subprocess.Popen(command, cwd=HERE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        wait_for_port(port)
        yield f"http://127.0.0.1:{port}", console
    finally:
        process.terminate()
        process.wait(TIMEOUT_SECONDS)


@pytest.fixture
def signed(
    provider: tuple[str, int], module_database: str, passwords: Mapping[str, str], tmp_path: Path
) -> Iterator[RunningConsole]:
    """A console that delegates sign-in to the provider."""
    issuer, port = provider
    secret = tmp_path / "client-secret"
    secret.write_text(f"{SECRET}\n", encoding="utf-8")

    def settings(url: str) -> ConsoleSettings:
        return ConsoleSettings(
            address=url,
            sign_in=SignIn(issuer=issuer, client_id="console", client_secret_file=secret),
            grants=(
                Grant(group="bridge-operators", trust="991", roles=("operator",)),
                Grant(group="bridge-approvers", trust="*", roles=("approver",)),
            ),
        )

    with serve_console(module_database, passwords["console"], settings, port) as served:
        yield served


def sign_in(page: Page, name: str) -> None:
    """Go through the provider's own pages as ``name``."""
    page.get_by_role("button", name="Sign in with your organisation").click()
    page.fill("input[name=login]", name)
    page.fill("input[name=password]", "any")
    page.locator("button[type=submit]").click()
    page.get_by_role("button", name="Continue").click()


def test_user_with_a_role_signs_in_and_out_of_console_and_provider(
    browser: Browser, axe: str, signed: RunningConsole
) -> None:
    with open_page(browser, axe, signed.url) as checker:
        page = checker.page
        page.goto("/trusts/991/files")
        checker.check("sign-in-provider")
        sign_in(page, "ann")
        page.wait_for_url("**/trusts/991/files")
        expect(page.get_by_text("ann of the tests")).to_be_visible()
        cookies = {
            cookie["name"]: cookie for cookie in page.context.cookies(signed.url) if "esrbridge" in cookie["name"]
        }
        assert set(cookies) == {"__Host-esrbridge-session"}
        assert cookies["__Host-esrbridge-session"]["httpOnly"]
        page.get_by_role("button", name="Sign out").click()
        page.get_by_role("button", name="Yes, sign me out").click()
        page.wait_for_url(f"{signed.url}/signed-out**")
        page.goto("/trusts/991/files")
        page.get_by_role("button", name="Sign in with your organisation").click()
        expect(page.locator("input[name=login]")).to_be_visible()
    audit_events = [(who, action) for _, who, action, _, _ in signed.run(signed.site.audit_events())]
    assert ("ann", "signed in") in audit_events
    assert ("ann", "signed out") in audit_events


def test_user_without_a_role_is_refused_with_an_explanation(browser: Browser, axe: str, signed: RunningConsole) -> None:
    with open_page(browser, axe, signed.url) as checker:
        page = checker.page
        page.goto("/")
        sign_in(page, "bob")
        expect(
            page.get_by_text("You do not have a role at any trust. Ask your ESR Bridge administrator")
        ).to_be_visible()
        assert page.context.cookies(f"{signed.url}/") == [] or "session" not in str(
            [cookie["name"] for cookie in page.context.cookies(signed.url) if "esrbridge" in cookie["name"]]
        )
        page.goto("/trusts/991/tonight")
        page.wait_for_url("**/sign-in**")


def test_wildcard_grant_gives_a_role_at_each_trust(browser: Browser, axe: str, signed: RunningConsole) -> None:
    with open_page(browser, axe, signed.url) as checker:
        page = checker.page
        page.goto("/")
        sign_in(page, "eve")
        expect(page.get_by_role("link", name="Example Hospital (991)")).to_be_visible()
        expect(page.get_by_role("link", name="Other Hospital (992)")).to_be_visible()


def test_callback_works_once_and_only_in_the_original_browser(
    browser: Browser, axe: str, signed: RunningConsole
) -> None:
    with open_page(browser, axe, signed.url) as checker, open_page(browser, axe, signed.url) as other:
        callbacks: list[str] = []
        checker.page.on(
            "request", lambda request: callbacks.append(request.url) if "/sign-in/callback" in request.url else None
        )
        checker.page.goto("/trusts/991/files")
        sign_in(checker.page, "ann")
        checker.page.wait_for_url("**/trusts/991/files")
        (callback,) = set(callbacks)
        for page in (checker.page, other.page):
            page.goto(callback)
            expect(page.get_by_text("This sign-in has expired or was started in another browser.")).to_be_visible()
