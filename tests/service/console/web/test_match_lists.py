"""Deciding several account matches on the page and by spreadsheet, and the accounts that match nobody."""

import io

from openpyxl import load_workbook

from tests.support.console.completions import get_page
from tests.support.console.matches import PAGE, PERSON, PERSONAL, site

__all__ = ["site"]
SHEET = f"{PAGE}/spreadsheet"
LINK_18 = [{"person_id": PERSON, "decision": "link", "lms_id": "18", "confirmed": False}]


def list_posted_decisions(site):
    return [body["decisions"] for path, body in site.posted if path.endswith("matches/decisions")]


async def test_list_shows_the_evidence_and_takes_several_decisions(site):
    site.responses["POST outbound/matches/decisions"] = []
    body = await get_page(site, PAGE)
    assert "Agrees: first name. Differs: last name. Last login: 2026-01-05. Learning records: 12." in body
    later = {"decision-9000003": "later"}
    assert (await site.form(PAGE, f"{PAGE}/decide", why="checked", **later)).status_code == 422
    response = await site.form(PAGE, f"{PAGE}/decide", why="checked", **later, **{f"decision-{PERSON}": "link:18"})
    assert (response.status_code, list_posted_decisions(site)) == (303, [LINK_18])


async def test_downloaded_workbook_comes_back_with_decisions(site):
    async def upload(book):
        content = io.BytesIO()
        book.save(content)
        data = {"csrf": await site.csrf(SHEET), "why": "checked"}
        return await site.browser.post(SHEET, data=data, files={"file": ("matches.xlsx", content.getvalue())})

    site.responses["POST outbound/matches/decisions"] = []
    masked = load_workbook(io.BytesIO((await site.browser.get(f"{SHEET}/download")).content))
    assert not PERSONAL & {cell for row in masked.active.values for cell in row}
    book = load_workbook(io.BytesIO((await site.form(SHEET, f"{SHEET}/download", why="to ask the ward")).content))
    assert "Exemplar" in list(book.active.values)[1]
    assert any("to ask the ward" in entry for entry in await site.audit_events())
    book.active["C2"], book.active["C3"] = "maybe", "link"
    assert ("row 2:" in (await upload(book)).text, list_posted_decisions(site)) == (True, [])
    book.active["C2"] = None
    assert ((await upload(book)).status_code, list_posted_decisions(site)) == (303, [LINK_18])


async def test_unmatched_account_can_be_linked_to_anyone(site):
    account = {"lms_id": "31", "idnumber": "<b>", "suspended": False, "account": {}, "possible_leaver": "9000007"}
    site.responses["outbound/unmatched-accounts"] = [account]
    page = f"{PAGE}/unmatched"
    body = await get_page(site, page)
    assert ("9000007" in body, "&lt;b&gt;" in body) == (True, True)
    assert (await site.form(page, page, person=PERSON, why="hers")).status_code == 422
    assert (await site.form(page, page, person=PERSON, account="31", why="hers")).status_code == 303
    assert site.posted[-1][1]["lms_id"] == "31"
