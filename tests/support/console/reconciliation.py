"""Sample responses for the console's reconciliation pages."""

from typing import Any

PAGE = "/trusts/991/reconciliation"
SUMMARY = "18,204 accounts and 149,870 training records checked; 3 repaired; 2 need attention"
RUN = {
    "number": 7, "state": "done", "finished_at": "2026-03-04T04:02:00+00:00", "summary": SUMMARY, "limit": 3361,
    "accounts": {"verified": True}, "training": {"verified": True},
    "repairs": {"account-open": 120, "copy-missing": 5000},
}  # fmt: skip
ENTRY = {
    "id": "5f0c2a9e41d7b386", "person_id": "9000001", "code": "copy-redated", "state": "conflict",
    "kind": "certification", "reference": "FIRE", "completed_on": "2026-01-05", "lms_completed_on": "2026-02-02",
    "meaning": "someone changed the date of training in the LMS that came from ESR", "can_repair": True,
    "advice": "If ESR is wrong, correct it there. Otherwise repair it, which restores ESR's date.",
}  # fmt: skip
RESPONSES: dict[str, Any] = {
    "outbound/reconciliation": {"latest": RUN, "held": 5120, "needs_attention": {"copy-redated": 2}},
    "outbound/reconciliation/differences": [ENTRY, ENTRY | {"id": "77aa", "person_id": "9000002"}],
    "POST outbound/reconciliation/runs": RUN,
    "POST outbound/reconciliation/differences/decision": {"decision": "accept", "differences": 1},
}
