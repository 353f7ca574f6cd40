"""The page of the people who miss an outcome."""

import re

from tests.service.console.web.rig import open_console_rig

PAGE = "/trusts/991/outcomes"
FIGURES = {"outcome": "starters-ready", "verified": True, "text": "41 of 43 starters are ready"}
FATES = [
    {"fate": "in-esr", "rule": "", "number": 1200, "text": "In ESR"},
    {"fate": "not-for-esr", "rule": "local", "number": 34, "text": "Not for ESR"},
]
PASSES = FIGURES | {"outcome": "lms-training-reaches-esr", "text": "All have", "records": 1234, "fates": FATES}
MISS = {
    "person_id": "9000001",
    "name": "<b>Ada",
    "outcome": "starters-ready",
    "subject": "",
    "reason": "no-account",
    "text": "has no account",
    "cause": "matches",
    "since": "2026-03-02T04:00:00Z",
    "due": "2026-03-02",
    "is_upcoming": False,
    "cursor": "1a",
}


async def test_misses_link_to_the_person_and_the_cause_and_names_need_the_right(module_database, passwords):
    async with open_console_rig(module_database, passwords["console"]) as site:
        site.responses |= {"outbound/outcomes": [FIGURES, PASSES], "outbound/outcomes/misses": [MISS] * 101}
        await site.sign_in("viewer")
        body = (await site.browser.get(PAGE)).text
        assert FIGURES["text"] in body
        assert re.search(r"Passes in the LMS.*In ESR.*1,200.*Not for ESR.*34.*In all.*1,234", body, re.DOTALL)
        assert "outcomes: reveal" not in str(await site.audit_events())

        await site.sign_in("learning manager")
        body = (await site.browser.get(f"{PAGE}?outcome=starters-ready")).text
        assert re.search(r'/people/\w+">&lt;b&gt;Ada', body)
        assert ("9000001" in body, "outcome=starters-ready&amp;after=1a" in body) == (False, True)
        assert "outcomes: reveal" in str(await site.audit_events())
        assert (await site.browser.get(f"{PAGE}?outcome=other")).status_code == 404
