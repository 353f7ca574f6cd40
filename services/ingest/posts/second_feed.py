"""Record source for a feed, such as GO/GDW, of which only the posts are used."""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Final

import msgspec

from services.ingest.domain import POSTS_STREAM
from services.ingest.esr.files import EsrFileSource
from services.ingest.source import FileCheckResult, FileOffset, SourceLine
from shared import records
from shared.accounting import Fate
from shared.esr.profile import Profile
from shared.esr.translation.posts import PostShare
from shared.esr.translation.vocabulary import ADDED_FACTS, ASSIGNMENT, FROM_ESR, REPLACES_EARLIER, UNTRANSLATED
from shared.platform.erasure.rules import MANAGER_ID, MANAGER_NUMBER

_MARKERS: Final = (MANAGER_NUMBER, REPLACES_EARLIER, UNTRANSLATED)


class SecondFeedSource(EsrFileSource):
    """Reads assignments, positions and organisations. Its people and training never leave the parser."""

    def __init__(self, profile: Profile, share: PostShare) -> None:
        super().__init__(profile)
        self._share = share

    def identify(self, name: str) -> FileCheckResult:
        """Parse the file kind and number from the name."""
        return _move_to_posts(super().identify(name))

    def check(self, path: Path, name: str, vpd: str) -> FileCheckResult:
        """Check the structure of the whole file."""
        return _move_to_posts(super().check(path, name, vpd))

    def read_records(self, path: Path, name: str, start: FileOffset) -> Iterator[SourceLine]:
        """Yield every line, with only its records about posts."""
        for line in super().read_records(path, name, start):
            parts = {
                routing.replace("assignment.", "post."): self._select_facts(routing, fields)
                for routing, fields in records.detach_records(line.type, line.fields).items()
                if self._is_used(routing, fields)
            }
            if line.ignored or not parts:
                yield msgspec.structs.replace(line, fields={}, ignored=line.ignored or Fate.IGNORED_NOT_USED)
                continue
            main = max(parts, key=lambda routing: routing.startswith("post."))
            fields = parts.pop(main)
            yield msgspec.structs.replace(line, type=main, fields=fields | records.attach_records(parts))

    def _is_used(self, routing: str, fields: dict[str, str]) -> bool:
        entity = routing.partition(".")[0]
        return fields.get("assignment_type") != "A" if entity == "assignment" else entity in self._share.org_units

    def _select_facts(self, routing: str, fields: dict[str, str]) -> dict[str, str]:
        names = {*FROM_ESR[routing].facts, *_MARKERS}
        if not self._share.shares_person_ids:
            names -= {"person_id", MANAGER_ID}
        facts = {name: value for name, value in fields.items() if name in names}
        if routing == ASSIGNMENT and self._share.added_facts is not None:
            facts[ADDED_FACTS] = " ".join(self._share.added_facts)
        return facts


def _move_to_posts(result: FileCheckResult) -> FileCheckResult:
    return replace(result, stream=POSTS_STREAM) if result.stream else result
