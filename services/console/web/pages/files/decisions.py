"""The decisions an operator can make about a file, with labels that explain their consequences."""

from typing import Final

from services.console.web.context import PageRequest
from services.console.web.page_helpers import call_action, form_field
from shared.contracts.attention.topics.files import CUT_OFF_CODES, RELEASE_EFFECTS
from shared.contracts.feeds.ingest import FILE_ACTIONS, FileDetail, FileSummary
from shared.contracts.lms.approvals import APPROVE_FILE

DECISION_LABELS: Final = {
    "release": "Release it: the file will be applied as normal",
    "discard": "Discard it: none of the file will be applied",
    "recheck": "Check it again: for example, after you have corrected its profile",
}
CUT_OFF_LABELS: Final = {
    "discard": "Discard it, only if nobody can send the whole file: everything in it will be missing",
    "recheck": "Check it again, only if it is whole and you have corrected its profile",
}
SUCCESS_MESSAGES: Final = {
    "release": "The file has been released.",
    "discard": "The file has been discarded. None of it will be applied.",
    "recheck": "The file has been sent to be checked again. This page shows the result.",
}


def awaits_admission(file: FileSummary) -> bool:
    """Whether a file was released. Its stored status stays ``held`` until ``ingest`` next decides on its stream."""
    return file.status == "held" and file.released and file.code in RELEASE_EFFECTS


def available_decisions(file: FileDetail) -> list[tuple[str, str]]:
    """Return the actions available for a received file, each with its label."""
    if awaits_admission(file):
        return []
    labels = CUT_OFF_LABELS if file.code in CUT_OFF_CODES else DECISION_LABELS
    choices = {name: label for name, label in labels.items() if name in file.offers}
    if "release" in choices and file.code in RELEASE_EFFECTS:
        choices["release"] = f"Release it: {RELEASE_EFFECTS[file.code]}"
    return list(choices.items())


async def send_decision(context: PageRequest, name: str, decision: str, why: str) -> None:
    """Act on the file that the form showed. Raises RefusedError."""
    who, sha256 = context.caller.who, form_field(context, "sha256", 64)
    if decision == "release":
        await call_action(context, APPROVE_FILE.at(context.vpd, name), who=who, why=why, checksum=sha256 or "none")
    else:
        await call_action(context, FILE_ACTIONS[decision].at(context.vpd, name), who=who, why=why, sha256=sha256)
