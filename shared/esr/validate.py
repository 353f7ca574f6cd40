"""Validates a whole file without side effects, for ``esrbridge files validate``."""

from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from shared.esr.faults import Fault
from shared.esr.profile import Profile
from shared.esr.reader import Record, read_records
from shared.esr.structure import Structure, check_structure

_PROGRESS_INTERVAL_RECORDS = 10_000


@dataclass(frozen=True, slots=True)
class Validation:
    """The result of validating a file.

    ``status`` is "valid" (every record may be loaded, possibly with warnings), "faults" (some records may not) or
    "refused" (the whole file is rejected). ``fault_counts`` counts by code everything passed to ``on_fault``.
    ``faulty_records`` counts invalid records. ``ignored`` counts the other skipped records: their type is unknown,
    skipped by the profile or unused.
    """

    status: Literal["valid", "faults", "refused"]
    structure: Structure
    records_by_type: Mapping[str, int]
    faulty_records: int
    ignored: int
    fault_counts: Mapping[str, int]


def validate_file(
    path: Path,
    profile: Profile,
    *,
    on_fault: Callable[[Fault], None] | None = None,
    vpd: str | None = None,
    progress: Callable[[int, int], None] | None = None,
    on_record: Callable[[Record], None] | None = None,
) -> Validation:
    """Check the structure, then every readable record, even if the whole file must be rejected.

    ``on_fault`` is called for every error and warning, structural ones first; without it they are only counted.
    ``progress`` is called periodically with the bytes done and the total, and ``on_record`` with each record.
    Invalid content never raises; OSError propagates.
    """
    total_bytes = 2 * path.stat().st_size

    def report_progress(done: int) -> None:
        if progress is not None:
            progress(done, max(done, total_bytes))

    structure = check_structure(path, profile, vpd=vpd, on_fault=on_fault, on_read=report_progress)
    counts, verdicts = Counter(structure.fault_counts), Counter[str]()
    if structure.name is not None:
        for record in read_records(path, profile, leave_out_broken=True):
            for fault in record.faults:
                counts[fault.code] += 1
                if on_fault is not None:
                    on_fault(fault)
            if on_record is not None:
                on_record(record)
            verdicts[_classify_record(record)] += 1
            if record.position % _PROGRESS_INTERVAL_RECORDS == 0:
                report_progress(structure.size + record.end_offset)
    report_progress(2 * structure.size)
    return Validation(
        status="refused" if structure.faults else "faults" if verdicts["faulty"] else "valid",
        structure=structure,
        records_by_type=structure.records_by_type,
        faulty_records=verdicts["faulty"],
        ignored=verdicts["ignored"],
        fault_counts=dict(counts),
    )


def _classify_record(record: Record) -> str:
    if record.ignored:
        return "ignored"
    if not record.sound:
        return "faulty"
    return "sound" if record.routing else "ignored"
