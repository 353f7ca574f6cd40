"""The page and log entry for a user who returns from the identity provider but cannot be signed in."""

from collections.abc import Mapping
from urllib.parse import parse_qs, urlsplit

from structlog.testing import capture_logs

from tests.service.console.web.rig import web
from tests.unit.services.console.web.test_oidc import ELSEWHERE, ISSUER, Idp, provider


async def test_somebody_in_too_many_groups_reads_what_helps_and_the_log_names_nobody(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    idp = Idp()
    del idp.claims["groups"]
    idp.claims |= ELSEWHERE
    idp.userinfo = {"sub": "person-1"}
    async with web(module_database, passwords["console"], provider=provider(idp)) as console:
        sent = await console.browser.get("/sign-in/start")
        asked = parse_qs(urlsplit(sent.headers["location"]).query)
        idp.claims["nonce"] = asked["nonce"][0]
        answer = {"code": "a code", "state": asked["state"][0], "iss": ISSUER}
        with capture_logs() as logs:
            page = await console.browser.get("/sign-in/callback", params=answer)
        assert page.status_code == 403
        assert "Ask your ESR Bridge administrator to give you an app role instead." in page.text
        (said,) = [one for one in logs if one["event"] == "sign-in"]
        assert said["code"] == "SIGN_IN_GROUPS"
        assert "person-1" not in str(logs)
        assert "A Person" not in str(logs)
        assert (await console.deeds())[-1][2:] == ("sign-in refused", "", said["error"])
