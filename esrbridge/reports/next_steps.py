"""Maps each kind of issue to the command that shows its details, so that reports can suggest it."""

import shlex
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from esrbridge.targets.address import is_url
from shared.contracts.issues import IssueKind

COMMAND_BY_ISSUE_KIND: Final[Mapping[IssueKind, tuple[str, str]]] = {
    IssueKind.FILE_LATE: ("files alarms", "ingest"),
    IssueKind.FEED_SILENT: ("files alarms", "ingest"),
    IssueKind.FILE_HELD: ("files list", "ingest"),
    IssueKind.FILE_QUARANTINED: ("files list", "ingest"),
    IssueKind.FILE_STUCK: ("files list", "ingest"),
    IssueKind.FILE_LOST: ("files list", "ingest"),
    IssueKind.STEP_LATE: ("nights show", "ingest"),
    IssueKind.SUSPENSIONS: ("approvals list", "outbound"),
    IssueKind.UPCOMING_SUSPENSIONS: ("approvals list", "outbound"),
    IssueKind.ESR_WITHDRAWALS: ("approvals list", "outbound"),
    IssueKind.LMS_WITHDRAWALS: ("approvals list", "outbound"),
    IssueKind.CHANGES_OVERDUE: ("doctor", "console"),
    IssueKind.VALUES_NOT_CLEARED: ("accounts waiting", "outbound"),
    IssueKind.CANNOT_SIGN_IN: ("accounts waiting", "outbound"),
    IssueKind.LMS_UNHEALTHY: ("doctor", "console"),
    IssueKind.MATCHES: ("accounts matches", "outbound"),
    IssueKind.REPAIRS: ("approvals list", "outbound"),
    IssueKind.LMS_DIFFERS: ("reconcile", "outbound"),
    IssueKind.LMS_UNCHECKED: ("reconcile", "outbound"),
    IssueKind.DIFFERENCES: ("reconciliation list", "outbound"),
    IssueKind.COMPLETIONS: ("completions cases", "outbound"),
    IssueKind.ANSWERS_OVERDUE: ("completions files", "confirmations"),
    IssueKind.ANSWERS_ODD: ("completions unmatched", "confirmations"),
    IssueKind.DEAD_LETTERS: ("dead groups", "console"),
    IssueKind.REPLAYS: ("dead runs", "console"),
    IssueKind.DUPLICATES: ("people duplicates", "people"),
    IssueKind.PLACEMENTS: ("people links", "people"),
    IssueKind.FULL_FILE_NEEDED: ("files request", "ingest"),
    IssueKind.COMPLETIONS_PARKED: ("files list", "ingest"),
    IssueKind.NOTHING_MAPPED: ("mappings proposal", "competency"),
    IssueKind.CERTIFICATION_MISSING: ("mappings check", "competency"),
    IssueKind.MAPPING_DRAFT: ("mappings preview", "competency"),
    IssueKind.MISSING_IN_ESR: ("completions differences", "competency"),
    IssueKind.RESTRICTION: ("people restriction show", "people"),
    IssueKind.ERASURE_UNFINISHED: ("people retention", "console"),
    IssueKind.ERASURES_HELD: ("approvals list", "outbound"),
    IssueKind.ERASURE_RECORD: ("people retention", "console"),
}
"""The command and the service that handles it. The report itself shows other kinds of issue."""

_OPTIONS: Final = {
    IssueKind.FULL_FILE_NEEDED: " --why REASON",
    IssueKind.PLACEMENTS: " --state unlinked",
    IssueKind.CANNOT_SIGN_IN: " --warnings",
}

FILE_STATUSES_BY_ISSUE_KIND: Final[Mapping[str, tuple[str, ...]]] = {
    IssueKind.FILE_HELD: ("held",),
    IssueKind.FILE_QUARANTINED: ("quarantined", "refused"),
}
_DISCARD: Final = ("discard", "to go on without this file")
_FILE_ACTIONS: Final = {
    "quarantined": (("recheck", "after you have corrected the profile"), _DISCARD),
    "refused": (("recheck", "after you have removed the cause"),),
    "held": (("release", "only if it is safe to apply despite the hold"), _DISCARD),
}


def next_step(what: str, target: str, vpd: str) -> str:
    """Return the command to run next, or an empty string. An unknown service URL is a placeholder in capitals."""
    if what not in COMMAND_BY_ISSUE_KIND:
        return ""
    command, service = COMMAND_BY_ISSUE_KIND[IssueKind(what)]
    location = service.upper() if is_url(target) and service != "console" else shlex.quote(target)
    return f"esrbridge {command} {location} --trust {vpd}{_OPTIONS.get(IssueKind(what), '')}"


def format_file_steps(
    file: Mapping[str, Any], files: Sequence[Mapping[str, Any]], target: str, vpd: str
) -> Iterator[str]:
    """Yield a line for each command that deals with one of ``files``. A file is never checked again by itself."""
    for index, (action, when) in enumerate(_FILE_ACTIONS.get(file["status"], ())):
        words = ["esrbridge", "files", action, target, file["name"], "--trust", vpd]
        if sum(other["name"] == file["name"] for other in files) > 1:
            words += ["--sha256", file["sha256"][:12]]
        yield f"    {'or' if index else 'next'}: {shlex.join(words)} --why REASON  # {when}"
