"""Finds the raw files that mention an erased person, which an export leaves out.

Only their IDs and the digests of their employee numbers are still known, so the files are searched for those. Editing a
file instead would break its checksum, its counts and the places of its lines.
"""

import re
import zlib
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Final, Self
from zipfile import BadZipFile, ZipFile

from sqlalchemy import select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.training.employee_numbers import store as report_numbers
from services.people.posts import numbers
from shared.common.number_references import hash_number
from shared.esr.reports.numbers import fold_number
from shared.events.terms import NON_STAFF_PREFIX
from shared.platform.erasure import history, register
from shared.settings.schema import ERASURES

CHUNK_BYTES: Final = 1024 * 1024
OVERLAP_BYTES: Final = 256
"""More than any ID has, so that one which a chunk cuts is whole in the next."""
MIN_JOINED_LENGTH: Final = 6
"""An ID of this length is also found between other digits, as in a file of fixed widths."""
MAX_CONTROL_CHARACTERS: Final = 8
"""A file with more kinds of them is not text."""

_WORD: Final = re.compile(r"[0-9A-Za-z]+")
_CONTROL_CHARACTERS: Final = frozenset(map(chr, range(32)))
_ZIP_SIGNATURE: Final = b"PK\x03\x04"
_WORKBOOK_TEXT: Final = (".xml", ".rels", ".vml")


@dataclass(frozen=True, slots=True)
class ErasedMentions:
    """What identifies a trust's erased people in a file."""

    vpd: str
    person_ids: frozenset[str]
    """In lower case."""
    person_digests: frozenset[str]
    """These include the erasures that a restored database knows only from their record."""
    number_digests: frozenset[str]
    """Those that ``people`` keeps for staff lists, and ``competency`` for the LMS's reports."""

    @classmethod
    async def load(cls, connection: AsyncConnection, vpd: str) -> Self:
        """Load what the erasures have left."""
        person_ids = frozenset(person_id.lower() for person_id in await register.list_erased(connection, vpd))
        query = select(ERASURES.c.digest).where(ERASURES.c.vpd == vpd, ERASURES.c.state.in_(("erased", "restored")))
        digests = frozenset(await connection.scalars(query))
        for_lists = await numbers.list_erased_digests(connection, vpd)
        for_reports = await report_numbers.list_erased_hashes(connection, vpd)
        return cls(vpd, person_ids, digests, frozenset((*for_lists, *for_reports)))

    def may_be_in(self, path: Path, *, is_non_staff_list: bool) -> bool:
        """Whether a file mentions one of them, or cannot be searched. Raises OSError."""
        if not (self.person_ids or self.person_digests):
            return False
        references = self._compile_references(is_bare=is_non_staff_list)
        try:
            return any(
                _is_binary(text) or self._has_number(text) or bool(references and references.search(text))
                for text in _read_texts(path)
            )
        except (BadZipFile, zlib.error, EOFError, RuntimeError, NotImplementedError):  # a damaged or encrypted archive
            return True

    def _compile_references(self, *, is_bare: bool) -> re.Pattern[str] | None:
        """Only a non-staff list has a reference without its prefix. Elsewhere a short one would match by chance."""
        prefix = NON_STAFF_PREFIX.lower()
        references = [key.removeprefix(prefix) if is_bare else key for key in self.person_ids if not key.isdecimal()]
        alternatives = "|".join(map(re.escape, references))
        return re.compile(rf"(?<![0-9a-z])(?:{alternatives})(?![0-9a-z])", re.IGNORECASE) if references else None

    def _has_number(self, text: str) -> bool:
        lengths = {len(key) for key in self.person_ids if len(key) >= MIN_JOINED_LENGTH}
        for word in set(_WORD.findall(text)):
            if word.isalpha():
                continue
            folded = fold_number(word)
            if not self.number_digests.isdisjoint((numbers.make_digest(self.vpd, folded), hash_number(folded))):
                return True
            if history.make_digest(self.vpd, folded) in self.person_digests:
                return True
            parts = (word[start : start + length] for length in lengths for start in range(len(word) - length + 1))
            if not self.person_ids.isdisjoint((word, folded, *parts)):
                return True
        return False


def _read_texts(path: Path) -> Iterator[str]:
    """Yield a file's text in pieces, or that of a workbook's or archive's members."""
    with path.open("rb") as file:
        is_zip = file.read(len(_ZIP_SIGNATURE)) == _ZIP_SIGNATURE
        file.seek(0)
        if not is_zip:
            yield from _read_chunks(file)
            return
        with ZipFile(file) as bundle:
            is_workbook = "[Content_Types].xml" in bundle.namelist()
            for name in bundle.namelist():
                if name.endswith(_WORKBOOK_TEXT) or not is_workbook:
                    with bundle.open(name) as member:
                        yield from _read_chunks(member)


def _read_chunks(file: IO[bytes]) -> Iterator[str]:
    """Without its NUL bytes, UTF-16 has the digits and plain letters of any other encoding."""
    previous = b""
    while chunk := file.read(CHUNK_BYTES):
        content = previous[-OVERLAP_BYTES:] + chunk.replace(b"\0", b"")
        yield content.decode("utf-8", "replace")
        previous = content


def _is_binary(text: str) -> bool:
    return len(_CONTROL_CHARACTERS.intersection(text)) > MAX_CONTROL_CHARACTERS
