"""The colour and label of each file status. Files in progress are blue, and labelled with their status."""

from typing import Final

STATUS_STYLES: Final = {
    "complete": ("green", "Complete"),
    "held": ("orange", "On hold"),
    "quarantined": ("red", "Quarantined"),
    "refused": ("grey", "Rejected"),
    "discarded": ("grey", "Discarded"),
}
