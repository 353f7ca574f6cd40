"""Pages for deciding account matches by spreadsheet, and for the accounts that match nobody."""

import asyncio
from typing import Final

from starlette.responses import Response

from services.console.web import uploads
from services.console.web.context import FormError, Page, PageError, PageRequest
from services.console.web.downloads import table_response
from services.console.web.page_helpers import (
    call_action,
    fetch,
    form_field,
    read_confirmation,
    require_reason,
    show_refusal_at,
)
from services.console.web.pages.accounts.questions import (
    PREVIOUS_ACCOUNT_CHOICES,
    SUCCESS_MESSAGES,
    read_previous_account,
)
from services.console.web.person_choice import PERSON_REQUIRED_MESSAGE, choose_person
from shared.audit.scope import declare_view
from shared.common.person_numbers import refer_to
from shared.contracts.lms import accounts
from shared.contracts.rights import Right
from shared.sheets import match_sheet

PAGE_SIZE: Final = 200


async def show_spreadsheet(context: PageRequest) -> Response:
    """Show the download and upload page."""
    return context.page("accounts/match_spreadsheet.html")


async def download_masked(context: PageRequest) -> Response:
    """Download the open matches without personal values."""
    return await _download(context, reveal=False)


async def download_revealed(context: PageRequest) -> Response:
    """Download the open matches with names, after auditing who did so and why."""
    why = require_reason(context, "reveal-why", "Enter why you need to see the values")
    declare_view("revealed", "matches", why=why)
    return await _download(context, reveal=True)


async def upload(context: PageRequest) -> Response:
    """Store all the decisions in an uploaded spreadsheet, or none."""
    content = await context.files.get("file", uploads.Upload()).file.read()
    if not content.strip():
        raise FormError("file", "Select a spreadsheet")
    why = require_reason(context)
    with show_refusal_at("file", 422):
        decisions = await asyncio.to_thread(match_sheet.read_decisions, content)
    with show_refusal_at("file"):
        operation = accounts.DECIDE_MATCHES.at(context.vpd)
        await call_action(context, operation, who=context.caller.who, why=why, decisions=decisions)
    return context.done(SUCCESS_MESSAGES["several"], "matches")


async def list_unmatched(context: PageRequest) -> Response:
    """List a page of the accounts that match nobody."""
    after = context.query_param("after")
    if after and not after.isalnum():
        raise PageError(404, "This page of the list does not exist.")
    found = await fetch(context, accounts.LIST_UNMATCHED_ACCOUNTS.at(context.vpd), after=after, limit=PAGE_SIZE + 1)
    return context.page(
        "accounts/unmatched_accounts.html",
        previous_choices=PREVIOUS_ACCOUNT_CHOICES,
        accounts=found[:PAGE_SIZE],
        after=found[PAGE_SIZE - 1].lms_id if len(found) > PAGE_SIZE else "",
        paged=bool(after),
    )


async def link_any(context: PageRequest) -> Response:
    """Link any person to any account."""
    entered = form_field(context, "person")
    lms_id = form_field(context, "account")
    if not entered:
        raise FormError("person", PERSON_REQUIRED_MESSAGE)
    if not lms_id:
        raise FormError("account", "Enter the account's LMS ID")
    why = require_reason(context)
    person = await choose_person(context, "person", service="outbound")
    if isinstance(person, Response):
        return person
    with show_refusal_at("person"):
        operation = accounts.DECIDE_MATCH.at(context.vpd, refer_to(person.person_id))
        answers = read_confirmation(context, f"{entered}:{lms_id}") | read_previous_account(context)
        await call_action(
            context, operation, who=context.caller.who, why=why, decision="link", lms_id=lms_id, **answers
        )
    return context.done(SUCCESS_MESSAGES["link"], "matches")


async def _download(context: PageRequest, *, reveal: bool) -> Response:
    matches = await fetch(context, accounts.LIST_MATCHES.at(context.vpd), reveal=reveal)
    return table_response(f"matches-{context.vpd}", "xlsx", match_sheet.build_sheet(matches))


_BASE_PATH: Final = "/trusts/{vpd}/matches"
PAGES: Final = {
    ("GET", f"{_BASE_PATH}/spreadsheet"): Page(show_spreadsheet, Right.MATCH),
    ("POST", f"{_BASE_PATH}/spreadsheet"): Page(
        upload, Right.MATCH, form_page=show_spreadsheet, max_file_bytes=uploads.MAX_SPREADSHEET_BYTES
    ),
    ("GET", f"{_BASE_PATH}/spreadsheet/download"): Page(download_masked, Right.MATCH),
    ("POST", f"{_BASE_PATH}/spreadsheet/download"): Page(download_revealed, Right.REVEAL, form_page=show_spreadsheet),
    ("GET", f"{_BASE_PATH}/unmatched"): Page(list_unmatched, Right.PERSON),
    ("POST", f"{_BASE_PATH}/unmatched"): Page(link_any, Right.MATCH, form_page=list_unmatched),
}
