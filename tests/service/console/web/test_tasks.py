"""The list of tasks, its download, and the pages that stay green beside it."""

import re

from tests.service.console.web.rig import open_console_rig
from tests.support.console.completions import get_page
from tests.support.console.tasks import PAGE, RESPONSES


async def test_tasks_are_listed_downloaded_and_set_aside_alone(module_database, passwords):
    async with open_console_rig(module_database, passwords["console"]) as site:
        site.responses |= RESPONSES
        await site.sign_in("learning manager")
        body = (await site.browser.get(PAGE)).text
        for text in ("All (4)", "=&lt;b&gt;Ada", 'compliance/months">Decide', "esrbridge people restriction show"):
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
        assert ("revealed tasks" in audited, "tasks: set aside" in audited) == (True, True)

        await site.sign_in("viewer")
        site.responses["people/attention/causes"] = 503
        assert "did not respond: people" in await get_page(site, PAGE)
        assert not site.posted[-1][1].get("reveal")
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
