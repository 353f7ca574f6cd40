"""The list of tasks, its download, and the pages that stay green beside it."""

import re
from dataclasses import replace

from services.console.issues.collection import list_lasting
from services.console.web.access.local_link import SignInLinks
from tests.service.console.web.rig import NOON, open_console_rig
from tests.support.audit import read_entries
from tests.support.console.completions import get_page
from tests.support.console.reconciliation import ENTRY
from tests.support.console.reconciliation import RESPONSES as RECONCILIATION
from tests.support.console.tasks import PAGE, RESPONSES


async def test_tasks_are_listed_downloaded_and_set_aside_alone(module_database, passwords):
    async with open_console_rig(module_database, passwords["console"]) as site:
        site.responses |= RESPONSES
        await site.sign_in("learning manager")
        body = (await site.browser.get(PAGE)).text
        for text in ("All (4)", "=&lt;b&gt;Ada", 'compliance/months">Decide', 'approvals">Decide'):
            assert text in body
        assert not re.search(r'href="[^"]*900000', body)
        _, row = (await site.browser.get(f"{PAGE}/download?owner=hr")).text.splitlines()
        assert "20000001,9000001,'=<b>Ada" in row

        (key,) = re.findall(r'id="task-(\w+)"', await get_page(site, f"{PAGE}?owner=hr"))
        form = f"{PAGE}/{key}"
        assert (await site.form(form, form, why="")).status_code == 422
        assert (await site.form(form, form, why="has a password")).status_code == 303
        assert "All (3)" in await get_page(site, PAGE)
        assert "has a password" in await get_page(site, f"{PAGE}?view=aside")
        audited = str(await site.audit_events())
        assert ("viewed tasks" in audited, "tasks: set aside" in audited) == (True, True)
        [entry] = [entry for entry in await read_entries(site.site.work.engine) if entry.why == "has a password"]
        assert (key in entry.subject, len(entry.subject.split()) > 3, len(entry.people)) == (False, True, 1), entry

        await site.sign_in("viewer")
        site.responses["people/attention/causes"] = 503
        body = await get_page(site, PAGE)
        assert ("did not respond: people" in body, "Ada" in body) == (True, False)
        assert (await site.browser.get(f"{PAGE}/download")).status_code == 503
        assert (await site.browser.get(form)).status_code == 403


async def test_last_night_leads_with_outcomes_and_is_red_only_for_an_incident(module_database, passwords):
    async with open_console_rig(module_database, passwords["console"]) as site:
        site.responses |= RESPONSES
        await site.sign_in("operator")
        body = await get_page(site, "/trusts/991/tonight")
        assert body.index("41 of 43 starters") < body.index("There are no incidents") < body.index("4 tasks are open")
        assert "--act" not in body

        site.responses["ingest/attention"] = [{"vpd": "991", "what": "feed-silent", "number": 1}]
        body = await get_page(site, "/trusts/991/tonight")
        assert ("app-verdict--act" in body, "1 incident needs attention" in body) == (True, True)

        site.responses |= {"ingest/attention": 503, "ingest/files": 503}
        assert "The status is not known." in await get_page(site, "/trusts/991/tonight")


async def test_a_learning_manager_starts_with_the_outcomes_and_her_tasks(module_database, passwords):
    async with open_console_rig(module_database, passwords["console"]) as site:
        site.responses |= RESPONSES
        await site.sign_in("learning manager")
        assert (await site.browser.get("/")).headers["location"] == "/trusts/991/home"
        body = await get_page(site, "/trusts/991/home")
        assert body.index("2 miss out") < body.index("Not verified") < body.index("2 tasks are open")
        assert ("may already have an account" in body, "e-mail" in body, "HR (1)" in body) == (True, False, True)


async def test_each_task_opens_its_own_case(module_database, passwords):
    rejected = [
        {"person_id": f"900000{number}", "subject": "FIRE-2Y", "page": f"completions/references/L{number}"}
        for number in (1, 2)
    ]
    causes = [
        {"what": "completions", "code": "B205", "person_ids": ["9000001", "9000002"], "number": 2, "items": rejected},
        {"what": "completions", "code": "B207", "person_ids": ["9000001"], "items": rejected[:1]},
        {"what": "differences", "code": "copy-redated", "person_ids": ["9000001"]},
    ]
    async with open_console_rig(module_database, passwords["console"]) as site:
        site.responses |= RESPONSES | RECONCILIATION | {"outbound/attention/causes": causes, "competency/attention": []}
        site.responses["outbound/reconciliation/differences"] = [
            ENTRY | {"reference": "FIRE-2Y"},
            ENTRY | {"id": "77aa", "person_id": "9000002"},
        ]
        await site.sign_in("learning manager")
        body = await get_page(site, "/trusts/991/home")
        one, differences, several = sorted(re.findall(r'href="([^"]+)">Decide', body))
        assert (one, "FIRE-2Y" in body) == ("/trusts/991/completions/references/L1", False)

        body = await get_page(site, several)
        assert re.findall(r'references/(\w+)">Decide', body) == ["L1", "L2"]
        assert ("Ada" in body, body.count(">Fire safety<")) == (True, 2)

        body = await get_page(site, differences)
        assert ("Ada" in body, "Fire safety" in body, "9000002" in body) == (True, True, False)
        assert "viewed reconciliation" in str(await site.audit_events())

        await site.sign_in("viewer")
        for url in (several, differences):
            assert "Ada" not in await get_page(site, url)


async def test_a_folders_console_counts_an_outage_at_once_as_its_run_did(module_database, passwords):
    async with open_console_rig(module_database, passwords["console"]) as site:
        outage = {"vpd": "991", "what": "lms-waits", "code": "LMS_UNAVAILABLE", "number": 1, "since": NOON.isoformat()}
        site.responses["outbound/attention"] = [outage]
        in_folder = replace(site.site, links=SignInLinks("sam", print))
        reports = [await console.fetch_issues(console.config.trusts) for console in (site.site, in_folder)]
        assert [len(list_lasting(report.issues, NOON)) for report in reports] == [0, 1]
