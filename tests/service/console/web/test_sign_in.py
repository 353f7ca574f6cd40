"""The page and log entry for a user who returns from the identity provider but cannot be signed in."""

from collections.abc import Mapping
from urllib.parse import parse_qs, urlsplit

from structlog.testing import capture_logs

from tests.service.console.web.rig import open_console_rig
from tests.support.console.identity_provider import GROUPS_OVERAGE, ISSUER, FakeIdp, provider


async def test_too_many_groups_shows_guidance_and_logs_no_identity(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    idp = FakeIdp()
    del idp.claims["groups"]
    idp.claims |= GROUPS_OVERAGE
    idp.userinfo = {"sub": "person-1"}
    async with open_console_rig(module_database, passwords["console"], provider=provider(idp)) as console:
        redirect = await console.browser.get("/sign-in/start")
        query = parse_qs(urlsplit(redirect.headers["location"]).query)
        idp.claims["nonce"] = query["nonce"][0]
        callback_params = {"code": "a code", "state": query["state"][0], "iss": ISSUER}
        with capture_logs() as logs:
            page = await console.browser.get("/sign-in/callback", params=callback_params)
        assert page.status_code == 403
        assert "Ask your ESR Bridge administrator to give you an app role instead." in page.text
        (entry,) = [log for log in logs if log["event"] == "sign-in"]
        assert entry["code"] == "SIGN_IN_GROUPS"
        assert "person-1" not in str(logs)
        assert "A Person" not in str(logs)
        assert (await console.audit_events())[-1][2:] == ("sign-in refused", "", entry["error"])
