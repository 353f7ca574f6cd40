"""Counts the lines whose record type the profile does not expect.

A line that a stray break cut off can begin with a short name such as LEE, which looks like a record type. Such a line
follows an incomplete one, whereas real records follow a complete record or one of their own type. A code is shown only
if several of its lines do so, or if a profile already has it.
"""

from collections import Counter
from collections.abc import Collection, Iterator
from typing import Final

from shared.esr.differences.model import Difference, ProfileChange
from shared.esr.framing import Form
from shared.esr.profile import Profile
from shared.esr.specification.layout import Kind

MIN_EVIDENCE_LINES: Final = 3
_MAX_SHAPES: Final = 1000
"""Bounds the memory for a file of noise."""


class UnknownTypes:
    """Collects the lines of unknown types, and those without a type."""

    def __init__(self, profile: Profile, kind: Kind, public_codes: Collection[str]) -> None:
        self._profile = profile
        self._kind = kind
        self._public_codes = {*public_codes, *profile.records}
        self._lines: Counter[tuple[str, int]] = Counter()
        self._evidence: Counter[str] = Counter()
        self._untyped = 0
        self._joined_lines = 0
        self._has_header = False
        self._follows_complete_line = False
        self._previous: tuple[str, int] | None = None

    def add(self, form: Form, code: bytes, body: bytes) -> None:
        """Take the next row of the file, of any form."""
        shape = None
        if form is Form.OTHER:
            shape = code.decode("ascii"), body.count(self._profile.syntax.separator.encode("ascii")) + 1
            self._add_unknown(shape)
        elif form in (Form.UNTYPED, Form.TOO_LONG):
            self._untyped += 1
        self._joined_lines += body.count(b"\n")  # lines without a type that were joined to this row
        self._has_header |= form is Form.HEADER
        self._previous, self._follows_complete_line = shape, form in (Form.RECORD, Form.HEADER)

    def _add_unknown(self, shape: tuple[str, int]) -> None:
        code, width = shape
        if code in self._profile.ignored_types:
            return
        if shape not in self._lines and len(self._lines) >= _MAX_SHAPES:
            self._untyped += 1
            return
        self._lines[shape] += 1
        if width > 1 and (self._follows_complete_line or shape == self._previous):
            self._evidence[code] += 1

    def list_differences(self) -> Iterator[Difference]:
        """Yield a difference for each type that may be shown, and one for all other lines."""
        hidden = self._untyped
        for code in sorted({code for code, _ in self._lines}):
            widths = {width: count for (other, width), count in self._lines.items() if other == code}
            if self._may_show(code):
                yield self._describe(code, widths)
            else:
                hidden += sum(widths.values())
        if hidden:
            advice = "They may be parts of broken records, or a rare record type. Their text is withheld."
            yield Difference("unidentified_lines", hidden, "a known record type", "other text", advice=advice)

    def _may_show(self, code: str) -> bool:
        # In a table that starts with surnames, the short ones come in runs too, but most lines then have no type.
        needed = max(MIN_EVIDENCE_LINES, self._untyped + self._joined_lines + 1)
        return code in self._public_codes or (self._has_header and self._evidence[code] >= needed)

    def _describe(self, code: str, widths: dict[int, int]) -> Difference:
        count, low, high = sum(widths.values()), min(widths), max(widths)
        has_layout = code in self._profile.records
        change = ProfileChange(("kinds_records", self._kind.code if has_layout else "ignore_silently", "add"), code)
        return Difference(
            "unknown_record_type",
            count,
            f"a record type of {self._kind.code} files",
            f"another type, with {low if low == high else f'{low} to {high}'} columns",
            record_type=code,
            total=count,
            changes=(change,),
        )
