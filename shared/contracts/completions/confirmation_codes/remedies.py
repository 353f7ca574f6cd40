"""The remedy for each code with which ESR rejects an item. No I/O here.

The codes are those of the file format: ``B...`` for business rules, ``R...`` for fields and ``F...`` for whole files.
``outbound`` applies these rules, ``confirmations`` shows them, and docs/reference/completions.md explains them.
"""

from typing import Final, Literal

Remedy = Literal["person", "content", "day", "file", "settled", "operator"]
"""The change that is needed before the same item can succeed.

* ``person``: ESR's data about the person, such as a new employment or last name. The item is then resent automatically,
  marked as a resend.
* ``content``: the item's content, such as another competence after a mapping change. A new item is then sent
  automatically.
* ``day``: the achievement date has to arrive, by ESR's calendar.
* ``file``: nothing in the file was loaded. Its items go in another file once an operator has checked.
* ``settled``: none. ESR has what it should have, or cannot store it, so resending would not help.
* ``operator``: an operator has to investigate; nothing automatic would help.
"""

_REMEDIES: Final[dict[str, Remedy]] = {
    "B201": "person",
    "B202": "person",
    "B203": "person",
    "B204": "content",
    "B205": "content",
    "B206": "day",
    "B207": "content",
    "B208": "settled",
    "B209": "settled",
    "B210": "content",
    "B211": "person",
    "B212": "content",
    "B213": "settled",
}


def get_remedy(code: str) -> Remedy:
    """Return the remedy for a rejection. An unknown code needs an operator."""
    if code.startswith("F"):
        return "file"
    if code.startswith("R"):
        return "content"
    return _REMEDIES.get(code, "operator")
