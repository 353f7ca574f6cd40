"""The decisions an operator can make about a file, with labels that explain their consequences."""

from typing import Final

from shared.json_types import Json

RELEASE: Final = {
    "F006": "Release it: whatever the missing file said is lost until ESR sends it again",
    "F008": "Release it: changes between the two files are lost until ESR sends them again",
    "F016": "Release it: changes are applied to people of whom no full file has told",
    "F017": "Release it: it is applied, and replaces what earlier full files said",
    "F018": "Release it: the people it leaves out are listed as absent, and keep their accounts",
}
CHOICES: Final = {
    "release": "Release it: the file is applied as if nothing kept it back",
    "discard": "Discard it: nothing of it is applied",
    "recheck": "Check it again: for example after its profile was corrected",
}
DONE: Final = {
    "release": "The file is let in.",
    "discard": "The file is discarded; nothing of it is applied.",
    "recheck": "The file is checked again. This page shows what came of it.",
    "hand-in": "The file is handed in, and is checked and applied now. This page shows what came of it.",
}


def choices_of(file: Json) -> list[tuple[str, str]]:
    """Return the actions available for a received file, each with its label."""
    found = {name: words for name, words in CHOICES.items() if name in file["offers"]}
    if "release" in found:
        found["release"] = RELEASE.get(file["code"], found["release"])
    return list(found.items())
