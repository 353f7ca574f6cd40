"""Sample responses for the console's completions pages."""

from typing import Any

import httpx2

from tests.service.console.web.rig import ConsoleRig

COMPLETIONS_PAGE = "/trusts/991/completions"
REFERENCE = "L991-0000000001"
HISTORY_PAGE = f"{COMPLETIONS_PAGE}/references/{REFERENCE}"
FILE = "ESR_991_LMS_20260303_00000001.DAT"
CMC = "CS_991_CST_CMC_20260304_00000001.DAT"
PERSON = "9000001"
ITEM: dict[str, Any] = {
    "sent": {
        "reference": REFERENCE, "person_id": PERSON, "key": "lms-17", "competence_id": "3100002",
        "achieved_on": "2026-03-01", "expires_on": "2029-03-01", "change": "new", "replaces": "", "sent_file": FILE,
        "position": 1, "sent_at": "2026-03-03T18:00:00+00:00",
    },
    "state": "rejected", "overdue": False, "overdue_at": None, "code": "B201", "warning": False, "esr_record_id": "",
    "revision": 1, "settled_at": "2026-03-04T06:00:00+00:00", "answer": {"file": CMC, "line": 3},
}  # fmt: skip
ANSWER = {
    "file": CMC, "line": 3, "position": 1, "type": "TCD", "status": "FAIL", "level": "ERROR", "code": "B201",
    "esr_record_id": "", "odd": ["C104"],
}  # fmt: skip
HISTORY: dict[str, Any] = {
    "person_id": PERSON, "key": "lms-17",
    "completed": {
        "stream": "lms", "file": "completions-1.csv", "certification": "SGA1", "competence_id": "3100002",
        "competence_name": "NHS|CSTF|Safeguarding Adults - Level 1 - 3 Years|", "achieved_on": "2026-03-01",
        "expires_on": "2029-03-01", "reason": "as the LMS says", "revision": 1,
    },
    "withdrawn": None, "withheld": {"code": "O101"},
    "items": [
        ITEM | {"due_at": "2026-03-04T09:00:00+00:00", "answers": [ANSWER],
                "words": {"code": "B201", "meaning": "", "advice": "Wait for the person's own record."}}
    ],
    "differences": [{"file": CMC, "reference": REFERENCE, "difference": "missing", "held": ""}],
    "now": {"verdict": "no", "state": "rejected", "code": "B201", "text": "ESR rejected it.", "next": "Ask HR.",
            "owner": "hr", "actions": ["resend", "withdraw", "settle"]},
}  # fmt: skip
WAITING: dict[str, Any] = HISTORY | {
    "key": "lms-18", "items": [], "differences": [], "withheld": None,
    "now": {"verdict": "not-yet", "state": "held", "text": "Sending it to ESR is on hold.",
            "page": "approvals/holds/esr-completions", "actions": ["withdraw"]},
}  # fmt: skip
NIGHT = {"day": "2026-03-03", "files": 1, "sent": 5, "confirmed": 1, "refused": 1, "open": 3, "overdue": 2, "named": []}
REFUSED = {
    "code": "B201", "meaning": "Person is not known to the receiver", "advice": "Wait for the person's own record.",
    "remedy": "person", "next": "sent again by itself", "number": 3, "standing": 2, "oldest": "2026-03-01",
}  # fmt: skip
SENT_FILE: dict[str, Any] = {
    "file": FILE, "sent_at": "2026-03-03T18:00:00+00:00", "day": "2026-03-03", "sent": 5, "confirmed": 1, "refused": 1,
    "open": 3, "overdue": 0, "named": ["L991-0000000002"],
    "answers": [{"file": CMC, "line": 1, "status": "PARTIAL", "code": "F000"}],
}  # fmt: skip
ANOMALY = {
    "code": "C102", "meaning": "the confirmation contains a reference that was never sent", "advice": "Ask ESR.",
    "file": CMC, "line": 5, "reference": "X-1", "sent_file": FILE, "position": 0,
    "found_at": "2026-03-04T06:00:00+00:00",
}  # fmt: skip
LEDGER: dict[str, Any] = {
    "confirmations/completions": [ITEM],
    "confirmations/completions/nights": [NIGHT],
    "confirmations/completions/refused": [REFUSED],
    "confirmations/completions/files": {"files": [SENT_FILE], "next": ""},
    "confirmations/completions/unmatched": {"unmatched": [ANOMALY], "next": f"{CMC}~5~C102"},
    "confirmations/completions/ledger": {"completions": [HISTORY], "next": ""},
    f"confirmations/completions/ledger?person_id={PERSON}": {"completions": [HISTORY, WAITING], "next": ""},
    "confirmations/completions/text": {"file": CMC, "line": 3, "text": "***"},
    "outbound/answers/stopped-completions": {"states": {"rejected": 2, "unsendable": 1, "unanswered": 2}},
    "lookup 20001234": [PERSON],
    "POST outbound/completion-decisions": {"decision": "resend", "completions": 1},
    "POST outbound/completion-files": {"completions": 4},
}


async def get_page(site: ConsoleRig, path: str, status: int = 200) -> str:
    response = await site.browser.get(path)
    assert (path, response.status_code) == (path, status)
    return response.text


def use_real_services(site: ConsoleRig, **clients: httpx2.AsyncClient) -> None:
    """Point the pages at real services instead of the stubs."""
    site.services.update(clients)
    site.site.client._connect.cache_clear()
