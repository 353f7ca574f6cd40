"""Subject access pages: finding a person, masked by default, and revealing or downloading data with a reason."""

import csv
import io
import json
import logging
from collections.abc import AsyncIterator, Mapping
from typing import Any

import httpx2
import pytest
from fastapi import Depends, FastAPI

from services.console.all_services_api import make_person_router
from services.console.dead_letters.actions import DeadLetterCommands
from services.console.subject_access import SERVICES
from shared.platform.service.auditing import create_audit_dependency
from shared.platform.service.component import Component
from tests.service.console.web.rig import FIELDS, ConsoleRig, open_console_rig
from tests.support.audit import read_entries

PAGE = "/trusts/991/person"
ID = FIELDS["person_id"]
NAME = "Zzyzx-Placeholder"
FACTS = {
    "name": "facts", "about": "what ESR said", "kept": "for long",
    "rows": [{"entity": "person", "data": {"last_name": NAME, "employee_number": "E77", "notes": "=1+1"}}],
}  # fmt: skip


def stub_sections(site: ConsoleRig, person_id: str = ID, **sections: list[dict[str, Any]]) -> None:
    """Stub the given services' sections for a person; the other services return none."""
    site.responses["people/erasure/records"] = {"file_numbers": {}, "numbers": {"person_ids": [person_id]}}
    for service in SERVICES:
        payload = {"service": service, "sections": sections.get(service, [])}
        site.responses[f"{service}/people/{person_id}/file"] = payload


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[ConsoleRig]:
    async with open_console_rig(module_database, passwords["console"]) as console:
        await console.sign_in("learning manager", who="reveals")
        console.responses["lookup E77"] = [ID]
        stub_sections(console, people=[FACTS])
        yield console


async def person_audit_events(site: ConsoleRig) -> list[tuple[str, str, str, str]]:
    return [
        (who, action, column, why) for _, who, action, column, why in await site.audit_events() if "person" in action
    ]


@pytest.mark.parametrize("form", ["page", "html"])
async def test_export_opens_with_a_summary_and_keeps_every_value(site: ConsoleRig, form: str) -> None:
    response = await site.form(PAGE, f"{PAGE}/file", person=ID, why="request 12", **{"as": form})

    summary, _, detail = response.text.partition(">Complete data<")

    assert all(text in summary for text in (NAME, "Your training", "has set no time limit"))
    assert ("=1+1" in summary, "=1+1" in detail, "<details" in detail) == (False, True, form == "page")


async def test_lookup_shows_no_values(site: ConsoleRig) -> None:
    response = await site.form(PAGE, PAGE, number="E77")
    assert response.status_code == 200
    assert ("What ESR said" in response.text, "data.last_name" in response.text) == (True, True)
    assert (NAME in response.text, "E77" in response.text) == (False, False)
    assert "Database and archive backups" in response.text
    assert (await person_audit_events(site))[-1] == ("reveals", "looked up a person", "", "")


async def test_reveal_with_a_reason_is_uncached_and_audited(site: ConsoleRig) -> None:
    response = await site.form(PAGE, f"{PAGE}/file", person=ID, why="request 12", **{"as": "page"})
    assert (response.status_code, NAME in response.text, "E77" in response.text) == (200, True, True)
    assert response.headers["cache-control"] == "no-store"
    assert (await person_audit_events(site))[-1] == ("reveals", "revealed a person's file", "", "request 12")
    entry = (await read_entries(site.site.work.engine))[-1]
    assert (len(entry.people), ID in str(entry)) == (1, False)


async def test_without_a_reason_nothing_is_shown_and_one_refusal_is_audited(site: ConsoleRig) -> None:
    before = await person_audit_events(site)
    for form in ("page", "json", "csv", "html"):
        response = await site.form(PAGE, f"{PAGE}/file", person=ID, why=" ", **{"as": form})
        assert (response.status_code, NAME in response.text, "Enter why you need this data" in response.text) == (
            422,
            False,
            True,
        )
    added = [action for _, action, *_ in (await person_audit_events(site))[len(before) :]]
    downloads = [f"downloaded a person's file ({form}) (refused)" for form in ("json", "csv", "html")]
    assert added == ["revealed a person's file (refused)", *downloads]


async def test_export_downloads_as_json_csv_and_html(site: ConsoleRig) -> None:
    async def download(form: str) -> str:
        response = await site.form(PAGE, f"{PAGE}/file", person=ID, why="request 12", **{"as": form})
        disposition = response.headers["content-disposition"]
        assert (disposition.startswith('attachment; filename="person-991-'), ID in disposition) == (True, False)
        assert (await person_audit_events(site))[-1][1] == f"downloaded a person's file ({form})"
        return response.text

    payload = json.loads(await download("json"))
    assert (payload["person_id"], [entry["service"] for entry in payload["services"]]) == (ID, ["people"])
    assert payload["services"][0]["sections"][0]["rows"][0]["data"]["last_name"] == NAME
    rows = list(csv.reader(io.StringIO(await download("csv"))))
    assert rows[0] == ["\ufeffservice", "part", "row", "name", "value"]
    assert ["people", "facts", "1", "data.last_name", NAME] in rows
    assert ["people", "facts", "1", "data.notes", "'=1+1"] in rows
    readable = await download("html")
    assert (NAME in readable, "Database and archive backups" in readable, "<script" in readable) == (True, True, False)


async def test_codes_are_explained_in_html_but_not_in_csv(
    site: ConsoleRig,
) -> None:
    rows = [{"reference": "L991-1", "state": "rejected", "code": "B204"}, {"state": "withheld", "code": "O102"}]
    stub_sections(site, people=[FACTS], outbound=[FACTS | {"name": "completions", "rows": rows}])
    for form in ("page", "html"):
        response = await site.form(PAGE, f"{PAGE}/file", person=ID, why="request 12", **{"as": form})
        assert "B204<br>Competence ID not known in this VPD. If ESR has the competence" in response.text
        assert "O102<br>the person has left" in response.text
    table = await site.form(PAGE, f"{PAGE}/file", person=ID, why="request 12", **{"as": "csv"})
    assert ["outbound", "completions", "1", "code", "B204"] in list(csv.reader(io.StringIO(table.text)))


async def test_export_includes_dead_letters_and_edits_of_any_of_her_records(site: ConsoleRig) -> None:
    await site.add_dead_letter()
    await DeadLetterCommands(site.site.work, "person-1").edit(
        "991", "letter-1", {"last_name": "Mended"}, "typing error"
    )
    stub_sections(site, "MERGED", people=[FACTS])
    site.responses["people/erasure/records"]["numbers"]["person_ids"].append(ID)
    response = await site.form(PAGE, f"{PAGE}/file", person="MERGED", why="request 12", **{"as": "json"})
    console = response.json()["services"][-1]
    assert console["service"] == "console"
    assert [section["name"] for section in console["sections"]] == ["dead_letters", "edits", "actions"]
    assert console["sections"][0]["rows"][0]["record"] == FIELDS
    assert console["sections"][1]["rows"][0]["record"]["last_name"] == "Mended"


async def test_export_fails_if_any_service_is_unavailable(site: ConsoleRig) -> None:
    for service in SERVICES:
        original = site.responses[f"{service}/people/{ID}/file"]
        site.responses[f"{service}/people/{ID}/file"] = 503
        for path, payload in (
            (PAGE, {"number": ID}),
            (f"{PAGE}/file", {"person": ID, "why": "request 12", "as": "json"}),
        ):
            response = await site.form(PAGE, path, **payload)
            assert (response.status_code, f"The {service} service did not respond" in response.text) == (503, True)
        site.responses[f"{service}/people/{ID}/file"] = original


async def test_ambiguous_number_asks_the_user_to_choose(site: ConsoleRig) -> None:
    site.responses["lookup E77"] = [ID, "E77"]
    response = await site.form(PAGE, PAGE, number="E77")
    assert f'name="number" value="id:{ID}"' in response.text
    chosen = await site.form(PAGE, PAGE, number=f"id:{ID}")
    assert "What ESR said" in chosen.text


async def test_unknown_person_returns_no_data_and_the_trail_says_so(site: ConsoleRig) -> None:
    before = await person_audit_events(site)
    stub_sections(site, "none")
    for path, payload in ((PAGE, {"number": "none"}), (f"{PAGE}/file", {"person": "none", "why": "x"})):
        response = await site.form(PAGE, path, **payload)
        assert (response.status_code, "No data is stored about this person" in response.text) == (422, True)
    for path in (PAGE, f"{PAGE}/file"):
        assert (await site.form(PAGE, path, number=" ", person="")).status_code == 422
    assert [action for _, action, *_ in (await person_audit_events(site))[len(before) :]] == [
        f"{action} ({outcome})"
        for outcome in ("nothing found", "refused")
        for action in ("looked up a person", "revealed a person's file")
    ]


async def test_logs_and_urls_contain_no_personal_data(site: ConsoleRig, caplog: pytest.LogCaptureFixture) -> None:
    with caplog.at_level(logging.DEBUG):
        response = await site.form(PAGE, f"{PAGE}/file", person=ID, why="request 12")
    assert ID not in str(response.url)
    assert NAME not in caplog.text


async def test_pages_need_the_reveal_permission(site: ConsoleRig) -> None:
    site.browser.cookies.clear()
    await site.sign_in("viewer", "approver", "auditor", who="looks-only")
    csrf = await site.csrf("/trusts/991/tonight")
    assert (await site.browser.get(PAGE)).status_code == 403
    for path in (PAGE, f"{PAGE}/file"):
        payload = {"csrf": csrf, "number": ID, "person": ID, "why": "curious"}
        assert (await site.browser.post(path, data=payload)).status_code == 403
    assert f'href="{PAGE}"' not in (await site.browser.get("/trusts/991/tonight")).text


async def test_api_export_needs_a_reason_and_is_never_partial(site: ConsoleRig) -> None:
    app, audit = FastAPI(), create_audit_dependency(Component("console", site.site.work), is_in_process=False)
    app.include_router(
        make_person_router(site.site.config, site.site.reader, site.site.work, site.site.client),
        dependencies=[Depends(audit)],
    )
    async with httpx2.AsyncClient(transport=httpx2.ASGITransport(app), base_url="http://x") as machine:
        payload = {"who": "robot", "why": "request 13", "person_id": ID}
        response = await machine.post("/v1/trusts/991/people/file", json=payload)
        assert response.json()["services"][0]["sections"][0]["rows"][0]["data"]["last_name"] == NAME
        assert (await person_audit_events(site))[-1] == ("robot", "downloaded a person's file (json)", "", "request 13")
        before = await person_audit_events(site)
        assert (await machine.post("/v1/trusts/991/people/file", json=payload | {"why": ""})).status_code == 422
        site.responses[f"ingest/people/{ID}/file"] = 503
        assert (await machine.post("/v1/trusts/991/people/file", json=payload)).status_code == 503
    failed = ("robot", "downloaded a person's file (json) (no answer)", "", "request 13")
    assert await person_audit_events(site) == [*before, failed]
