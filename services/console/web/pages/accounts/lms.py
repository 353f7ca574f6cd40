"""The LMS page: connection status and an immediate retry."""

import asyncio
from typing import Final

from starlette.responses import Response

from services.console.web.context import Page, PageRequest
from services.console.web.page_helpers import fetch_optional, send_form
from shared.config import TrustConfig
from shared.contracts.administration import common
from shared.contracts.attention.issues import IssueKind
from shared.contracts.completions import outbound
from shared.contracts.lms import accounts
from shared.contracts.rights import Right

SUCCESS_MESSAGE: Final = "The LMS connection is being retried. This page shows the result."


async def retry(context: PageRequest) -> Response:
    """Retry the LMS now, for example after its administrators have fixed a problem."""
    await send_form(context, accounts.RETRY_LMS, "why")
    return context.done(SUCCESS_MESSAGE, "lms")


async def show(context: PageRequest) -> Response:
    """Show the LMS connection status."""
    lms_status, counts = await asyncio.gather(
        fetch_optional(context, accounts.GET_LMS_STATUS.at(context.vpd)),
        fetch_optional(context, outbound.GET_SUMMARY.at(context.vpd)),
    )
    secrets = secret_file_paths(context.trust) if context.may(Right.SETTINGS) else []
    totals = (counts.accounts, counts.certification, counts.evidence) if counts else ()
    refused = sum(by_state.get("refused", 0) for by_state in totals)
    issues = await fetch_optional(context, common.LIST_ISSUES.on("outbound").at(context.vpd)) or ()
    refused += sum(issue.number for issue in issues if issue.what == IssueKind.JOBS_REFUSED)
    return context.page("accounts/lms.html", site=lms_status, counts=counts, secrets=secrets, refused=refused)


def secret_file_paths(trust: TrustConfig) -> list[str]:
    """Return the paths of the credential files for the trust's LMS and directory."""
    directory = trust.accounts.directory
    files = (*trust.lms.named_secret_files, directory.password_file)
    return [str(path) for path in files if path]


_BASE_PATH: Final = "/trusts/{vpd}/lms"
PAGES: Final = {
    ("GET", _BASE_PATH): Page(show, Right.SEE),
    ("POST", _BASE_PATH): Page(retry, accounts.RETRY_LMS.right, form_page=show),
}
