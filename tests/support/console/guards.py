"""Sample responses for the console's pages of approvals."""

from typing import Any

from tests.service.console.web.rig import HEALTHY_RESPONSES

PAGE = "/trusts/991/approvals"
FILE = "CS_991_CST_CSF_20260304_00000004.DAT"
(VALID_FILE,) = HEALTHY_RESPONSES["ingest/files"]
HELD_FILE = VALID_FILE | {
    "name": FILE, "status": "held", "code": "F018", "accounted": {}, "sha256": "ab" * 32,
    "reason": "212 of 4000 people held are not in it; it waits for an operator",
}  # fmt: skip
HOLDS = ("suspensions", "esr-withdrawals", "lms-withdrawals", "purged-training", "resets", "erasures", "repairs")
HOLDS += ("assignment-removals",)
CHECKSUM = "0123456789abcdef"
SUSPENSION = {
    "key": "9000001",
    "ward": "Ward 7",
    "last_day": "2026-02-27",
    "person_id": "9000001",
    "subject": "leaver",
    "before": "active",
    "after": "suspended",
    "state": "held",
}
TRAINING = SUSPENSION | {"person_id": "9000002", "subject": "Fire <Safety>", "before": "2026-03-01"}
DAILY_LIMIT = {"records": 4000, "allowed": 80, "used_today": 3}


def stub_hold(hold_id: str, count: int, change: dict[str, str] = TRAINING, **values: object) -> dict[str, Any]:
    """Return the responses for a hold and for both decisions on it."""
    hold = {"id": hold_id, "checksum": CHECKSUM, "count": count, "changes": [change], "next": "more", "rejected": 0}
    hold |= {
        "kind": hold_id,
        "title": hold_id.capitalize(),
        "daily_limit": DAILY_LIMIT if hold_id.endswith(("suspensions", "withdrawals")) else None,
        "on_approval": "They are made.",
        "on_rejection": "They stay on hold.",
    }
    decisions = {f"POST outbound/approvals/{hold_id}/{name}": {"decision": name} for name in ("approve", "reject")}
    hold |= values
    revealed = hold | {"changes": [change | {"name": "=Fern <Placeholder>", "employee_number": "20000001"}]}
    return {f"outbound/approvals/{hold_id}?reveal=true": revealed, f"outbound/approvals/{hold_id}": hold} | decisions


def list_holds(*hold_ids: str, **values: object) -> dict[str, Any]:
    holds = [{"id": hold_id, "title": hold_id.capitalize(), "count": 212} | values for hold_id in hold_ids]
    return {"outbound/approvals": {"holds": holds}}


ROTATION_DAY = {
    "day": "2026-08-05", "suspensions": 212, "approved": 100, "unapproved": 112, "accounts": 4000, "allowed": 80,
    "held": True,
    "people": [
        {"person_id": "9000003", "state": "employee", "last_day": "2026-08-04", "approved": True},
        {"person_id": "N-17", "state": "non_staff", "last_day": "", "approved": False},
    ],
}  # fmt: skip
QUIET_DAY = ROTATION_DAY | {"day": "2026-09-01", "suspensions": 3, "approved": 0, "unapproved": 3, "held": False}
RESPONSES: dict[str, Any] = {
    "outbound/guards/upcoming-suspensions": [ROTATION_DAY, QUIET_DAY],
    **stub_hold("suspensions-2026-08-05", 112),
    **stub_hold("suspensions", 212, SUSPENSION, since="2026-03-01T06:00:00+00:00"),
    **list_holds("suspensions", since="2026-03-01T06:00:00+00:00"),
    "ingest/attention/causes": [{"what": "file-held", "code": "F018", "hold": f"file-{FILE}"}],
    f"ingest/approvals/file-{FILE}": {
        "id": f"file-{FILE}", "title": f"File {FILE}", "count": 1, "notes": [HELD_FILE["reason"]],
        "page": f"files/{FILE}",
    },
    "POST outbound/guards/upcoming-suspensions/revoke": {"day": "2026-08-05", "revoked": 100},
    "ingest/files": [HELD_FILE],
    f"ingest/files/{FILE}": [HELD_FILE | {"offers": ["release", "discard"], "confirmations": []}],
    "outbound/decisions?subject=suspensions": [
        {"subject": "suspensions", "decision": "refuse", "who": "sam", "why": "half a file",
         "at": "2026-03-04T07:00:00+00:00", "details": {"suspensions": 200}},
        {"subject": "suspensions", "decision": "approve", "who": "sam", "why": "rotation",
         "at": "2026-03-03T07:00:00+00:00", "details": {"suspensions": 100, "day": "2026-08-05"}},
    ],
    f"POST ingest/approvals/file-{FILE}/approve": {},
    f"POST ingest/files/{FILE}/discard": {"status": "discarded"},
}  # fmt: skip
