"""Generates series of small files for any number of trusts, with seeded faults of every kind."""

import random
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from datetime import date, timedelta

from tests.e2e import story

START = date(2026, 3, 2)
ROUNDS = 4
"""The number of delivery rounds. An out-of-order file arrives in a later round."""

FREE_TEXT_ROW = 1
"""The index of the row with free text."""

FAULTY_SHARE = 0.6
"""Share of the files that get faults: one, two or three."""


@dataclass
class DraftFile:
    """A file under construction.

    ``rows`` are its data records: the marker, which no fault touches; one with free text; and some about people.
    """

    vpd: str
    name: str
    header_name: str
    header_vpd: str
    window: tuple[str, str]
    rows: list[bytes]
    version: str = "01"
    header: bool = True
    miscounted: int = 0
    trailer: bool = True
    last_newline: bool = True
    cut: float = 1.0
    """Share of the bytes that arrive."""
    flips: tuple[float, ...] = ()
    """The positions of corrupted bytes, as fractions of the content after the marker."""
    faults: set[str] = field(default_factory=set)

    def content(self) -> bytes:
        head = f"HDR~{self.header_name}~20260302 031500~{self.header_vpd}~{'~'.join(self.window)}~{self.version}"
        lines = [head.encode()] if self.header else []
        lines += self.rows
        if self.trailer:
            lines.append(b"TRL~%d" % (len(self.rows) + self.miscounted))
        data = b"\r\n".join(lines) + (b"\r\n" if self.last_newline else b"")
        data = data[: int(len(data) * self.cut)]
        return self._flip_bytes(data)

    def _flip_bytes(self, data: bytes) -> bytes:
        start = data.find(self.rows[0]) + len(self.rows[0]) if self.rows else 0
        changed = bytearray(data)
        for share in self.flips:
            index = start + int(share * (len(data) - start))
            if index < len(data):
                changed[index] ^= 1 + index % 255
        return bytes(changed)


@dataclass(frozen=True)
class Delivery:
    """A file as it arrives. ``marker`` is the key of a fact that only this file contains."""

    vpd: str
    round: int
    name: str
    content: bytes
    faults: frozenset[str]
    marker: str


def series(vpd: str, files: int, seed: int) -> Iterator[Delivery]:
    """Yield the deliveries of one trust: numbered full and changes files, one a day, some of them faulty."""
    rng = random.Random(f"{seed}/{vpd}")
    for index in range(files):
        full = index == 0 or rng.random() < 0.4
        marker = f"M{index:05d}A"
        draft = _draft(rng, vpd, index, marker, full=full)
        if index and rng.random() < FAULTY_SHARE:
            for name in rng.sample(sorted(FAULTS), rng.choice((1, 1, 2, 3))):
                FAULTS[name](rng, draft)
                draft.faults.add(name)
        yield from _deliveries_of(rng, draft, index * ROUNDS // files, marker)


def _deliveries_of(rng: random.Random, draft: DraftFile, first_round: int, marker: str) -> Iterator[Delivery]:
    """Yield a file's deliveries: once, twice, late, or again with other content under the same name."""
    redeliveries = {"delivered twice", "other content"} & draft.faults
    late = "out of order" in draft.faults
    faults = frozenset(draft.faults)
    yield Delivery(draft.vpd, first_round + late, draft.name, draft.content(), faults, marker)
    if redeliveries:
        later = first_round + late + 1
        if "delivered twice" in redeliveries:
            yield Delivery(draft.vpd, later, draft.name, draft.content(), faults, marker)
        if "other content" in redeliveries:
            other = f"{marker[:-1]}B"
            draft.rows[0] = _marker(other)
            yield Delivery(draft.vpd, later + 1, draft.name, draft.content(), faults, other)


def _draft(rng: random.Random, vpd: str, index: int, marker: str, *, full: bool) -> DraftFile:
    day, kind = START + timedelta(days=index), "CSF" if full else "CSC"
    name = f"CS_{vpd}_CST_{kind}_{day:%Y%m%d}_{index + 1:08d}.DAT"
    before = "00000000 000000" if full else f"{day - timedelta(days=1):%Y%m%d} 000000"
    rows = story.sample(vpd, story.FULL).split(b"\r\n")[1:-2]
    if not full:
        rows = rng.sample(rows, 4)
    free_text = _marker(f"T{index:05d}")
    return DraftFile(vpd, name, name, vpd, (before, f"{day:%Y%m%d} 000000"), [_marker(marker), free_text, *rows])


def _marker(key: str) -> bytes:
    return f"LCA~{key}~Site {key}~Invented Site~~1 Example Road~~~Exampleton~~~GB~~~~~~~~~~20251103 091200".encode()


# --- faults -----------------------------------------------------------------------------------------------------


def _choose_row(rng: random.Random, draft: DraftFile) -> int:
    """Choose a row that is not the marker and has a value after its record type."""
    filled = [index for index, row in enumerate(draft.rows) if row.partition(b"~")[2].strip(b"~\r\n")]
    return rng.choice(filled[1:])


def _change_value(rng: random.Random, draft: DraftFile, change: Callable[[bytes], bytes]) -> None:
    """Change one non-empty value, other than the record type, in one row."""
    row = _choose_row(rng, draft)
    parts = draft.rows[row].split(b"~")
    chosen = rng.choice([index for index, part in enumerate(parts) if part.strip(b"\r\n") and index])
    parts[chosen] = change(parts[chosen])
    draft.rows[row] = b"~".join(parts)


def _insert(extra: bytes) -> Callable[[random.Random, DraftFile], None]:
    def fault(rng: random.Random, draft: DraftFile) -> None:
        def change(value: bytes) -> bytes:
            index = rng.randrange(len(value) + 1)
            return value[:index] + extra + value[index:]

        _change_value(rng, draft, change)

    return fault


def _add_free_text(extra: bytes) -> Callable[[random.Random, DraftFile], None]:
    def fault(_: random.Random, draft: DraftFile) -> None:
        draft.rows[FREE_TEXT_ROW] = draft.rows[FREE_TEXT_ROW].replace(b"Invented", b"Invented " + extra)

    return fault


def _set(**attributes: object) -> Callable[[random.Random, DraftFile], None]:
    def fault(_: random.Random, draft: DraftFile) -> None:
        for name, value in attributes.items():
            setattr(draft, name, value)

    return fault


def _over_long_id(_: random.Random, draft: DraftFile) -> None:
    draft.rows[FREE_TEXT_ROW] = draft.rows[FREE_TEXT_ROW].replace(b"~", b"~" + b"0" * 30, 1)


def _fewer_columns(rng: random.Random, draft: DraftFile) -> None:
    row = _choose_row(rng, draft)
    draft.rows[row] = draft.rows[row].rpartition(b"~")[0]


def _more_columns(rng: random.Random, draft: DraftFile) -> None:
    row = _choose_row(rng, draft)
    draft.rows[row] += b"~surplus"


def _other_trust(_: random.Random, draft: DraftFile) -> None:
    draft.header_vpd = "899"


def _other_trusts_name(_: random.Random, draft: DraftFile) -> None:
    draft.name = draft.header_name = draft.name.replace(f"_{draft.vpd}_", "_899_")


def _no_name(_: random.Random, draft: DraftFile) -> None:
    draft.name = f"copy of {draft.name}"


def _renamed(_: random.Random, draft: DraftFile) -> None:
    draft.header_name = draft.header_name.replace(".DAT", "9.DAT")


def _empty(_: random.Random, draft: DraftFile) -> None:
    draft.cut = 0.0


def _truncated(rng: random.Random, draft: DraftFile) -> None:
    draft.cut = rng.uniform(0.01, 0.99)


def _flipped(rng: random.Random, draft: DraftFile) -> None:
    draft.flips = tuple(rng.random() for _ in range(rng.randrange(1, 6)))


def _lower_case(_: random.Random, draft: DraftFile) -> None:
    draft.name = draft.name.lower()


def _unknown_type(rng: random.Random, draft: DraftFile) -> None:
    draft.rows.insert(_choose_row(rng, draft), b"QXA~1~something new")


def _untyped(rng: random.Random, draft: DraftFile) -> None:
    draft.rows.insert(_choose_row(rng, draft), b"a line that begins with no type")


def _blank_line(rng: random.Random, draft: DraftFile) -> None:
    draft.rows[_choose_row(rng, draft)] += b"\r\n"


def _long_line(rng: random.Random, draft: DraftFile) -> None:
    draft.rows.insert(_choose_row(rng, draft), b"LCA~" + b"x" * 2_000_000)


def _delivery_fault(_: random.Random, draft: DraftFile) -> None:
    """Leave the content alone: ``_deliveries_of`` applies this fault."""


FAULTS: dict[str, Callable[[random.Random, DraftFile], None]] = {
    "name of no profile": _no_name,
    "name of another trust": _other_trusts_name,
    "name in other case": _lower_case,
    "header of another file": _renamed,
    "header of another trust": _other_trust,
    "header missing": _set(header=False),
    "version not known": _set(version="99"),
    "trailer missing": _set(trailer=False),
    "wrong count": _set(miscounted=1),
    "last newline missing": _set(last_newline=False),
    "too few columns": _fewer_columns,
    "too many columns": _more_columns,
    "empty": _empty,
    "truncated": _truncated,
    "bytes flipped": _flipped,
    "NUL": _insert(b"\x00"),
    "stray CR": _insert(b"\r"),
    "stray LF": _insert(b"\n"),
    "stray CRLF": _insert(b"\r\n"),
    "stray delimiter": _insert(b"~"),
    "backslash and quotes": _add_free_text(b"\\\"'"),
    "high bytes": _add_free_text(b"\xe9\xff"),
    "over-long field": _insert(b"x" * 800),
    "over-long ID": _over_long_id,
    "unknown type": _unknown_type,
    "line without type": _untyped,
    "blank line": _blank_line,
    "line too long": _long_line,
    "delivered twice": _delivery_fault,
    "other content": _delivery_fault,
    "out of order": _delivery_fault,
}

QUARANTINED = {
    "name of no profile": "F001",
    "name of another trust": "F004",
    "header of another file": "F003",
    "header of another trust": "F004",
    "header missing": "F002",
    "version not known": "F009",
    "trailer missing": "F025",
    "wrong count": "F005",
    "empty": "F013",
    "line too long": "F012",
}
"""Faults that quarantine the whole file, each with its code when it is the only fault."""

HARMLESS = {
    "name in other case", "last newline missing", "backslash and quotes", "high bytes", "blank line",
}  # fmt: skip
"""Harmless irregularities: a file with no other fault has no dead letter."""

RECORD_FAULTS = {"over-long ID", "over-long field", "NUL"}
"""Faults in a single record, which is dead-lettered if the file is applied."""
