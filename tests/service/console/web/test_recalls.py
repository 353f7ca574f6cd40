"""The pages for recalls."""

from tests.service.console.web.rig import open_console_rig
from tests.support.console.recalls import PAGE, RESPONSES


async def test_an_operator_opens_a_recall_and_only_an_approver_decides_it(module_database, passwords):
    async with open_console_rig(module_database, passwords["console"]) as site:
        site.responses.update(RESPONSES)
        await site.sign_in("operator")
        assert (await site.form(PAGE, PAGE, course="FIRE", since="yesterdy", why="false")).status_code == 422
        assert (await site.form(PAGE, PAGE, course="FIRE", since="01/03/2026", why="false")).status_code == 303
        assert "=&lt;b&gt;FIRE" in (await site.browser.get(f"{PAGE}/1")).text
        assert "'=<b>FIRE" in (await site.browser.get(f"{PAGE}/1/download?list=left")).text
        approval = {"decision": "approve", "checksum": "c0ffee", "only": "1, 2", "why": "seen"}
        assert (await site.form(PAGE, f"{PAGE}/1", **approval)).status_code == 403

        await site.sign_in("approver")
        assert f'href="{PAGE}/1">Review and decide' in (await site.browser.get("/trusts/991/approvals")).text
        assert (await site.form(f"{PAGE}/1", f"{PAGE}/1", **approval)).status_code == 303
        opened, approved = (body for _, body in site.posted)
        assert (opened["since"], approved["checksum"], approved["only"]) == ("2026-03-01", "c0ffee", ["1", "2"])
