"""The page of the worklist for ESR's administrator."""

import re

from tests.service.console.web.rig import open_console_rig
from tests.support.console.worklist import ENTRY, PAGE


async def test_operator_sees_downloads_and_closes_entries(module_database, passwords):
    async with open_console_rig(module_database, passwords["console"]) as site:
        site.responses["outbound/completion-worklist"] = [ENTRY]
        site.responses["POST outbound/completion-worklist/done"] = {"decision": "done"}
        await site.sign_in("operator")
        assert "=&lt;b&gt;Fire" in (await site.browser.get(PAGE)).text
        assert "'=<b>Fire" in (await site.browser.get(f"{PAGE}/download")).text
        assert (await site.form(PAGE, PAGE, why="seen")).status_code == 422
        assert (await site.form(PAGE, PAGE, reference="1", why="seen")).status_code == 303
        assert [body["reference"] for _, body in site.posted] == ["1"]

        typed = [("9", "A", "delete"), ("9", "A", "add"), ("9", "B", "change"), ("10", "A", "delete")]
        site.responses["outbound/completion-worklist"] = [
            ENTRY | {"reference": f"R{place}", "employee_number": number, "competence_name": name, "action": action}
            for place, (number, name, action) in reversed(list(enumerate(typed)))
        ]
        for url in (PAGE, f"{PAGE}/download"):
            references = re.findall(r"\bR(\d)\b", (await site.browser.get(url)).text)
            assert list(dict.fromkeys(references)) == ["0", "1", "2", "3"]

        await site.sign_in("viewer")
        assert (await site.browser.get(f"{PAGE}/download")).status_code == 403
