"""The commands that reports suggest for an issue."""

import shlex
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from esrbridge.reports.printable import quote_word
from shared.common.person_numbers import refer_to
from shared.contracts.attention.declaration import NextCommand
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.topics.files import CUT_OFF_CODES, RELEASE_EFFECTS

FILE_STATUSES_BY_ISSUE_KIND: Final[Mapping[str, tuple[str, ...]]] = {
    IssueKind.FILE_HELD: ("held",),
    IssueKind.FILE_QUARANTINED: ("quarantined", "refused"),
}
_DISCARD: Final = ("discard", "to go on without this file")
_FILE_ACTIONS: Final = {
    "quarantined": (("recheck", "after you have corrected the profile"), _DISCARD),
    "refused": (("recheck", "after you have removed the cause"),),
    "held": (_DISCARD,),
}


_GAP_CODES: Final = ("F006", "F008", "F015")


def next_step(what: str, target: str, vpd: str) -> str:
    """Return the command to run next, or an empty string."""
    command = IssueKind(what).declaration.command
    return _format_command(command, target, vpd) if command else ""


def find_task_step(task: Mapping[str, Any], target: str, vpd: str) -> str:
    """Return the command that shows more of an ``OperatorTask``, given as JSON, than the list of tasks does."""
    command = IssueKind(task["what"]).declaration.command
    if task["hold"]:
        command = NextCommand("approvals show", quote_word(task["hold"]))
    elif task["page"].startswith("dead-letters/"):
        command = NextCommand("dead show", task["page"].rpartition("/")[2])
    elif command and command.words == "tasks list":
        people = [part["person_id"] for part in (task, *task.get("items", ())) if part.get("person_id")]
        command = NextCommand("people explain", shlex.quote(refer_to(people[0]))) if people else None
    return _format_command(command, target, vpd) if command else ""


def _format_command(command: NextCommand, target: str, vpd: str) -> str:
    trust = f" --trust {vpd}" if vpd else ""
    return f"esrbridge {command.words} {shlex.quote(target)}{trust} {command.options}".rstrip()


def format_file_steps(
    file: Mapping[str, Any], files: Sequence[Mapping[str, Any]], target: str, vpd: str
) -> Iterator[str]:
    """Yield a line for each command that deals with one of ``files``. A file is never checked again by itself."""
    if _is_replaced(file, files):
        return
    if file["code"] in _GAP_CODES and file["status"] in ("held", "refused"):
        yield from _format_gap_steps(file, target, vpd)
        return
    if file["status"] == "quarantined" and file["code"] in CUT_OFF_CODES:
        yield "    next: fetch the whole file again, and put it into the same folder"
        return
    if file["status"] == "quarantined" and file.get("kind") == "staff_list":
        yield f"    next: {shlex.join(['esrbridge', 'people', 'staff-list', 'columns', target, '--trust', vpd])}"
        return
    if file["status"] == "held" and file["code"] in RELEASE_EFFECTS:
        yield f"    next: {_format_approval(file, target, vpd)}  # then approve or reject it"
        return
    for index, (action, when) in enumerate(_FILE_ACTIONS.get(file["status"], ())):
        options = ["--trust", vpd]
        if sum(other["name"] == file["name"] for other in files) > 1:
            options += ["--sha256", file["sha256"][:12]]
        options += ["--why", "REASON"]
        arguments = [*options, "--", file["name"]] if file["name"].startswith("-") else [file["name"], *options]
        command = " ".join(map(quote_word, ["esrbridge", "files", action, target, *arguments]))
        yield f"    {'or' if index else 'next'}: {command}  # {when}"


def _format_gap_steps(file: Mapping[str, Any], target: str, vpd: str) -> Iterator[str]:
    """Discarding the file would only widen the gap."""
    request = f"{shlex.join(['esrbridge', 'files', 'request', target, '--trust', vpd])} --why REASON"
    if file["status"] == "refused":
        yield f"    next: {request}  # a full file has its changes"
        return
    yield "    next: get the missing file from ESR, and put it into the same folder"
    yield f"    or: {request}  # if ESR no longer has it"
    yield f"    or: {_format_approval(file, target, vpd)}  # approve it only if ESR confirms that nothing is missing"


def _format_approval(file: Mapping[str, Any], target: str, vpd: str) -> str:
    return " ".join(map(quote_word, ["esrbridge", "approvals", "show", target, f"file-{file['name']}", "--trust", vpd]))


def _is_replaced(file: Mapping[str, Any], files: Sequence[Mapping[str, Any]]) -> bool:
    """Only ESR's files have a name of their own. An LMS may use the same one each night."""
    is_from_esr = file["code"].startswith("F") and file.get("kind") != "staff_list"
    if file["status"] != "quarantined" or not is_from_esr:
        return False
    return any(other["name"] == file["name"] and other["status"] == "complete" for other in files)
