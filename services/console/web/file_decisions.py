"""The decisions an operator can make about a file, with labels that explain their consequences."""

from typing import Final

from shared.common.json_types import Json

RELEASE_LABELS: Final = {
    "F006": "Release it: whatever the missing file said is lost until ESR sends it again",
    "F008": "Release it: changes between the two files are lost until ESR sends them again",
    "F016": "Release it: changes are applied to people of whom no full file has told",
    "F017": "Release it: it is applied, and replaces what earlier full files said",
    "F018": "Release it: the people it leaves out are listed as absent, and keep their accounts",
}
DECISION_LABELS: Final = {
    "release": "Release it: the file is applied as if nothing kept it back",
    "discard": "Discard it: nothing of it is applied",
    "recheck": "Check it again: for example after its profile was corrected",
}
SUCCESS_MESSAGES: Final = {
    "release": "The file is let in.",
    "discard": "The file is discarded; nothing of it is applied.",
    "recheck": "The file is checked again. This page shows what came of it.",
    "hand-in": "The file is handed in, and is checked and applied now. This page shows what came of it.",
}


def available_decisions(file: Json) -> list[tuple[str, str]]:
    """Return the actions available for a received file, each with its label."""
    choices = {name: label for name, label in DECISION_LABELS.items() if name in file["offers"]}
    if "release" in choices:
        choices["release"] = RELEASE_LABELS.get(file["code"], choices["release"])
    return list(choices.items())
