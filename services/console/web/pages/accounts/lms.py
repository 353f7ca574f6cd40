"""The LMS page: connection status and an immediate retry."""

import asyncio
from typing import Final

from starlette.responses import RedirectResponse, Response

from services.console.web.context import Page, PageRequest
from services.console.web.page_helpers import (
    REASON_REQUIRED_MESSAGE,
    call_action,
    fetch_optional,
    form_reason,
)
from shared.config import TrustConfig
from shared.contracts import accounts, common, outbound
from shared.contracts.issues import IssueKind
from shared.contracts.rights import Right
from shared.network.service_client import RefusedError

SUCCESS_MESSAGE: Final = "The LMS connection is being retried. Refresh this page in a minute to see the result."


async def show(context: PageRequest) -> Response:
    """Show the LMS connection status."""
    return await _render(context, done=SUCCESS_MESSAGE if context.query_param("done") else "")


async def retry(context: PageRequest) -> Response:
    """Retry the LMS now, for example after its administrators have fixed a problem."""
    why = form_reason(context)
    if not why:
        return await _render(context, 422, problem=("why", REASON_REQUIRED_MESSAGE))
    try:
        await call_action(context, accounts.RETRY_LMS.at(context.vpd), who=context.caller.who, why=why)
    except RefusedError as error:
        return await _render(context, 409, problem=("why", error.sentence))
    return RedirectResponse(context.path("lms", done="yes"), 303)


async def _render(context: PageRequest, status: int = 200, **extra: object) -> Response:
    lms_status, counts = await asyncio.gather(
        fetch_optional(context, accounts.GET_LMS_STATUS.at(context.vpd)),
        fetch_optional(context, outbound.GET_SUMMARY.at(context.vpd)),
    )
    variables: dict[str, object] = {"problem": None, "done": ""} | extra
    variables["secrets"] = secret_file_paths(context.trust) if context.may(Right.SETTINGS) else []
    totals = (counts.accounts, counts.certification, counts.evidence) if counts else ()
    refused = sum(by_state.get("refused", 0) for by_state in totals)
    issues = await fetch_optional(context, common.LIST_ISSUES.on("outbound").at(context.vpd)) or ()
    variables["refused"] = refused + sum(issue.number for issue in issues if issue.what == IssueKind.JOBS_REFUSED)
    return context.page("accounts/lms.html", status, trust=context.trust, site=lms_status, counts=counts, **variables)


def secret_file_paths(trust: TrustConfig) -> list[str]:
    """Return the paths of the credential files for the trust's LMS and directory."""
    directory = trust.accounts.directory
    files = (*trust.lms.named_secret_files, directory.password_file)
    return [str(path) for path in files if path]


_BASE_PATH: Final = "/trusts/{vpd}/lms"
PAGES: Final = {("GET", _BASE_PATH): Page(show, Right.SEE), ("POST", _BASE_PATH): Page(retry, Right.RESOLVE)}
