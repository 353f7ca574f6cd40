"""The go-live plan page: counts, items, the workbook, and who may apply or roll back a stage."""

import io

import openpyxl
import pytest

from tests.service.console.web.rig import open_console_rig
from tests.support.console.completions import get_page

PAGE = "/trusts/991/plan"
COUNTS = {"accounts": {"value": 1200, "suspension": 8}, "training": {}, "completions": {"esr-row": 45}}
PLAN = {"number": 7, "state": "ready", "finished_at": "2026-03-04T04:02:00+00:00", "counts": COUNTS}
STAGES = [
    {"stage": "accounts", "state": "approved", "organisations": ["41"], "remaining": 17},
    {"stage": "training"},
    {"stage": "completions"},
]
ITEM = {"position": 1, "stage": "accounts", "kind": "value", "person_id": "9000001", "subject": "<b>", "after": "***"}
RESPONSES = {
    "outbound/plan": {"mode": "plan", "plan": PLAN, "stages": STAGES, "questions": 3},
    "outbound/plans/7/items?reveal=true": [ITEM | {"after": "=Placeholder", "name": "Fern Example"}],
    "outbound/plan/organisations": [{"id": "41", "name": "Ward 7"}],
    "outbound/plans/7/items": [ITEM],
    "POST outbound/plans": PLAN,
    "POST outbound/plan/approval": {"plan": 8},
    "POST outbound/plan/rollback": {},
}


@pytest.fixture
async def site(module_database, passwords):
    async with open_console_rig(module_database, passwords["console"], mode="plan") as console:
        console.responses |= RESPONSES
        await console.sign_in("operator")
        yield console


async def test_page_shows_counts_progress_and_the_items_of_one_kind(site):
    body = await get_page(site, f"{PAGE}?stage=accounts&kind=value")
    for expected in (
        "1,200",
        "Rows for ESR",
        "for Ward 7",
        "17 waiting to be",
        "3 people wait",
        "Fern Example",
        "&lt;b&gt;",
    ):
        assert expected in body
    assert "in plan mode" in await get_page(site, "/trusts/991/tonight")
    await site.sign_in("viewer")
    assert "Fern" not in await get_page(site, f"{PAGE}?stage=accounts&kind=value")


async def test_a_stage_is_applied_for_everyone_only_by_choice(site):
    form = {"stage": "accounts", "plan": 7, "why": "agreed"}
    assert (await site.form(PAGE, f"{PAGE}/apply", organisation="", **form)).status_code == 422
    assert (await site.form(PAGE, f"{PAGE}/apply", organisation="*", **form)).status_code == 303
    assert [body["organisation"] for _, body in site.posted] == [""]


async def test_page_warns_of_files_that_make_no_sense(site):
    site.responses["ingest/feed-doubts"] = {"doubts": ["CMA person_id: expected people of the full file."]}
    body = await get_page(site, PAGE)
    assert ("make no sense" in body, "CMA person_id: expected" in body) == (True, True)


async def test_page_explains_a_stale_plan(site):
    stale = PLAN | {"state": "stale", "changed": ["suspension"]}
    site.responses["outbound/plan"] = RESPONSES["outbound/plan"] | {"plan": stale}
    body = await get_page(site, PAGE)
    assert "These had changed: Suspensions." in body
    site.responses["outbound/plan"] |= {"newest_plan": 8}  # which approved the stage
    assert "approved nothing" not in await get_page(site, PAGE)


async def test_a_request_to_apply_is_reported_only_while_that_is_true(site):
    for check, expected in (
        ({"state": "matched", "finished_at": None}, "Nothing is approved yet"),
        ({"state": "incomplete"}, "approved nothing"),
        ({"state": "approved"}, "Nothing is written for a stage"),  # it has been rolled back since
    ):
        site.responses["outbound/plans/8"] = PLAN | {"number": 8} | check
        body = await get_page(site, f"{PAGE}?check=8")
        assert (expected in body, "Done" in body) == (True, False)
    site.responses["outbound/plans/8"] = PLAN | {"number": 8, "state": "stale"}
    site.responses["outbound/plan"] = RESPONSES["outbound/plan"] | {"newest_plan": 9}
    assert "approved nothing" not in await get_page(site, f"{PAGE}?check=8")


async def test_an_outdated_plan_is_replaced_before_it_can_be_applied(site):
    site.responses["outbound/plan"] = RESPONSES["outbound/plan"] | {"plan": PLAN | {"is_outdated": True}}
    site.responses["POST outbound/plan/refresh"] = {"request": {"number": 8, "state": "requested"}}
    body = await get_page(site, PAGE)
    assert ("A new plan is being made" in body, "Apply stage" in body) == (True, False)
    await site.sign_in("viewer")
    assert "This plan is out of date" in await get_page(site, PAGE)
    assert [route for route, _ in site.posted] == ["outbound/plan/refresh"]


@pytest.mark.parametrize(
    ("form", "fields", "route"),
    [
        ("apply", {"stage": "training", "plan": 7, "organisation": "41"}, "approval"),
        ("rollback", {"stage": "accounts"}, "rollback"),
    ],
)
async def test_action_needs_a_reason_a_stage_and_a_role(site, form, fields, route):
    assert (await site.form(PAGE, f"{PAGE}/{form}", **fields)).status_code == 422
    assert (await site.form(PAGE, f"{PAGE}/{form}", why="agreed", **fields | {"stage": "all"})).status_code == 422
    assert (await site.form(PAGE, f"{PAGE}/{form}", why="agreed", **fields)).status_code == 303
    await site.sign_in("learning manager")
    assert (await site.form(PAGE, f"{PAGE}/{form}", why="agreed", **fields)).status_code == 403
    assert site.posted == [(f"outbound/plan/{route}", fields | {"who": "person-1", "why": "agreed"})]


async def test_workbook_has_personal_values_only_for_a_reason(site):
    def read_value(response):
        cell = openpyxl.load_workbook(io.BytesIO(response.content))["Changed values"]["F2"]
        return cell.value, cell.data_type

    assert read_value(await site.browser.get(f"{PAGE}/download")) == ("***", "s")
    assert (await site.form(PAGE, f"{PAGE}/download")).status_code == 422
    assert read_value(await site.form(PAGE, f"{PAGE}/download", why="review")) == ("=Placeholder", "s")
    assert ("991", "person-1", "downloaded values of plan", "", "review") in await site.audit_events()
