"""Reading a Moodle report: an unexpected response is never treated as "no completions"."""

import json
from collections.abc import Callable
from typing import Any
from urllib.parse import parse_qs

import httpx2
import pytest

from shared.common.clock import LONDON
from shared.errors import LmsMisconfiguredError, LmsUnavailableError
from shared.lms.products.moodle.completion_times import CompletionTimeResolver
from shared.lms.products.moodle.report import CompletionReport
from shared.lms.products.moodle.settings import ReportColumns
from shared.lms.reader_port import ReportRow
from shared.lms.web_services.client import MoodleClient

Responder = Callable[[dict[str, list[str]]], Any]
ROW = ReportRow("999-1", "A&B", "Sunday")


def create_client(responder: Responder) -> MoodleClient:
    def handle(request: httpx2.Request) -> httpx2.Response:
        body = responder(parse_qs(request.content.decode()))
        return body if isinstance(body, httpx2.Response) else httpx2.Response(200, json=body)

    transport = httpx2.MockTransport(handle)
    return MoodleClient("https://m.example", lambda: "t", timeout=1, variables=900, transport=transport)


def create_report(responder: Responder) -> CompletionReport:
    return CompletionReport(create_client(responder), 1, ReportColumns())


def report_body(*rows: list[Any], total: int | None = None) -> dict[str, Any]:
    number = len(rows) if total is None else total
    data = {"headers": ["a", "b", "c"], "rows": [{"columns": row} for row in rows], "totalrowcount": number}
    return {"data": data, "warnings": []}


async def test_cells_are_read_as_the_page_shows_them() -> None:
    rows = (["999-1", "A&amp;B", " Sunday "], ["999-1", "A&amp;B", "Sunday"], [None, "X", ""], ["999-2", "", "Sunday"])
    assert await create_report(lambda _: report_body(*rows)).fetch_rows(1, 9) == {
        ROW,
        ReportRow("", "X", ""),
        ReportRow("999-2", "", "Sunday"),
    }


async def test_filter_is_set_before_each_query() -> None:
    forms: list[dict[str, list[str]]] = []

    def respond(form: dict[str, list[str]]) -> Any:
        forms.append(form)
        return report_body()

    await create_report(respond).fetch_rows(5, 9)
    assert [request["wsfunction"][0].rpartition("_")[2] for request in forms] == ["filters", "report"]
    filters = json.loads(forms[0]["values"][0])
    assert sorted(filters.values()) == [3, 5, 9]
    assert forms[1]["perpage"] == ["5000"]


@pytest.mark.parametrize(
    "odd",
    [
        httpx2.Response(200, text="null"),
        [],
        {"data": None},
        {"data": {"headers": ["a", "b", "c"], "rows": [{"columns": ["x"]}], "totalrowcount": 1}},
        {"data": {"headers": ["a", "b", "c"], "rows": [{"columns": [1, 2, 3]}], "totalrowcount": 1}},
        {"data": {"headers": ["a", "b", "c"], "rows": [], "totalrowcount": "many"}},
        httpx2.Response(200, text="<html>Sign in</html>"),
        httpx2.Response(502),
    ],
)
async def test_unexpected_response_shape_means_unavailable(odd: Any) -> None:
    with pytest.raises(LmsUnavailableError):
        await create_report(lambda form: odd if "page" in form else True).fetch_rows(1, 9)


async def test_unexplained_error_is_a_misconfiguration_without_its_text() -> None:
    refused = {"exception": "x", "errorcode": "invalidparameter", "message": "secret"}
    with pytest.raises(LmsMisconfiguredError) as raised:
        await create_report(lambda _: refused).fetch_rows(1, 9)
    assert "secret" not in str(raised.value)


@pytest.mark.parametrize(
    "odd",
    [
        httpx2.Response(200, text="null"),
        [],
        {"completionstatus": None},
        {"completionstatus": {"completed": True, "aggregation": 1, "completions": None}},
        {"completionstatus": {"completed": True, "aggregation": 1, "completions": [{"timecompleted": None}]}},
        {"completionstatus": {"completed": False, "aggregation": 1, "completions": [{"timecompleted": 7}]}},
        {"completionstatus": {"completed": True, "aggregation": 1, "completions": [{"timecompleted": 700}]}},
        {"completionstatus": {"completed": True, "aggregation": 1, "completions": [{"timecompleted": 7}]}},
    ],
)
async def test_status_without_a_usable_time_falls_back_to_the_filter(odd: Any) -> None:
    """The completion was in second 5 of 1 to 9."""
    filters: dict[str, Any] = {}

    def respond(form: dict[str, list[str]]) -> Any:
        match form["wsfunction"][0].rpartition("_")[2]:
            case "filters":
                filters.update(json.loads(form["values"][0]))
                return True
            case "report":
                first, last = (filters[f"completion:timecompleted_{end}"] for end in ("from", "to"))
                return report_body(["999-1", "A&B", "Sunday"]) if first <= 5 <= last else report_body()
            case "status":
                return odd
            case "field" if form["wsfunction"][0].startswith("core_user"):
                return [{"id": 3, "idnumber": "999-1"}]
            case _:
                return {"courses": [{"id": 4}]}

    client = create_client(respond)
    report = CompletionReport(client, 1, ReportColumns())
    resolver = CompletionTimeResolver(client, report, LONDON)
    assert (await resolver.resolve([ROW], 1, 9))[ROW].second == 5
    assert await resolver.resolve([ReportRow("999-1", "A&B", "Monday")], 1, 9) == {}
