"""Keeps what operators changed in failed lines, while the rest of each line is read with the present profile."""

from collections.abc import Iterable

from msgspec.structs import replace

from services.ingest.source import SourceLine
from shared.esr.profile import Profile
from shared.esr.translation.failed_lines import LineEdit, translate_again
from shared.esr.translation.vocabulary import EDITED
from shared.facts import Fact


class LineEdits:
    """The edits behind a trust's stored records."""

    def __init__(self, profile: Profile) -> None:
        self._profile = profile
        self._by_line: dict[tuple[int, int], tuple[LineEdit, Fact]] = {}

    def add_stored(self, facts: Iterable[Fact]) -> None:
        """Note the edits of these records."""
        for fact in facts:
            if EDITED in fact.data:
                edit = LineEdit.parse(fact.data[EDITED])
                self._by_line[edit.file_no, edit.line] = (edit, fact)

    def apply(self, file_no: int, line: SourceLine) -> SourceLine:
        """Return a line with its edit, if it had one."""
        if (file_no, line.line) not in self._by_line:
            return line
        edit, stored = self._by_line[file_no, line.line]
        if not line.faults:  # its fields are already in the bridge's words, as the stored ones are
            kept = {name: stored.data.get(name, "") for name in edit.columns}
            return replace(line, fields=edit.mark(_drop_empty(line.fields | kept)))
        result = translate_again(self._profile, line.type, _drop_empty(line.fields | edit.columns))
        faults = tuple(fault for fault in result.faults if not fault.warning)
        return replace(line, type=result.routing, fields=edit.mark(result.fields), faults=faults)


def _drop_empty(fields: dict[str, str]) -> dict[str, str]:
    return {name: value for name, value in fields.items() if value}
