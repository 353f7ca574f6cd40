"""The layout of a trust's export, and a reader that checks all of it before anything is used."""

import hashlib
import re
import zlib
from collections.abc import AsyncIterator, Iterator
from contextlib import contextmanager
from datetime import datetime
from pathlib import Path
from typing import Final
from zipfile import BadZipFile, ZipFile

import msgspec

from shared.common.counts import format_size
from shared.errors import ConfigurationError

MANIFEST: Final = "manifest.json"
CONTENTS: Final = "contents.json"
"""Describes every other member. An export may lack it."""
ARCHIVE_PREFIX: Final = "raw"
FOLDER_PREFIX: Final = "files"
CHUNK_BYTES: Final = 256 * 1024
MAX_INDEX_BYTES: Final = 256 * 1024 * 1024
"""For the two members that are held in memory. It allows for more than a million files."""

_FILE_MEMBER: Final = re.compile(r"(raw(/arrivals|/answers)?|files/(from-[a-z]+|sent-to-esr))/[^./][^/]*")
"""An import writes these to disk, so none may lead out of the trust's folders."""
_READ_ERRORS: Final = (BadZipFile, zlib.error, EOFError, OSError, RuntimeError, ValueError, msgspec.MsgspecError)


class Member(msgspec.Struct, frozen=True, omit_defaults=True):
    """An entry of ``contents.json``."""

    sha256: str
    mtime_ns: int = 0


class LeftOut(msgspec.Struct, frozen=True):
    """A file that the export lacks, because it mentions an erased person."""

    name: str
    sha256: str = ""
    """That of an archived file."""
    is_needed: bool = False
    """Whether the bridge has not finished with it, so that it has to be supplied again."""


class Description(msgspec.Struct, frozen=True):
    """The content of ``manifest.json``. An export may lack the keys that have defaults."""

    vpd: str
    exported_at: datetime
    version: str
    rows: dict[str, int]
    raw_files: int | None
    revisions: dict[str, str] = {}
    handed_over: bool = False
    left_out: list[LeftOut] = []


def name_table_member(table: str) -> str:
    """Return the member that holds a table's rows."""
    return f"tables/{table}.jsonl"


class ExportFile:
    """An export that is complete and undamaged."""

    def __init__(self, bundle: ZipFile) -> None:
        """Read the whole file. Raises BadZipFile and the errors of decompressing and decoding."""
        self.bundle = bundle
        self._names = set(bundle.namelist())
        self.manifest = msgspec.json.decode(self._read_index(MANIFEST), type=Description)
        self.contents = self._read_contents()
        self.files = sorted(filter(_FILE_MEMBER.fullmatch, self.contents))
        """The members that belong in the archive or in the trust's folder."""
        self._verify()

    async def read_table(self, table: str) -> AsyncIterator[bytes]:
        """Yield a table's lines of JSON, in pieces."""
        for chunk in self._read_chunks(name_table_member(table)):
            yield chunk

    def _read_contents(self) -> dict[str, Member]:
        if self.manifest.revisions or CONTENTS in self._names:
            return msgspec.json.decode(self._read_index(CONTENTS), type=dict[str, Member])
        raw = {name: Member(Path(name).stem) for name in filter(_FILE_MEMBER.fullmatch, self._names)}
        if len(raw) != (self.manifest.raw_files or 0):
            raise BadZipFile("it has a different number of raw files than its manifest")
        return raw

    def _verify(self) -> None:
        rows = {name_table_member(table): count for table, count in self.manifest.rows.items()}
        for name in sorted(rows.keys() | self.contents.keys()):
            self._require(name)
            digest, lines = hashlib.sha256(), 0
            for chunk in self._read_chunks(name):
                digest.update(chunk)
                lines += chunk.count(b"\n")
            is_changed = name in self.contents and digest.hexdigest() != self.contents[name].sha256
            if is_changed or lines != rows.get(name, lines):
                raise BadZipFile(f"{name!r} has been changed")

    def _read_index(self, name: str) -> bytes:
        self._require(name)
        if self.bundle.getinfo(name).file_size > MAX_INDEX_BYTES:
            raise BadZipFile(f"{name!r} is larger than {format_size(MAX_INDEX_BYTES)}")
        return b"".join(self._read_chunks(name))

    def _require(self, name: str) -> None:
        if name not in self._names:
            raise BadZipFile(f"{name!r} is missing")

    def _read_chunks(self, name: str) -> Iterator[bytes]:
        with self.bundle.open(name) as member:
            while chunk := member.read(CHUNK_BYTES):
                yield chunk


@contextmanager
def open_export(path: Path) -> Iterator[ExportFile]:
    """Yield an export. Raises ConfigurationError if it is damaged."""
    with path.open("rb") as file:
        try:
            export = ExportFile(ZipFile(file))
        except _READ_ERRORS as error:
            reason = error if isinstance(error, BadZipFile) else "part of it cannot be read"
            raise ConfigurationError(
                f"{path} is damaged or is not an export: {reason}. Nothing was changed. Use the file exactly as "
                "`esrbridge admin export` wrote it"
            ) from None
        yield export
