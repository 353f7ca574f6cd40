"""The LMS page: connection status and an immediate retry."""

import asyncio
from typing import Final

from starlette.responses import RedirectResponse, Response

from services.console.web.access.rights import Right
from services.console.web.doing import (
    SAY_WHY,
    act,
    fetch_optional,
    fetch_optional_json,
    why_of,
)
from services.console.web.site import Page, Visit
from shared.attention.matters import What
from shared.config import TrustConfig
from shared.contracts import accounts, common, outbound
from shared.network.service_client import RefusedError

DONE: Final = "The LMS is tried again now. Load this page again in a minute to see what came of it."


async def show(visit: Visit) -> Response:
    """Show the LMS connection status."""
    return await _page(visit, done=DONE if visit.asked("done") else "")


async def try_again(visit: Visit) -> Response:
    """Retry the LMS now, for example after its administrators have fixed a problem."""
    why = why_of(visit)
    if not why:
        return await _page(visit, 422, problem=("why", SAY_WHY))
    try:
        await act(visit, accounts.RETRY_LMS.at(visit.vpd), who=visit.caller.who, why=why)
    except RefusedError as error:
        return await _page(visit, 409, problem=("why", error.sentence))
    return RedirectResponse(visit.path("lms", done="yes"), 303)


async def _page(visit: Visit, status: int = 200, **said: object) -> Response:
    site, counts = await asyncio.gather(
        fetch_optional_json(visit, accounts.GET_LMS_STATUS.at(visit.vpd)),
        fetch_optional_json(visit, outbound.GET_SUMMARY.at(visit.vpd)),
    )
    about: dict[str, object] = {"problem": None, "done": ""} | said
    about["secrets"] = secrets_of(visit.trust) if visit.may(Right.SETTINGS) else []
    refused = sum(one.get("refused", 0) for name, one in (counts or {}).items() if name != "completions")
    issues = await fetch_optional(visit, common.LIST_ISSUES.on("outbound").at(visit.vpd)) or ()
    about["refused"] = refused + sum(issue.number for issue in issues if issue.what == What.JOBS_REFUSED)
    return visit.page("lms.html", status, trust=visit.trust, site=site, counts=counts, **about)


def secrets_of(trust: TrustConfig) -> list[str]:
    """Return the paths of the credential files for the trust's LMS and directory."""
    directory = trust.accounts.directory
    files = (*trust.lms.named_secret_files, directory.password_file)
    return [str(one) for one in files if one]


_HERE: Final = "/trusts/{vpd}/lms"
PAGES: Final[dict[tuple[str, str], Page]] = {("GET", _HERE): show, ("POST", _HERE): try_again}
