"""The decisions an operator can make about a file, with labels that explain their consequences."""

from typing import Final

from shared.contracts.attention.topics.files import CUT_OFF_CODES
from shared.contracts.feeds.ingest import FileDetail, FileSummary

RELEASE_LABELS: Final = {
    "F006": "Release it: data in the missing file will be lost until ESR sends it again",
    "F008": "Release it: changes between the 2 files will be lost until ESR sends them again",
    "F016": "Release it: changes will be applied to people who have not been in a full file yet",
    "F017": "Release it: the file will be applied and replace data from earlier full files",
    "F023": "Release it: staff who are not in it lose their posts, and the others get exactly what it says",
    "F024": "Release it: the stored records will be corrected, and the LMS will follow within the usual limits",
    "F018": "Release it: people missing from the file will become leavers, within the usual limits",
}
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
    "hand-in": "The file has been uploaded. This page shows the result.",
}


def awaits_admission(file: FileSummary) -> bool:
    """Whether a file was released. Its stored status stays ``held`` until ``ingest`` next decides on its stream."""
    return file.status == "held" and file.released and file.code in RELEASE_LABELS


def available_decisions(file: FileDetail) -> list[tuple[str, str]]:
    """Return the actions available for a received file, each with its label."""
    if awaits_admission(file):
        return []
    labels = CUT_OFF_LABELS if file.code in CUT_OFF_CODES else DECISION_LABELS
    choices = {name: label for name, label in labels.items() if name in file.offers}
    if "release" in choices:
        choices["release"] = RELEASE_LABELS.get(file.code, choices["release"])
    return list(choices.items())
