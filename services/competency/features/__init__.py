"""The features of ``competency``. Their tasks run in this order in a folder, and their routes are matched in it."""

from typing import Final

SCHEMA: Final = "services.competency.schema"

FEATURES: Final = (
    "services.competency.features.translation",
    "services.competency.features.mappings",
    "services.competency.features.catalogue",
    "services.competency.features.verification",
    "services.competency.features.recalls",
    "services.competency.features.requirements",
    "services.competency.features.compliance",
    "services.competency.features.months",
    "services.competency.features.warehouse",
)
