"""The features of ``console``. Their tasks run in this order in a folder, and their routes are matched in it."""

from typing import Final

SCHEMA: Final = "services.console.schema"

FEATURES: Final = (
    "services.console.features.dead_letters",
    "services.console.features.audit",
    "services.console.features.privacy",
    "services.console.features.notifications",
    "services.console.features.comparison",
    "services.console.features.warehouse",
    "services.console.features.gateway",
)
