"""Actions and views of personal data appear once on the Audit page, whichever way they were requested."""

import csv
import io
import json
import re
from contextlib import asynccontextmanager
from string import Formatter

import httpx2
import pytest

from esrbridge.console import create_console_app
from esrbridge.embedded import open_bridge
from esrbridge.local_client import create_local_client
from services.console.web.access.demo import DemoAccounts
from services.console.web.access.rights import Caller
from services.console.web.access.sessions import SessionStore
from shared.audit.hashes import get_staff_key, hash_person_id
from shared.common.clock import FixedClock
from shared.common.credentials import FOLDER, use_credential
from shared.contracts.administration import common, console
from shared.contracts.feeds import ingest
from shared.contracts.lms import accounts
from shared.contracts.staff import erasure, people
from shared.network.service_client import ServiceError
from tests.e2e import feed
from tests.service.console.web.rig import NOON
from tests.support.cli import run_cli
from tests.support.embedded import reuse_database
from tests.support.responses import OPERATIONS
from tests.support.trust_settings import build_bridge_config, format_settings

CONFIG = build_bridge_config({"trusts": [{"vpd": "991"}]})
REASON = {"who": "anna", "why": "ticket 7"}
UNAUDITED_POSTS = {
    "answers.GET_ANSWERS",
    "answers.LIST_COMPLETION_STATUSES",
    "ingest.SEND_COMPLETIONS",
    "ingest.SEND_NON_STAFF",
    "approvals.ADMIT_ERASURES",
    "failed_lines.CLOSE_SUPERSEDED",
    "tasks.GET_STAFF_LABELS",  # the console audits the list that shows the names
}
"""Data from an LMS, a trust's list or the retention step, not an operator's action. Each has its own record."""
UNAUDITED_POSTS |= {"recalls.LIST_SENT", "recalls.LIST_COPIES", "recalls.LIST_FILE_NUMBERS"}  # reads between services
UNAUDITED_POSTS |= {
    "effects.TRY_EVENTS",
    "stored_records.LIST_STORED_RECORDS",
    "erasure.CHECK_REASON",
    "lookup.LIST_HELD",
    "lookup.LOOK_UP_PERSON",
    *("sources.GET_COMPLIANCE_CHANGES", "sources.LIST_TRAINING", "sources.LIST_ANSWERS"),
    *("sources.GET_PEOPLE_ROWS", "sources.GET_MONTH_ROWS"),
    "feed.READ_FEED",  # its handler records each page that has events, and no empty poll
}


def test_every_action_and_reveal_declares_its_audit():
    missing = {
        name
        for name, operation in OPERATIONS.items()
        if operation.audit is None and (operation.method != "GET" or "reveal" in operation.request.model_fields)
    }
    assert missing == UNAUDITED_POSTS


@pytest.mark.parametrize("name", [name for name, operation in OPERATIONS.items() if operation.audit])
def test_a_declaration_names_only_parameters_of_its_operation(name):
    operation = OPERATIONS[name]
    audit = operation.audit
    in_templates = {field for _, field, _, _ in Formatter().parse(audit.action + audit.subject) if field}
    known = {"service", *operation.request.model_fields, *re.findall(r"\{(\w+)", operation.path)}
    assert {*in_templates, audit.only_if} - {""} <= known
    assert "person_id" not in in_templates


@asynccontextmanager
async def open_browser(bridge):
    roles = {"991": frozenset({"auditor", "operator", "learning manager"})}
    sessions = SessionStore(bridge.components["console"].work.engine, CONFIG.console.session)
    cookies = {"esrbridge-session": await sessions.open(Caller("subject-1", "Bea Example", roles))}
    transport = httpx2.ASGITransport(create_console_app(bridge, bridge.clock, DemoAccounts(CONFIG)))
    async with httpx2.AsyncClient(transport=transport, base_url="http://localhost", cookies=cookies) as browser:
        yield browser


async def download_trail(browser, *columns):
    """Return the entries, oldest first, without the downloads of the trail itself."""
    rows = csv.DictReader(io.StringIO((await browser.get("/trusts/991/audit/download")).text))
    return [tuple(row[column] for column in columns) for row in rows if row["deed"] != "downloaded"][::-1]


@pytest.mark.usefixtures("reused_database")
async def test_calls_to_services_appear_once_even_if_the_process_ends_first(tmp_path):
    async with open_bridge(CONFIG, tmp_path, FixedClock(NOON)) as bridge:
        client = create_local_client(bridge, who="zoë")
        with use_credential(FOLDER):
            await client.call(ingest.REQUEST_FULL_FILE.at("991"), **REASON)
            await client.call(people.LIST_DUPLICATES.at("991"))
            await client.call(people.LIST_DUPLICATES.at("991"), reveal=True)
            await client.call(common.GET_PERSONAL_DATA.on("people").at("991", "id:1000001"))
            with pytest.raises(ServiceError):
                await client.call(common.RUN_STEP.on("people").at("991", "no-step", "2026-03-04"), **REASON)
            await client.call(accounts.RETRY_LMS.at("991"), **REASON)
            with pytest.raises(ServiceError):
                await client.call(console.UNACKNOWLEDGE_ISSUE.at("991"), what="file-late", **REASON)
    async with open_bridge(CONFIG, tmp_path, FixedClock(NOON)) as bridge, open_browser(bridge) as browser:
        await bridge.until_idle()
        async with bridge.readers["console"].trust("991") as connection:
            person = hash_person_id(await get_staff_key(connection, "991"), "991", "1000001")
        assert await download_trail(browser, "who", "deed", "about", "why", "credential", "outcome") == [
            ("anna", "files: request", "full file", "ticket 7", "folder", "done"),
            ("zoë", "revealed duplicates (nothing found)", "open", "", "folder", "nothing found"),
            ("zoë", "revealed a person's file (nothing found)", person, "", "folder", "nothing found"),
            ("anna", "nights: run (refused)", "no-step 2026-03-04", "ticket 7", "folder", "refused"),
            ("anna", "lms: try again", "lms", "ticket 7", "folder", "done"),
            ("anna", "unacknowledge (refused)", "file-late", "ticket 7", "folder", "refused"),
        ]


@pytest.mark.usefixtures("reused_database")
async def test_a_page_action_appears_once_with_the_display_name(tmp_path):
    async with open_bridge(CONFIG, tmp_path, FixedClock(NOON)) as bridge, open_browser(bridge) as browser:
        csrf = re.search(r'name="csrf" value="([^"]+)"', (await browser.get("/trusts/991/audit")).text)[1]
        await browser.post("/trusts/991/full-file", data={"csrf": csrf, "why": "ticket 8"})
        await bridge.until_idle()
        assert await download_trail(browser, "who", "display_name", "deed", "why", "credential") == [
            ("subject-1", "Bea Example", "files: request", "ticket 8", "sign-in")
        ]
        page = await browser.get("/trusts/991/audit", params={"who": "Bea Example", "deed": "files: request"})
        assert page.text.count("Bea Example<br>subject-1") == 1


@pytest.mark.usefixtures("reused_database")
async def test_the_action_filter_matches_part_of_the_name_that_the_page_shows(tmp_path):
    async with open_bridge(CONFIG, tmp_path, FixedClock(NOON)) as bridge, open_browser(bridge) as browser:
        client = create_local_client(bridge, who="zoë")
        await client.call(people.LIST_DUPLICATES.at("991"), reveal=True)
        await client.call(accounts.LIST_MATCHES.at("991"), reveal=True)
        await client.call(common.START_RESYNC.on("people").at("991"), **REASON)
        await bridge.until_idle()

        async def list_actions(text):
            page = await browser.get("/trusts/991/audit", params={"deed": text})
            return sorted(re.findall(r">(Revealed \w+|Resync)[< ]", page.text))

        assert await list_actions("Revealed") == ["Revealed duplicates", "Revealed matches"]
        assert await list_actions("resync") == ["Resync"]
        assert await list_actions("%") == []


def load_staff(folder):
    inbox, day = folder / "991" / "from-esr", NOON.date()
    inbox.mkdir(parents=True)
    staff = feed.staff([1000001, 1000002, 1000003])
    (inbox / feed.name("991", day, 1, full=True)).write_bytes(feed.feed("991", day, 1, staff, full=True))


@pytest.mark.usefixtures("reused_database")
async def test_a_folders_console_records_each_page_once_and_none_of_its_own_calls(tmp_path):
    load_staff(tmp_path)
    async with open_bridge(CONFIG, tmp_path, FixedClock(NOON)) as bridge, open_browser(bridge) as browser:
        await bridge.until_idle()
        csrf = {"csrf": re.search(r'name="csrf" value="([^"]+)"', (await browser.get("/trusts/991/audit")).text)[1]}
        for path, form in (
            ("person", {"number": "1000001"}),
            ("person/file", {"person": "1000001"}),
            ("person/file", {"person": "404", "why": "request 1"}),
            ("person/file", {"person": "1000001", "why": "request 2"}),
        ):
            await browser.post(f"/trusts/991/{path}", data=form | csrf)
        client = create_local_client(bridge)
        with pytest.raises(ServiceError):
            await client.call(erasure.ERASE_PERSON.at("991"), person_id="1000001", who="anna", why="for 1000001")
        assert await download_trail(browser, "deed", "why") == [
            ("looked up a person", ""),
            ("revealed a person's file (refused)", ""),
            ("revealed a person's file (nothing found)", "request 1"),
            ("revealed a person's file", "request 2"),
            ("people: erase (refused)", ""),
        ]


def test_the_command_prints_one_trusts_entries_with_the_filters_of_the_page(tmp_path):
    (tmp_path / "bridge.yaml").write_text(
        format_settings({"trusts": [{"vpd": "991"}, {"vpd": "992"}]}), encoding="utf-8"
    )

    def run(*options, code=0):
        return run_cli("reports", "audit", tmp_path, "--trust", "991", *options, code=code)

    def list_actions(*options):
        return [entry["action"] for entry in json.loads(run("--json", *options).stdout)["entries"]]

    with reuse_database(tmp_path):
        load_staff(tmp_path)
        run_cli("once", tmp_path, "--now", f"{NOON.date()}T12:00", code=0)
        run_cli("people", "undo", tmp_path, "1000001", "1000002", "--trust", "991", "--why", "one\ntwo", code=2)
        run_cli("files", "request", tmp_path, "--trust", "992", "--why", "another trust's reason")
        run_cli("files", "request", tmp_path, "--trust", "991", "--why", "ticket 7")
        request, merge = "files: request", "duplicates: undo (refused)"

        newest, oldest, *_ = run().stdout.splitlines()
        assert newest.endswith('(folder, self-declared)  files: request  full file  "ticket 7"')
        assert re.search(r'\(refused\)  [0-9a-f]{32} [0-9a-f]{32}  2 people  "one two"$', oldest)
        page = json.loads(run("--json", "--limit", "1").stdout)
        assert list_actions("--after", page["next"], "--limit", "1") == [merge]
        assert list_actions("--person", "1000001") == list_actions("--person", "1000002") == [merge]
        assert list_actions("--action", "FILES") == list_actions("--about", "full file") == [request]
        who, day = page["entries"][0]["who"], page["entries"][0]["at"][:10]
        assert list_actions("--who", who, "--since", day, "--until", day, "--limit", "1") == [request]
        for option in (
            "--person=1000003",
            "--who=other",
            "--source=letters",
            "--since=9999-12-31",
            "--until=2001-01-01",
        ):
            assert list_actions(option) == []
        assert "page cursor" in run("--after", "yesterday", code=2).stderr
