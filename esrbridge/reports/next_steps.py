"""The commands that reports suggest for an issue."""

import shlex
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from shared.contracts.attention.issue_kinds import list_kinds
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.topics.files import CUT_OFF_CODES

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
    """Return the command to run next, or an empty string."""
    # A newer console may report a kind that this release does not know.
    command = IssueKind(what).declaration.command if what in list_kinds() else None
    if command is None:
        return ""
    trust = f" --trust {vpd}" if vpd else ""
    return f"esrbridge {command.words} {shlex.quote(target)}{trust} {command.options}".rstrip()


def format_file_steps(
    file: Mapping[str, Any], files: Sequence[Mapping[str, Any]], target: str, vpd: str
) -> Iterator[str]:
    """Yield a line for each command that deals with one of ``files``. A file is never checked again by itself."""
    if file["status"] == "quarantined" and file["code"] in CUT_OFF_CODES:
        yield "    next: fetch the whole file again, and put it into the same folder"
        return
    if file["status"] == "quarantined" and file.get("kind") == "staff_list":
        yield f"    next: {shlex.join(['esrbridge', 'staff-list', 'columns', target, '--trust', vpd])}"
        return
    for index, (action, when) in enumerate(_FILE_ACTIONS.get(file["status"], ())):
        words = ["esrbridge", "files", action, target, file["name"], "--trust", vpd]
        if sum(other["name"] == file["name"] for other in files) > 1:
            words += ["--sha256", file["sha256"][:12]]
        yield f"    {'or' if index else 'next'}: {shlex.join(words)} --why REASON  # {when}"
