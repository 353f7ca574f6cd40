"""Authors who edit the mappings on the console's pages, and what the LMS and ESR then hold."""

import csv
import html
import io
import re
from collections import defaultdict
from contextlib import asynccontextmanager

import httpx2

from esrbridge.console import create_console_app
from services.console.web.access.demo import DemoAccounts
from services.console.web.pages.mappings import sheet
from shared.formats.cstf import shorten_competence_name
from tests.acceptance.esr import BY_ID
from tests.e2e.trusts import open_folder

PASSWORD = "a password"
DEFAULTS = {"direction": "both", "from": "", "until": "", "expiry": "lms", "period": ""}
COLUMNS = {
    "direction": sheet.DIRECTION,
    "from": sheet.FIRST,
    "until": sheet.LAST,
    "expiry": sheet.EXPIRY,
    "period": sheet.PERIOD,
}


class Author:
    """Someone who is signed in. A mapping is named by its key, which is its competence's ID and its certification."""

    def __init__(self, browser, vpd):
        self._browser, self._path = browser, f"/trusts/{vpd}/mappings"

    async def open(self, page):
        """Return the hidden fields of a page's forms."""
        text = (await self._browser.get(page if page.startswith("/sign") else self._path + page)).text
        return {
            name: html.unescape(value) for name, value in re.findall(r'type="hidden" name="(\w+)" value="(.*?)"', text)
        }

    async def send(self, page, hidden, files=None, **fields):
        """Return whether a form was accepted. The only refusal allowed is a conflict."""
        response = await self._browser.post(self._path + page, data=hidden | {"why": "agreed"} | fields, files=files)
        assert response.is_redirect or "someone else has changed the same rule" in response.text, response.text
        return response.is_redirect

    async def open_line(self, number):
        page = f"/draft/lines/{number or 'new'}"
        return page, await self.open(page)

    async def save_line(self, opened, key, values):
        page, hidden = opened
        if values is None:
            return await self.send(f"{page}/remove", hidden)
        return await self.send(page, hidden, competence_id=key[0], certification=key[1], for_esr="", **values)

    async def download(self):
        return (await self._browser.get(f"{self._path}/spreadsheet/download?format=csv")).content

    async def upload(self, file):
        return await self.send("/spreadsheet", await self.open("/spreadsheet"), files={"file": ("mappings.csv", file)})


def edit_sheet(file, key, values):
    """Return a download with one mapping changed, added or, without ``values``, removed."""
    rows = list(csv.DictReader(io.StringIO(file.decode("utf-8-sig"))))
    own = [row for row in rows if row[sheet.ID] == key[0]] or [{sheet.ID: key[0]}]
    row = own[0]
    rows = [other for other in rows if other is not row]
    if values:
        row[sheet.CERTIFICATION] = row.get(sheet.CERTIFICATION) or key[1]
        rows.insert(0, row | {COLUMNS[name]: value for name, value in values.items()})
    output = io.StringIO()
    writer = csv.DictWriter(output, sheet.HEADINGS)
    writer.writeheader()
    writer.writerows(rows)
    return output.getvalue().encode()


@asynccontextmanager
async def open_console(trust):
    """Yield a learning manager, and someone who may also approve. The bridge does no work meanwhile."""
    async with open_folder(trust.folder, now=trust.clock.now().isoformat()) as bridge:
        app = create_console_app(bridge, bridge.clock, DemoAccounts(bridge.config, PASSWORD))
        authors = []
        for account in ("learning-manager", "everything"):
            browser = httpx2.AsyncClient(transport=httpx2.ASGITransport(app), base_url="http://127.0.0.1")
            authors.append(Author(browser, trust.vpd))
            form = await authors[-1].open("/sign-in") | {"account": account, "password": PASSWORD}
            assert (await browser.post("/sign-in", data=form)).is_redirect
        yield authors


def look(trust, people, certifications):
    """Return the days and expiries of all training, by direction, person and competence or certification."""
    totara, held = trust.lms.totara, defaultdict(dict)
    by_idnumber = {trust.account(person): person for person in people}
    by_user = {user.id: by_idnumber[user.idnumber] for user in trust.lms.accounts() if user.idnumber in by_idnumber}
    for name in certifications:
        for row in totara.history(name) + totara.completions(name):
            if row["completed"]:
                held["to-lms", by_user[row["userid"]], name][row["completed"]] = row["expires"]
    for row in totara.evidence():
        held["evidence", by_user[row["userid"]], find_competence(row["name"])][row["completiondate"]] = row["name"]
    esr = trust.esr.inspect()
    for person in people:
        for row in esr.achievements(person):
            held["to-esr", person, row["competence_id"]][row["date_from"]] = (row.get("date_to"), row["last_update"])
    return held


def find_competence(text):
    """Return the ID of the competence that a text names, with or without its period."""
    (key,) = (key for key, item in BY_ID.items() if shorten_competence_name(item.name).rpartition(" - ")[0] in text)
    return key


def compare(before, after):
    """Return each direction, result, person and subject in which two looks differ."""
    effects = set()
    for key in {*before, *after}:
        old, new = before[key], after[key]
        results = {
            "gain": new.keys() - old.keys(),
            "lose": old.keys() - new.keys(),
            "corrected": [day for day in old.keys() & new.keys() if old[day] != new[day]],
        }
        effects |= {(key[0], result, *key[1:]) for result, days in results.items() if days}
    return effects


def list_promises(preview):
    """Return what a preview says will be received, in the form of ``compare``."""
    promised = set()
    for change in preview["changes"]:
        direction = change["direction"]
        subject = change["certification"] if direction == "to-lms" else find_competence(change["competence"])
        for result in ("gain", "lose", "corrected"):
            promised |= {(direction, result, person, subject) for person in change[result]["person_ids"]}
    return promised
