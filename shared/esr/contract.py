"""Verifies outgoing files with our own reader, as strictly as incoming ones, before they are sent.

In HEE's TIS-ESR, the specification and implementation once disagreed about the length of a VPD, and a trust's data lead
noticed first. Here a trust's VPD is checked against its profile before anything is written, and each file is checked
afterwards.
"""

from datetime import date
from pathlib import Path

from shared.errors import ConfigurationError, FileRefusedError
from shared.esr.faults import Fault, RecordCode
from shared.esr.profile import Profile
from shared.esr.reader import read_records
from shared.esr.structure import check_structure

#: An arbitrary date, used only to check that a file name can be formatted.
_SAMPLE_DATE = date(2026, 3, 2)


def prove_file(profile: Profile, name: str, content: Path | bytes, *, vpd: str) -> None:
    """Verify the format of a file that is about to go to ESR, in bounded memory.

    Raises FileRefusedError with the first file error (``F...``) or record error (``R...``, except warnings). A record
    type that does not belong in this kind of file is an error here. The message contains no value from the file.
    """
    structure = check_structure(content, profile, name=name, vpd=vpd, flow="lms_to_esr", max_faults=1)
    if structure.faults:
        raise _refused_error(structure.faults[0])
    for record in read_records(content, profile, name=name):
        if record.ignored:
            text = f"Record type {record.code} is not allowed in this kind of file"
            raise _refused_error(Fault(RecordCode.R105, record.line, None, text))
        for fault in record.faults:
            if not fault.warning:
                raise _refused_error(fault)


def _refused_error(fault: Fault) -> FileRefusedError:
    return FileRefusedError(fault.code, f"Line {fault.line}: {fault.text}." if fault.line else f"{fault.text}.")


def check_vpd(profile: Profile, vpd: str) -> None:
    """Check that a trust's VPD fits every file name and VPD column of its profile.

    Raises ConfigurationError naming what does not fit.
    """
    for code in sorted(profile.kinds):
        names = profile.for_kind(code).names
        try:
            profile.build_sample_name(vpd, code, _SAMPLE_DATE, names.lowest[code])
        except ValueError as error:
            raise ConfigurationError(
                f"VPD {vpd!r} does not match profile {profile.name}: {code} file names have the format "
                f"{names.form} (pattern {names.pattern.pattern})."
            ) from error
    for name, layout in profile.records.items():
        for column in layout.columns:
            too_long = column.type == "X" and len(vpd) > column.length
            not_exact = column.type in ("F", "L") and len(vpd) != column.length
            if column.name in ("vpd", "vpd_code") and (too_long or not_exact):
                raise ConfigurationError(
                    f"VPD {vpd!r} does not match profile {profile.name}: column {column.name} of {name} has the "
                    f"format {column.form}."
                )
