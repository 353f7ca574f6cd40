"""The page that asks how long leavers are kept, and the question's fields, which going live has too."""

from typing import Final, TypedDict

from starlette.responses import Response

from services.console.web.context import FormError, Page, PageRequest
from services.console.web.page_helpers import begin_own_action, form_field, require_reason, show_refusal_at
from shared.contracts.staff import erasure as contract
from shared.settings import leaver_periods

NO_ANSWER: Final = (
    "leavers-days",
    f"Enter a number of days from {contract.NOTICE_DAYS} to {contract.MAX_DAYS:,}, or else keep leavers",
)


class Answer(TypedDict):
    """The fields of ``LeaversAnswer``."""

    leavers_days: int | None
    keep_leavers: bool


def read_answer(context: PageRequest) -> Answer | None:
    """Return the form's answer, unless it is missing or invalid."""
    days = form_field(context, "leavers_days", 10).replace(",", "")
    if form_field(context, "keep_leavers"):
        return None if days else Answer(leavers_days=None, keep_leavers=True)
    if days.isdecimal() and contract.NOTICE_DAYS <= int(days) <= contract.MAX_DAYS:
        return Answer(leavers_days=int(days), keep_leavers=False)
    return None


async def show(context: PageRequest) -> Response:
    """Show the trust's answer, and the form."""
    return context.page("privacy/retention.html")


async def save(context: PageRequest) -> Response:
    """Store the answer."""
    answer = read_answer(context)
    if answer is None:
        raise FormError(*NO_ANSWER)
    why = require_reason(context)
    begin_own_action(context, contract.SET_LEAVERS_PERIOD.at(context.vpd), **answer)
    with show_refusal_at(NO_ANSWER[0]):
        async with context.site.work.engine.begin() as connection:
            await leaver_periods.save(connection, context.trust, answer["leavers_days"], context.caller.who, why)
    return context.done("Your answer is saved. It can take a few seconds to show here.", "retention")


_PATH: Final = "/trusts/{vpd}/retention"
PAGES: Final = {
    ("GET", _PATH): Page(show, contract.PREVIEW_RETENTION.right),
    ("POST", _PATH): Page(save, contract.SET_LEAVERS_PERIOD.right, form_page=show),
}
