"""Validates a completion file: its structure before loading, or everything for ``esrbridge files validate``."""

import hashlib
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Final, Literal

from shared.codes import LmsCode
from shared.common.clock import LONDON
from shared.esr.faults import Fault, FaultList
from shared.formats.parsing.dates import MonthFirstDetector
from shared.formats.parsing.known_columns import KnownTable, open_table
from shared.formats.parsing.rows import Row, UnreadableFileError
from shared.lms.files.profile import LmsProfile
from shared.lms.files.reading import read_completions
from shared.lms.files.subjects import SUBJECTS

MAX_LISTED_ERRORS: Final = 1_000
"""The maximum number of errors that ``validate_lms_file`` lists. The rest are only counted."""

_PROGRESS_INTERVAL_ROWS: Final = 10_000


@dataclass(frozen=True, slots=True)
class LmsStructure:
    """The result of a structure check. ``faults`` is empty if the rows may be loaded."""

    data_records: int
    faults: tuple[Fault, ...]
    fault_counts: Mapping[str, int]
    sha256: str = ""
    record_type: str = "completion"
    warnings: tuple[Fault, ...] = ()
    """Warnings about the whole file. They do not block loading."""

    @property
    def records_by_type(self) -> Mapping[str, int]:
        """The data row count by record type, matching the interface of ESR validation results."""
        return {self.record_type: self.data_records}


@dataclass(frozen=True, slots=True)
class LmsValidation:
    """The result of validating a file, in the shape of ``shared.esr.validate.Validation``."""

    status: Literal["valid", "faults", "refused"]
    structure: LmsStructure
    records_by_type: Mapping[str, int]
    faulty_records: int
    ignored: int
    faults: tuple[Fault, ...]
    fault_counts: Mapping[str, int]


def check_lms_file(path: Path, profile: LmsProfile, *, max_faults: int = 100) -> LmsStructure:
    """Check the encoding, header and column counts in one pass, in bounded memory.

    Invalid content never raises; OSError propagates. The checksum is not computed.
    """
    faults, records = FaultList(max_faults), 0
    warnings: tuple[Fault, ...] = ()
    try:
        with path.open("rb") as file:
            table = open_table(file, profile.headings, profile)
            for _ in _check_rows(table, profile, faults):
                records += 1
            is_own_file = profile.subject is SUBJECTS["standings"]  # nobody could act on a warning about these
            remarks = [] if is_own_file else table.list_warnings()
            warnings = tuple(Fault(code, table.line, None, text) for code, text in remarks)
    except UnreadableFileError as error:
        faults.add(Fault(error.file_code, error.line, None, error.sentence))
    return LmsStructure(records, tuple(faults.listed), dict(faults.counts), warnings=warnings)


def _check_rows(table: KnownTable, profile: LmsProfile, faults: FaultList) -> Iterator[Row]:
    """Yield each row, and add its faults. Raises UnreadableFileError."""
    from shared.lms.files.ignored_columns import IgnoredColumnCheck  # noqa: PLC0415 - compiles many patterns

    order = MonthFirstDetector[tuple[int, str]]()
    dates = [] if profile.month_first else _find_date_columns(profile, table)
    ignored_columns = IgnoredColumnCheck(profile, table)
    for row in table.scan():
        yield row
        if len(row.cells) == table.width:
            ignored_columns.add(row)
            for name, index in () if order.day_first else dates:
                order.add(row.cells[index], (row.line, name))
        else:
            faults.add(Fault(LmsCode.L003, row.line, None, LmsCode.L003.meaning))
    ignored_columns.finish()
    if order.location:
        faults.add(Fault(LmsCode.L009, *order.location, LmsCode.L009.meaning))


def _find_date_columns(profile: LmsProfile, table: KnownTable) -> list[tuple[str, int]]:
    dates = [field for field in profile.fields if field.name in profile.subject.times]
    return [(field.name, table.columns[field.header]) for field in dates if field.header in table.columns]


def validate_lms_file(
    path: Path, profile: LmsProfile, *, vpd: str | None = None, progress: Callable[[int], None] | None = None
) -> LmsValidation:
    """Check the structure, then every row. ``vpd`` is the trust that the people must belong to.

    ``progress`` is called periodically with the number of rows checked. Invalid content never raises; OSError
    propagates.
    """
    checked = check_lms_file(path, profile, max_faults=MAX_LISTED_ERRORS)
    with path.open("rb") as file:
        sha256 = hashlib.file_digest(file, "sha256").hexdigest()
    record = profile.subject.record
    structure = LmsStructure(checked.data_records, checked.faults, checked.fault_counts, sha256, record)
    faults, verdicts = FaultList(MAX_LISTED_ERRORS), Counter[str]()
    for warning in checked.warnings:
        faults.add(warning)
    today = datetime.now(LONDON).date()
    try:
        for row in read_completions(path, profile, vpd or "", today=today) if not checked.faults else ():
            for fault in row.faults:
                faults.add(fault)
            faulty = row.faults and not all(fault.warning for fault in row.faults)
            verdicts["ignored" if row.ignored else "faulty" if faulty else "sound"] += 1
            if progress is not None and row.position % _PROGRESS_INTERVAL_ROWS == 0:
                progress(row.position)
    except UnreadableFileError as error:  # the file changed between the two passes
        checked = LmsStructure(0, (Fault(error.file_code, error.line, None, error.sentence),), {error.file_code: 1})
    if progress is not None:
        progress(structure.data_records)
    if checked.faults:
        return _build_result("refused", structure, Counter(), checked.faults, checked.fault_counts)
    status: Literal["valid", "faults"] = "faults" if verdicts["faulty"] else "valid"
    return _build_result(status, structure, verdicts, tuple(faults.listed), dict(faults.counts))


def _build_result(
    status: Literal["valid", "faults", "refused"],
    structure: LmsStructure,
    verdicts: Counter[str],
    faults: tuple[Fault, ...],
    counts: Mapping[str, int],
) -> LmsValidation:
    by_type = structure.records_by_type
    return LmsValidation(status, structure, by_type, verdicts["faulty"], verdicts["ignored"], faults, counts)
