"""The features of ``confirmations``. Their tasks run in this order in a folder, and their routes are matched in it."""

from typing import Final

SCHEMA: Final = "services.confirmations.schema"

FEATURES: Final = (
    "services.confirmations.features.matching",
    "services.confirmations.features.deadlines",
)
