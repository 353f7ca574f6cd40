"""Sample responses for the console's recalls pages."""

from shared.contracts.training.recalls import LIST_LABELS, RecallRow

PAGE = "/trusts/991/recalls"
ROW = dict.fromkeys(RecallRow.model_fields, "1") | {
    "certification": "=<b>FIRE", "achieved_on": "2026-03-01", "left_on": "2026-03-02", "state": "waiting",
    "in_esr": "copy", "in_lms": "origin", "lists": ["all"],
}  # fmt: skip
RECALL = {
    "number": 1, "selection": {}, "description": "course FIRE", "who": "sam", "why": "false", "people": 1,
    "at": "2026-03-01T09:00:00+00:00", "waiting": 1, "approved": 0, "rejected": 0, "undone": 0,
}  # fmt: skip
DETAILS = {"checksum": "c0ffee", "is_clear": False, "counts": dict.fromkeys(LIST_LABELS, 1), "rows": [ROW]}
RESPONSES = {
    "competency/recalls": [RECALL],
    "POST competency/recalls": RECALL,
    "competency/recalls/1": RECALL | DETAILS,
    "competency/attention/causes": [{"what": "recall-waiting", "hold": "recall-1"}],
    "competency/approvals/recall-1": {"id": "recall-1", "count": 1, "page": "recalls/1"},
    "POST competency/approvals/recall-1/approve": {"decision": "approve"},
}
