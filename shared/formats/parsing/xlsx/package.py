"""Reads a workbook's ZIP package: locates its sheets, strings and styles, and streams their XML."""

import posixpath
import zipfile
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Final
from urllib.parse import unquote
from xml.parsers import expat

from shared.codes import LmsCode
from shared.formats.parsing.rows import UnreadableFileError

_USUAL_MAIN_PART: Final = "xl/workbook.xml"
_CHUNK_BYTES: Final = 256 * 1024
_MAX_TAG_BYTES: Final = 4 * 1024 * 1024
_MAX_DEPTH: Final = 64
_MAX_NAME_CHARACTERS: Final = 64 * 1024
"""The total length of a part's distinct element and attribute names, all of which expat keeps."""
_MAX_LISTED_BYTES: Final = 96 * 1024 * 1024
"""Roughly the memory for a part's sheets, relationships or styles. Excel allows 65,490 styles."""

Attributes = dict[str, str]


def refuse_size(limit: str, line: int = 1) -> UnreadableFileError:
    """Return the error for a workbook that exceeds a limit."""
    return UnreadableFileError(LmsCode.L008, line, f"the workbook has more than {limit}")


class PartHandler:
    """Base class for XML part handlers. Element names are passed without a namespace prefix."""

    def __init__(self) -> None:
        self.text: list[str] = []
        """Character data since the last start tag."""

    def start(self, name: str, attributes: Attributes) -> None:
        """Handle a start tag."""

    def end(self, name: str) -> None:
        """Handle an end tag."""


@dataclass(frozen=True, slots=True)
class Contents:
    """The names of a workbook's parts. The name is empty if the part is missing."""

    visible_sheets: tuple[tuple[str, str], ...]
    """The name on each one's tab, and its part."""
    strings: str
    styles: str
    counts_from_1904: bool


class Package:
    """An open workbook. Malformed content raises ValueError, KeyError, ExpatError or an error of ``zipfile``."""

    def __init__(self, archive: zipfile.ZipFile, max_unpacked_bytes: int) -> None:
        self._archive = archive
        if any(part.compress_type not in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED) for part in archive.infolist()):
            raise ValueError("workbooks use no other compression, and its decoder could take any amount of memory")
        self._names = {name.lower().replace("\\", "/"): name for name in archive.namelist()}
        self._max_unpacked_bytes = max_unpacked_bytes
        self._unpacked_bytes = 0

    def read_contents(self) -> Contents:
        """Locate the parts through the workbook's relationships, since their names vary between applications."""
        main = self._name_if_present(self._read_relationships("")[1].get("officeDocument", "")) or _USUAL_MAIN_PART
        is_xml = self._name_if_present(main) and not main.endswith(".bin")
        elements = self.list_elements(main, {"sheet", "workbookPr"}) if is_xml else []
        if not elements:
            message = "the file is not an Excel workbook (.xlsx). Save it as .xlsx or as CSV UTF-8"
            raise UnreadableFileError(LmsCode.L007, 1, message)
        by_id, by_type = self._read_relationships(main)
        sheets, counts_from_1904 = [], False
        for _, name, attributes in elements:
            if name == "workbookPr":
                counts_from_1904 |= attributes.get("date1904") in ("1", "true")
            elif attributes.get("state", "visible") == "visible":
                parts = [by_id[value] for key, value in attributes.items() if key.endswith(":id") and value]
                sheets += [(attributes.get("name", ""), part) for part in parts]
        strings, styles = (by_type.get(kind, f"xl/{kind}.xml") for kind in ("sharedStrings", "styles"))
        return Contents(tuple(sheets), self._name_if_present(strings), self._name_if_present(styles), counts_from_1904)

    def list_elements(self, part: str, names: set[str]) -> list[tuple[str, str, Attributes]]:
        """Return (parent name, name, attributes) for each element whose name is in ``names``."""
        collector = _ElementCollector(names)
        self.parse(part, collector)
        return collector.elements

    def parse(self, part: str, handler: PartHandler) -> None:
        """Stream a part through a handler."""
        parse_chunks(self.read_chunks(part), handler)

    def _read_relationships(self, source: str) -> tuple[dict[str, str], dict[str, str]]:
        """Return the parts that ``source`` refers to, by ID and by type. An empty source is the package itself."""
        folder, name = posixpath.split(source)
        listing = self._name_if_present(posixpath.join(folder, "_rels", f"{name}.rels"))
        by_id, by_type = {}, {}
        for _, _, link in self.list_elements(listing, {"Relationship"}) if listing else ():
            part = posixpath.normpath(posixpath.join("/", folder, link["Target"].replace("\\", "/"))).lstrip("/")
            by_id[link["Id"]] = by_type[link["Type"].rpartition("/")[2]] = self._name_if_present(part) or unquote(part)
        return by_id, by_type

    def read_chunks(self, part: str) -> Iterator[bytes]:
        """Yield a part's XML in pieces."""
        member = self._archive.getinfo(self._names[part.lower()])
        self._unpacked_bytes += member.file_size  # zipfile reads no more than this
        if self._unpacked_bytes > self._max_unpacked_bytes:
            raise refuse_size(f"{self._max_unpacked_bytes >> 20} MiB when it is unpacked")
        with self._archive.open(member) as file:
            while chunk := file.read(_CHUNK_BYTES):
                yield chunk

    def _name_if_present(self, part: str) -> str:
        return part if part.lower() in self._names else ""


def parse_chunks(chunks: Iterator[bytes], handler: PartHandler) -> None:
    """Stream XML through a handler."""
    parser = _create_parser(handler.start, handler.end, handler.text)
    fed_bytes = 0
    for chunk in chunks:
        parser.Parse(chunk, False)
        fed_bytes += len(chunk)
        if fed_bytes - parser.CurrentByteIndex > _MAX_TAG_BYTES or sum(map(len, handler.text)) > _MAX_TAG_BYTES:
            raise refuse_size(f"{_MAX_TAG_BYTES >> 20} MiB in one XML tag or text")
        if sum(map(len, parser.intern)) > _MAX_NAME_CHARACTERS:
            raise refuse_size(f"{_MAX_NAME_CHARACTERS:,} characters of different XML names")
    parser.Parse(b"", True)


class _ElementCollector(PartHandler):
    def __init__(self, names: set[str]) -> None:
        super().__init__()
        self._names = names
        self._open = [""]
        self._bytes = 0
        self.elements: list[tuple[str, str, Attributes]] = []

    def start(self, name: str, attributes: Attributes) -> None:
        if name in self._names:
            self.elements.append((self._open[-1], name, attributes))
            self._bytes += 250 + sum(40 + 4 * len(value) for value in attributes.values())
            if self._bytes > _MAX_LISTED_BYTES:
                raise refuse_size(f"{_MAX_LISTED_BYTES >> 20} MiB of sheets or styles")
        self._open.append(name)

    def end(self, name: str) -> None:
        del name
        self._open.pop()


class _LocalNames(dict[str, str]):
    """Caches element names with their namespace prefix removed, such as ``c`` for ``x:c``."""

    def __missing__(self, name: str) -> str:
        self[name] = name.rpartition(":")[2]
        return self[name]


def _create_parser(
    on_start: Callable[[str, Attributes], None], on_end: Callable[[str], None], text: list[str]
) -> expat.XMLParserType:
    local_names, depth = _LocalNames(), 0

    def start(name: str, attributes: Attributes) -> None:
        nonlocal depth
        depth += 1
        if depth > _MAX_DEPTH:
            raise refuse_size(f"{_MAX_DEPTH} levels of nested XML")
        text.clear()
        on_start(local_names[name], attributes)

    def end(name: str) -> None:
        nonlocal depth
        depth -= 1
        on_end(local_names[name])

    def refuse_doctype(*_: object) -> None:
        raise ValueError("document type declarations are not allowed, because entities could expand without limit")

    parser = expat.ParserCreate()
    parser.buffer_text = True
    parser.StartElementHandler, parser.EndElementHandler = start, end
    parser.CharacterDataHandler = text.append
    parser.StartDoctypeDeclHandler = refuse_doctype
    return parser
