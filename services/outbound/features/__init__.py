"""The features of ``outbound``. Their tasks run in this order in a folder, and their routes are matched in it."""

from typing import Final

SCHEMA: Final = "services.outbound.store.schema"

FEATURES: Final = (
    "services.outbound.features.lms_sync",
    "services.outbound.features.holds",
    "services.outbound.features.accounts",
    "services.outbound.features.training",
    "services.outbound.features.completions",
    "services.outbound.features.reconciliation",
    "services.outbound.features.outcomes",
    "services.outbound.features.delivery",
)
