"""The starters page and its download. Names are shown, and audited, for users who may see people's training."""

from datetime import date, timedelta
from math import ceil
from typing import Final

from starlette.responses import Response

from services.console.starters_api import collect_starters
from services.console.web.context import Page, PageError, PageRequest
from services.console.web.downloads import table_response
from services.console.web.form_dates import DATE_FORMAT_MESSAGE, parse_form_date
from services.console.web.page_helpers import load_person_hasher, parse_number
from shared.audit.people import find_people
from shared.audit.scope import declare_view
from shared.contracts.choices import MAX_COMPLIANCE_ROWS
from shared.contracts.reporting import starters as contract
from shared.contracts.reporting.starters import StartersQuery, StartersReport, resolve_period
from shared.contracts.rights import Right
from shared.network.service_client import NotFoundError, ServiceError
from shared.sheets import starters_sheet

PAGE_SIZE: Final = 10
MAX_UNDATED: Final = 50
"""The request's limit, which also applies to the folded list of applicants without a start date."""
MAX_PAGE: Final = 9999

Period = tuple[date, date]
Problem = tuple[str, str]


def list_periods(today: date) -> dict[str, tuple[str, Period]]:
    """Return the periods that are one click away, by the value of ``period``, with their labels."""

    def months(first: int, last: int) -> Period:
        return _month_start(today, first), _month_start(today, last + 1) - timedelta(days=1)

    return {
        "": (f"Next {contract.DEFAULT_WEEKS} weeks", resolve_period(None, None, today)),
        "next-month": ("Next month", months(1, 1)),
        "this-month": ("This month", months(0, 0)),
        "last-month": ("Last month", months(-1, -1)),
        "last-3-months": ("Last 3 months", months(-3, -1)),
        "last-12-months": ("Last 12 months", months(-12, -1)),
    }


async def show(context: PageRequest) -> Response:
    """Show a period's starters, the places to book and the figures."""
    period, problem = _read_period(context)
    page = max(parse_number(context.query_param("page"), MAX_PAGE), 1)
    listed = None
    if context.may(Right.NAMED_LISTS):
        listed = await _fetch(
            context, period, Right.NAMED_LISTS, (page - 1) * PAGE_SIZE, MAX_UNDATED, attention_first=True
        )
    # A manager who is also a viewer has the whole trust's figures, but only their own organisations' names.
    is_same_scope = listed is not None and context.organisations == context.organisations_for(Right.NAMED_LISTS)
    report = listed if listed and is_same_scope else await _fetch(context, period, Right.REPORTS, 0, 0)
    return context.page(
        "starters/starters.html",
        422 if problem else 200,
        report=report,
        listed=listed,
        starters=listed.starters[:PAGE_SIZE] if listed else [],
        blocked=sum(report.figures.accounts.get(status, 0) for status in contract.BLOCKED_ACCOUNTS),
        page=page,
        pages=ceil(listed.figures.starters / PAGE_SIZE) if listed else 0,
        periods=list_periods(report.today),
        dates={"first": report.first.isoformat(), "last": report.last.isoformat()},
        words=starters_sheet,
        hash_person=await load_person_hasher(context),
        problem=problem,
    )


async def download(context: PageRequest) -> Response:
    """Download the induction list, or only the totals for a user who may not see names."""
    period, problem = _read_period(context)
    if problem:
        raise PageError(422, f"{problem[1]}. Choose the period on the starters page.")
    has_people = context.may(Right.NAMED_LISTS)
    if has_people:
        report = await _fetch(context, period, Right.NAMED_LISTS, 0, MAX_COMPLIANCE_ROWS)
        if find_people(report, context.vpd):
            declare_view("downloaded names of starters", f"{period[0]} to {period[1]}")
    else:
        report = await _fetch(context, period, Right.REPORTS, 0, 0)
    return table_response(
        f"starters-{context.vpd}-{report.first}-to-{report.last}",
        "csv" if context.query_param("format") == "csv" else "xlsx",
        *starters_sheet.build_sheets(report, has_people=has_people),
    )


def _read_period(context: PageRequest) -> tuple[Period, Problem | None]:
    """Return the chosen period, or the default one and what is wrong with the typed dates."""
    today = context.site.clock.today()
    periods = list_periods(today)
    default = periods.get(context.query_param("period"), periods[""])[1]
    days: dict[str, date] = {}
    for name in ("first", "last"):
        if text := context.query_param(name):
            day = parse_form_date(text)
            if day is None or not contract.EARLIEST_DAY <= day <= contract.LATEST_DAY:
                return default, (name, DATE_FORMAT_MESSAGE)
            days[name] = day
    first, last = resolve_period(days.get("first"), days.get("last"), today) if days else default
    if last < first:
        return default, ("last", "The last day must be the same as or after the first day")
    return (first, last), None


async def _fetch(
    context: PageRequest, period: Period, right: Right, offset: int, limit: int, *, attention_first: bool = False
) -> StartersReport:
    within = ",".join(context.organisations_for(right) or ())
    query = StartersQuery(first=period[0], last=period[1], within=within, offset=offset, limit=limit)
    site = context.site
    try:
        return await collect_starters(
            site.client,
            context.vpd,
            query,
            site.clock.today(),
            reveal=right is Right.NAMED_LISTS,
            attention_first=attention_first,
        )
    except NotFoundError as error:
        raise PageError(404, f"The {error.service} service could not find this for the trust.") from None
    except ServiceError as error:
        raise PageError(503, f"The {error.service} service did not respond. Try again in a moment.") from None


def _month_start(today: date, offset: int) -> date:
    year, month = divmod(today.year * 12 + today.month - 1 + offset, 12)
    return date(year, month + 1, 1)


PAGES: Final = {
    ("GET", "/trusts/{vpd}/starters"): Page(show, Right.REPORTS),
    ("GET", "/trusts/{vpd}/starters/download"): Page(download, Right.REPORTS),
}
