"""The features of ``people``. Their tasks run in this order in a folder, and their routes are matched in it."""

from typing import Final

SCHEMA: Final = "services.people.schema"

FEATURES: Final = (
    "services.people.features.records",
    "services.people.features.search",
    "services.people.features.duplicates",
    "services.people.features.restriction",
    "services.people.features.posts",
    "services.people.features.erasure",
    "services.people.features.warehouse",
)
