"""An optional operation of readers whose plugin shows the trust's mappings in the LMS (ADR 93).

Its feed returns the digest of its list, so one is sent only if it differs.
"""

import hashlib
from typing import Literal, Protocol, runtime_checkable

import msgspec


class ShownMapping(msgspec.Struct, frozen=True):
    """A mapping as the LMS shows it. Days are ISO text, and empty if there is no limit."""

    id: int
    """The LMS's own ID of the certification or course, or 0 if it has none with this key."""
    key: str
    competence: str
    """ESR's name."""
    title: str
    """That name in ordinary words."""
    direction: str
    starts: str
    until: str
    subject: str
    name: str
    state: str
    successors: tuple[str, ...]
    """``MappedCompetence`` describes these four."""
    unlisted_id: int = 0
    """Without an ``id``, the ID of the one that last had the key. It may be deleted, or have lost its ID number."""
    unlisted_created: int = 0
    """When that one was created, because a replaced site uses its IDs again."""


class ShownQuestion(msgspec.Struct, frozen=True):
    """An open question about the catalogue, and the pages that are to mention it."""

    text: str
    ids: tuple[int, ...]
    """The LMS's own IDs of the certifications or courses that can be mapped."""
    entry: str
    """The key of what it asks about if that cannot be mapped, such as ``course:12``. Otherwise empty."""


class MappingList(msgspec.Struct, frozen=True):
    """All that a plugin is told about one trust's mappings."""

    mappings: tuple[ShownMapping, ...]
    questions: tuple[ShownQuestion, ...]
    console: str
    """The URL of the page where they are changed, or empty if the console has no address."""
    follows_ids: Literal[True] = True
    """Tells the plugin that a certification keeps its mappings when its ID number is edited."""

    def encode(self) -> str:
        """Return the JSON that a plugin is sent."""
        return msgspec.json.encode(self).decode()

    def must_replace(self, digest: str) -> bool:
        """Whether a plugin whose feed returned this digest needs the list."""
        return digest != hashlib.sha256(self.encode().encode()).hexdigest()


@runtime_checkable
class ShowsMappings(Protocol):
    """A reader that can tell its plugin the mappings."""

    async def show_mappings(self, mappings: MappingList) -> None:
        """Replace the trust's list, unless a ``read`` has found the same one."""
        ...
