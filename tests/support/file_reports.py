"""A file's report, as the command line prints it."""

import io
from typing import Any

from esrbridge.reports.screen import Screen
from esrbridge.reports.text import print_report
from shared.contracts.attention.issues import Issue, IssueKind

FOLDER = "/srv/esr"
NAME = "CS_951_CST_CSC_20260309_00000006.DAT"
FILE = {"name": NAME, "status": "complete", "code": "", "reason": "", "records": 3, "reasons": {}, "adds_up": True}
NO_ISSUES: dict[str, Any] = {
    "name": "Example Hospital",
    "files": [{**FILE, "accounted": {"applied": 1, "unchanged": 1, "dead_lettered": 1}}],
    "late_steps": [], "absent": [], "needs_somebody": [], "dead_letters": {}, "dead_letter_list": [], "findings": [],
    "people": {}, "accounts": {}, "operator": {}, "certifications": {}, "evidence": {}, "completions": {},
    "acknowledged": [], "decisions": {}, "outcomes": [],
    "tasks": {"open": 0, "due_today": 0, "overdue": 0, "set_aside": 0, "owners": {}, "kinds": {}},
}  # fmt: skip


def printed(**trusts: dict[str, Any]) -> str:
    """Return the report for these trusts as printed on an 80-column terminal."""
    screen = Screen(file=io.StringIO(), width=80)
    by_vpd = {vpd.removeprefix("t"): NO_ISSUES | trust for vpd, trust in trusts.items()}
    print_report({"trusts": by_vpd, "waiting_for": ""}, screen, FOLDER)
    assert isinstance(screen.file, io.StringIO)
    return screen.file.getvalue()


def with_issue(kind: IssueKind, code: str = "") -> dict[str, Any]:
    """Return the report data for a trust with one issue of this kind."""
    return {"needs_somebody": [Issue("951", kind, 1, code).as_json]}
