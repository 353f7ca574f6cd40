"""Validation error codes for files and records.

File codes reject or hold a whole file. ``R1xx`` codes concern a record's format, ``B2xx`` codes its meaning. The codes
are this project's own: there is no public list of ESR's messages.
"""

from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field

from shared.codes import Code, LmsCode


class FileCode(Code):
    """Errors that concern a whole file."""

    F000 = (
        "F000",
        "Some records were not loaded",
        "Check the file's rejected records. Each has its own code and advice.",
    )
    F001 = (
        "F001",
        "File name does not follow the profile",
        (
            "Ask the sender for the file under its original name, or remove it if it is not an ESR file. A staff list "
            "belongs in from-posts, and a competence report is for `esrbridge go-live readiness`."
        ),
    )
    F002 = (
        "F002",
        "Header missing, repeated or not readable",
        "Ask the sender to create the file again. Do not edit the header by hand.",
    )
    F003 = (
        "F003",
        "File name in the header differs from the file's name",
        "The file was renamed or copied over another file. Get it from the sender again.",
    )
    F004 = (
        "F004",
        "VPD is not the one configured for this connection",
        "Check that the file was put in the right trust's folder and that the trust's VPD is configured.",
    )
    F005 = (
        "F005",
        "Trailer missing, not last, or its count differs from the records",
        (
            "The file is probably incomplete. Get it again, and contact the sender if the problem continues. "
            "If every file has this error, check trailer_count in the profile."
        ),
    )
    F006 = (
        "F006",
        "Sequence gap: an earlier file has not come",
        "Ask the sender for the missing file. This file is on hold and will be loaded after it.",
    )
    F007 = (
        "F007",
        "File already loaded; ignored",
        "No action is needed. The same file was delivered twice.",
    )
    F008 = (
        "F008",
        "Previous-run time does not meet the last file's current-run time",
        "Some changes are missing or repeated. Request a full file and load it before this one.",
    )
    F009 = (
        "F009",
        "Interface version not supported",
        "Ask the sender what changed. Check the record layouts, then add the version to the profile.",
    )
    F010 = (
        "F010",
        "Line with the wrong number of columns, or without a record type",
        (
            "Ask the sender for a corrected file. The usual cause is a delimiter inside a value or an incomplete line. "
            "With a new profile, first check its columns and quoting."
        ),
    )
    F011 = (
        "F011",
        "This kind of file is not sent in this direction",
        "The file is in the wrong folder. Move it to the folder for this kind of file.",
    )
    F012 = (
        "F012",
        "Line too long for any record",
        "The file is damaged or is not a text file. Get it from the sender again.",
    )
    F013 = (
        "F013",
        "File is empty",
        "The transfer was probably interrupted. Get the file again.",
    )
    F014 = (
        "F014",
        "A file with the same name but different content was already loaded",
        "Ask the sender which file is correct. A corrected file must have a new number.",
    )
    F015 = (
        "F015",
        "File is older than the last one loaded",
        "Newer data has already been loaded. Request a full file, because changes in this one may be missing.",
    )
    F016 = (
        "F016",
        "No full file has been loaded yet for this trust",
        "Request a full file. The changes are on hold and will be loaded after it.",
    )
    F017 = (
        "F017",
        "More full files have arrived than agreed",
        "Release the newest file if you need it, and discard the others.",
    )
    F018 = (
        "F018",
        "Number of people missing from the full file is over the limit",
        (
            "Ask the sender whether these people have really left. Then release the file, or discard it and request "
            "another."
        ),
    )
    F019 = (
        "F019",
        "File was lost from the archive before it was applied and confirmed",
        (
            "Put the same file in the trust's folder again, or ask the sender for it. Processing will continue "
            "automatically."
        ),
    )
    F020 = (
        "F020",
        "File is too large",
        "Check that the right file was sent. If it was, ask the sender to split it.",
    )
    F021 = (
        "F021",
        "Checking the file failed unexpectedly",
        (
            "Report the problem and include the ingest log. Recheck the file when a fix has been released, or discard "
            "it and ask for another."
        ),
    )
    F022 = (
        "F022",
        "The trust has not said how to read its staff list",
        "Set `posts.source` in bridge.yaml, and choose the columns with `esrbridge people staff-list columns`.",
    )
    F023 = (
        "F023",
        "The staff list or GO file seems to be cut off or filtered",
        "Export it again without filters. If it is right, release it: staff who are not in it lose their posts.",
    )
    F024 = (
        "F024",
        "The profile now reads ESR's archived files differently, and this file would correct the stored records",
        "Check what it changes. If the profile is right now, release it. Otherwise correct the profile.",
    )
    F025 = (
        "F025",
        "The file is cut off",
        (
            "Fetch it again, or ask its sender for it, and put it into the same folder. If ESR's files never have a "
            "trailer, remove that from the profile."
        ),
    )
    F026 = (
        "F026",
        "A list or report with a later date in its name has already come",
        "No action is needed. If the date in this file's name is wrong, rename it and send it again.",
    )


class RecordCode(Code):
    """Errors in one record: its format (``R1xx``) or its meaning (``B2xx``)."""

    R101 = (
        "R101",
        "A mandatory field is empty",
        "Fill in the value in the source system, or edit the record and replay it.",
    )
    R102 = (
        "R102",
        "A field is too long",
        "If the value is correct, increase the length in the profile. Otherwise correct it. Then replay the record.",
    )
    R103 = (
        "R103",
        "A field is not a valid date",
        "Correct the date, then replay the record. Type it like 31/03/2026.",
    )
    R104 = (
        "R104",
        "A value is not in its closed list",
        "Correct the value, or add it to the list in the profile if it is right.",
    )
    R105 = (
        "R105",
        "Record type not known in this kind of file (warning)",
        (
            "Add the record type to the profile, and the archived files are read again. If you do not need it, list it "
            "under `kinds_records.ignore_silently`."
        ),
    )
    R106 = (
        "R106",
        "A field holds a character that is not allowed",
        "Remove or replace the character (shown as \ufffd) and replay the record.",
    )
    R107 = (
        "R107",
        "A number or fixed-width field does not have its declared form",
        "Correct the value and replay the record, or widen the type in the profile.",
    )
    R108 = (
        "R108",
        "A field is not declared for this record type",
        "Check the spelling of the field. If the record should not have it, remove it and replay the record.",
    )
    R109 = (
        "R109",
        "A value is not in its list; kept as it is (warning)",
        "No data is lost, but training of an unknown type or status does not count. Describe the value in the profile.",
    )
    R110 = (
        "R110",
        "Record type has no layout in this profile",
        "Check that the trust still uses the profile that the record was read with.",
    )
    R111 = (
        "R111",
        "A record has the wrong number of columns",
        (
            "Ask the sender to send the record again. Values may be in the wrong columns, so check each one before you "
            "edit it."
        ),
    )
    R112 = (
        "R112",
        "An e-mail address is not valid and was left out (warning)",
        (
            "Correct the e-mail address in the source system. Until then, the account uses a placeholder that cannot "
            "receive e-mail."
        ),
    )
    R113 = (
        "R113",
        "A date of birth is not plausible but was loaded unchanged (warning)",
        "Correct the date of birth in the source system.",
    )
    R114 = (
        "R114",
        "The first name is empty, so the person was loaded without one (warning)",
        "If the person has only one name, no action is needed. Otherwise add the first name in the source system.",
    )
    R115 = (
        "R115",
        "A row of a staff list contradicts itself or another row",
        "Correct the list and send it again. Until then, the assignment stays as it was.",
    )
    R116 = (
        "R116",
        "An invalid value was left out, and the rest of its record was loaded (warning)",
        "Correct the value in the source system. If many records have this warning, check the profile's column.",
    )
    B201 = (
        "B201",
        "Person is not known to the receiver",
        (
            "Ask your ESR administrator to look for the person's record. Once ESR has it, resend the completion. If "
            "the record has gone for good, abandon the completion."
        ),
    )
    B202 = (
        "B202",
        "Last name does not match the name held for this person",
        "Check the person's last name in ESR, and save their record again. The completion then follows by itself.",
    )
    B203 = (
        "B203",
        "No assignment or application in scope on the date",
        ("If the date is wrong, correct it in the LMS. Otherwise have your ESR administrator make the change by hand."),
    )
    B204 = (
        "B204",
        "Competence ID not known in this VPD",
        (
            "If ESR has the competence under another ID, change the mapping to that. The completion then follows by "
            "itself. Otherwise have your ESR administrator make the competence available, and resend the completion."
        ),
    )
    B205 = (
        "B205",
        "Competence name does not match the ID, or the competence has ended",
        (
            "If ESR has a current version of the competence, change the mapping to that. The completion then follows "
            "by itself. If it has none, abandon the completion, or have your ESR administrator reopen the competence "
            "and then resend it."
        ),
    )
    B206 = (
        "B206",
        "Date achieved is in the future",
        (
            "If the date is wrong, correct it in the LMS. The completion then follows by itself. If it is right and "
            "has passed, resend the completion."
        ),
    )
    B207 = (
        "B207",
        "Expiry is before the date achieved",
        "Correct the dates in the LMS. The completion then follows by itself.",
    )
    B208 = (
        "B208",
        "Already held with the same dates; no change made (warning)",
        "No action is needed.",
    )
    B209 = (
        "B209",
        "A newer achievement is held; not overwritten (warning)",
        "No action is needed, unless the newer achievement is wrong.",
    )
    B210 = (
        "B210",
        "Proficiency level is not in the competence's scale",
        (
            "The bridge sends no level. Have your ESR administrator let the competence be loaded without one, and "
            "resend the completion. If they cannot, have them enter it by hand, and abandon the completion."
        ),
    )
    B211 = (
        "B211",
        "Person has left",
        ("If they have not left, correct that in ESR. Otherwise have your ESR administrator make the change by hand."),
    )
    B212 = (
        "B212",
        "National competence not permitted for this organisation",
        (
            "Have your ESR administrator record the trust's declaration of alignment, and resend the completion. If "
            "the trust is not aligned, abandon the completion."
        ),
    )
    B213 = (
        "B213",
        "No completion with this reference has been loaded",
        "Check whether the completion was ever confirmed. If it was not, there is nothing to withdraw.",
    )
    X200 = (
        "X200",
        "ESR gave a reason that the profile does not know",
        (
            "Read ESR's text with `esrbridge completions refused --reveal`, correct the cause and send again. Add the "
            "text to `messages` in the profile."
        ),
    )

    @property
    def warning(self) -> bool:
        """Whether this is only a warning."""
        return self in _WARNINGS


_WARNINGS = frozenset(
    {
        RecordCode.R105, RecordCode.R109, RecordCode.R112, RecordCode.R113, RecordCode.R114, RecordCode.R116,
        RecordCode.B208, RecordCode.B209, LmsCode.L301, LmsCode.L302, LmsCode.L303, LmsCode.L304, LmsCode.L305,
    }
)  # fmt: skip
_WARNING_VALUES = frozenset(code.value for code in _WARNINGS)


def is_warning(code: str) -> bool:
    """Whether a code is only a warning."""
    return code in _WARNING_VALUES


@dataclass(frozen=True, slots=True)
class Fault:
    """One validation error and its location.

    ``line`` is 1-based, or 0 if no line applies. ``column`` is the column's name in the profile. ``text`` never
    contains a value from the file except record types, counts, file names and VPDs.
    """

    code: str
    line: int
    column: str | None
    text: str

    @property
    def warning(self) -> bool:
        """Whether this is only a warning."""
        return is_warning(self.code)


@dataclass(slots=True)
class FaultList:
    """Lists the first ``limit`` errors and counts all of them, so that a bad file cannot exhaust memory.

    ``on_fault`` is called for every error.
    """

    limit: int
    on_fault: Callable[[Fault], None] | None = None
    listed: list[Fault] = field(default_factory=list)
    counts: Counter[str] = field(default_factory=Counter)

    def add(self, fault: Fault) -> None:
        """Count the error, and list it if the limit allows."""
        self.counts[fault.code] += 1
        if self.on_fault is not None:
            self.on_fault(fault)
        if len(self.listed) < self.limit:
            self.listed.append(fault)
