"""Record source for ESR files, parsed according to the trust's profile."""

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from services.ingest.domain import is_correction
from services.ingest.source import FileCheckResult, FileOffset, PersonMention, SourceLine
from shared.accounting import Fate
from shared.common.counts import format_count
from shared.errors import FileRefusedError
from shared.esr.faults import Fault, FileCode, RecordCode
from shared.esr.profile import Profile
from shared.esr.reader import Position, Record, has_summary_header, read_records
from shared.esr.specification.layout import NO_DATE, Kind
from shared.esr.structure import check_structure
from shared.esr.translation.vocabulary import PERSON
from shared.messaging.topology import RECORDS

MAX_UNKNOWN_TYPES = 20
"""Each becomes a task."""

_PERSON_DELETION = "person.delete"


class EsrFileSource:
    """Reads inbound ESR files."""

    exchange = RECORDS

    def __init__(self, profile: Profile) -> None:
        self._profile = profile

    def canonical_name(self, name: str) -> str:
        """Return the file name normalised according to the profile."""
        try:
            return self._profile.parse_file_name(name).name
        except FileRefusedError:
            return name

    def identify(self, name: str) -> FileCheckResult:
        """Parse the file kind and number from the name, returning an empty result if it is invalid."""
        try:
            parsed = self._profile.parse_file_name(name)
        except FileRefusedError:
            return FileCheckResult("", "", "", 0, 0, 0)
        kind = self._profile.kinds[parsed.kind]
        return FileCheckResult(kind.stream, kind.code, kind.mode, parsed.number, parsed.seq, 0)

    def check(self, path: Path, name: str, vpd: str) -> FileCheckResult:
        """Check the structure of the whole file."""
        result = check_structure(path, self._profile, name=name, vpd=vpd, flow="esr_to_lms")
        if result.name is None or result.kind is None or self._is_stray(name, result.faults, vpd):
            return FileCheckResult("", "", "", 0, 0, 0, result.faults)
        header = None if result.name.date == NO_DATE else result.header
        return FileCheckResult(
            stream=result.kind.stream,
            kind=result.kind.code,
            mode=result.kind.mode,
            number=result.name.number,
            seq=result.name.seq,
            records=result.data_records + has_summary_header(self._profile, result.kind),
            faults=result.faults,
            previous_run=header.previous_run if header else None,
            current_run=header.current_run if header else None,
            warnings=self._list_unknown_types(result.kind, result.records_by_type),
        )

    def _is_stray(self, name: str, faults: Sequence[Fault], vpd: str) -> bool:
        """Whether a file is another trust's, or goes the other way. Its number then says nothing about this feed."""
        codes = {fault.code for fault in faults}
        if named_vpd := self._profile.parse_file_name(name).vpd:
            return named_vpd != vpd or FileCode.F011 in codes
        return bool(codes & {FileCode.F004, FileCode.F011})

    def _list_unknown_types(self, kind: Kind, counts: Mapping[str, int]) -> tuple[Fault, ...]:
        known = {self._profile.records[layout].code for layout in kind.records} | self._profile.ignored_types
        return tuple(
            Fault(
                RecordCode.R105, 0, code, f"{format_count(counts[code], 'line')} of an unknown record type, not loaded"
            )
            for code in sorted(counts.keys() - known)[:MAX_UNKNOWN_TYPES]
        )

    def read_people(self, path: Path, name: str) -> Iterator[PersonMention]:
        """Yield the person mentioned by each person record. Files without person records yield nothing."""
        layouts = {rule.layout for rule in self._profile.dialect.list_incoming(PERSON, _PERSON_DELETION)}
        for record in read_records(path, self._profile, name=name, layouts=layouts):
            person_id = record.fields.get("person_id", "")
            if person_id.strip() and record.routing in (PERSON, _PERSON_DELETION):
                fields = record.fields
                is_leaving = fields.get("actual_termination_date", "") > fields.get("hire_date", "")
                is_employed = fields.get("system_person_type") in ("EMP", "EMP_APL") and not is_leaving
                number = fields.get("employee_number", "")
                yield PersonMention(person_id, record.routing == _PERSON_DELETION, number, is_employed)

    def read_records(self, path: Path, name: str, start: FileOffset) -> Iterator[SourceLine]:
        """Yield the data records, without treating warnings as errors."""
        if is_correction(name):
            from services.ingest.esr.corrections import read_correction  # noqa: PLC0415 - seldom needed

            yield from read_correction(path, start)
            return
        after = Position(start.offset, start.line, start.position)
        yield from map(_convert_record, read_records(path, self._profile, start=after, name=name))

    def read_fitting_records(self, path: Path, name: str) -> Iterator[SourceLine]:
        """Yield the data records of a file from before a release of ESR, except those whose layout has changed."""
        return map(_convert_record, read_records(path, self._profile, name=name, leave_out_broken=True))


def _convert_record(record: Record) -> SourceLine:
    return SourceLine(
        line=record.line,
        type=record.routing,
        fields=record.fields,
        after=FileOffset(record.end_offset, record.end_line, record.position),
        faults=record.faults and tuple(fault for fault in record.faults if not fault.warning),
        ignored=_ignored_outcome(record),
        warned=bool(record.faults) and any(fault.warning for fault in record.faults),
    )


def _ignored_outcome(record: Record) -> Fate | None:
    """Return the outcome of a record that is skipped, or None if it is sent."""
    if record.ignored:
        return Fate.IGNORED_UNKNOWN_TYPE if record.faults else Fate.IGNORED_LIST_OF_VALUES
    return None if record.routing else Fate.IGNORED_NOT_USED
