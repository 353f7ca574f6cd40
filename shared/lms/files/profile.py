"""Completion file profiles: the details of one LMS's export, loaded from YAML.

An LMS that exports other columns needs only another YAML file, never different code. ``docs/reference/lms-files.md``
describes the format.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from functools import cache
from importlib import resources
from pathlib import Path
from typing import Final, Literal, cast, get_args
from zoneinfo import ZoneInfo

from shared.errors import ConfigurationError
from shared.esr.specification.extension import EXTENDS, require_complete
from shared.esr.specification.yaml_source import Section, parse_yaml
from shared.formats.file_snapshot import read_snapshot_or_file
from shared.formats.parsing.headings import ExtraColumnPolicy, Heading, Headings, fold_heading
from shared.formats.parsing.rows import TextFormat
from shared.formats.parsing.text import WINDOWS, CodePage, NotTextError
from shared.lms.files.extension import extend_lms_profile
from shared.lms.files.patterns import has_month_first, read_formats, read_time_zone
from shared.lms.files.subjects import ABSENT_COLUMNS, HISTORY, PLACEMENT_FIELDS, STATUSES, SUBJECTS, Subject

NATIVE_PROFILE_NAME: Final = "esrbridge-completions"
"""The name of the profile for the bridge's own format."""

NON_STAFF: Final = "esrbridge-non-staff"
"""The name of the profile for a trust's non-staff list."""

STATUS_PROFILE_NAME: Final = "totara-standings"
"""The name of the profile for statuses from the Totara plugin."""

Requirement = Literal["value", "column", "nothing"]
PersonForm = Literal["vpd-person_id", "person_id", "employee_number"]

NUMBER_HEADINGS: Final = ("employee_number", "Employee No")
"""A file may have one of these columns in place of ``user_idnumber``."""

_ENCODINGS: Final = ("utf-8", "iso-8859-1", *get_args(CodePage))
"""Unicode is recognised whichever is named. ``utf-8`` leaves other files to the trust's ``csv_encoding``."""

_SETTINGS: Final = (
    "lms_profile",
    "profile_version",
    "file",
    "person",
    "times",
    "columns",
    "ignore_rows_without",
    "subject",
    "statuses",
    EXTENDS,
)


@dataclass(frozen=True, slots=True)
class Field:
    """The source of a field: a column, a constant or, for ``reference``, the other fields.

    ``needed`` is "value" if every row must have a value, "column" if the column must exist but may be blank, and
    "nothing" if the column is optional.
    """

    name: str
    header: str = ""
    fixed: str = ""
    derived: bool = False
    needed: Requirement = "column"
    aliases: tuple[str, ...] = ()

    @property
    def may_be_number(self) -> bool:
        """Whether ``NUMBER_HEADINGS`` may replace its column. A profile with its own headings says what they hold."""
        return self.name == self.header == "user_idnumber" and not self.aliases


@dataclass(frozen=True, slots=True)
class LmsProfile(TextFormat):
    """One completion file format, created by ``load_lms_profile``. Safe to share.

    ``formats`` lists, for each date or time (``subject.times``), the formats to try in order:
    ``iso`` or a ``datetime.strptime`` pattern. ``zone`` applies to times without an offset.
    ``ignore_rows_without`` names fields; a row in which one is blank is not a completion. ``statuses`` maps the file's
    status texts, in lower case, to the bridge's names.
    """

    name: str
    version: str
    further_columns: ExtraColumnPolicy
    person: PersonForm
    zone: ZoneInfo
    formats: Mapping[str, tuple[str, ...]]
    fields: tuple[Field, ...]
    ignore_rows_without: tuple[str, ...] = ()
    subject: Subject = SUBJECTS["completions"]
    statuses: Mapping[str, str] = field(default_factory=dict)
    ignored_columns: frozenset[str] = frozenset()
    """Folded headings of columns that are known not to matter."""
    names_encoding: bool = False

    def with_encoding(self, code_page: str) -> "LmsProfile":
        """Return the profile with this encoding for files that are not Unicode, unless it names its own."""
        return self if self.names_encoding else replace(self, encoding=code_page)

    @property
    def headings(self) -> Headings:
        """The columns expected in this profile's files."""
        columns = [
            Heading(
                column.header,
                column.needed != "nothing",
                NUMBER_HEADINGS if column.may_be_number else column.aliases,
                rejects_similar=column.name not in (*PLACEMENT_FIELDS, ABSENT_COLUMNS),
                is_date=column.name in self.subject.times,
            )
            for column in self.fields
            if column.header
        ]
        return Headings(tuple(columns), self.further_columns, self.ignored_columns)

    @property
    def month_first(self) -> bool:
        """Whether any date format is month-first, in which case day-first fallbacks must not be tried."""
        return any(has_month_first(form) for forms in self.formats.values() for form in forms)

    @property
    def ignores_unnumbered(self) -> bool:
        """Whether the trust has said that people without a number are not for ESR."""
        return "user_idnumber" in self.ignore_rows_without

    @property
    def is_snapshot(self) -> bool:
        """Whether its files are full snapshots, so that anyone missing from one is no longer assigned."""
        return self.subject == SUBJECTS["certifications"] and not any(
            column.name == "status" and column.fixed == HISTORY for column in self.fields
        )


def list_lms_profiles() -> list[str]:
    """Return the names of the built-in profiles."""
    return sorted(_read_built_in_profiles())


def is_lms_profile(name_or_path: str | Path) -> bool:
    """Return whether this is a completion file profile, not an ESR one. Raises ConfigurationError."""
    if not _is_path(name_or_path):
        return name_or_path in _read_built_in_profiles()
    source = _load_source(name_or_path, "Profile")
    return "lms_profile" in source or (EXTENDS in source and source.raw(EXTENDS) in list_lms_profiles())


def load_lms_profile(name_or_path: str | Path) -> LmsProfile:
    """Load a profile by its built-in name (``esrbridge-completions``) or from a YAML file.

    A string with a slash or ending in ``.yaml`` or ``.yml`` is a path. Raises ConfigurationError naming the mistake and
    its location.
    """
    source = _load_source(name_or_path)
    if EXTENDS in source:
        source = extend_lms_profile(source, _read_built_in_profiles())
    return _build_profile(source)


def completions_profile(name_or_path: str) -> LmsProfile:
    """Load a completion or certification profile. Raises ConfigurationError for any other."""
    profile = load_lms_profile(name_or_path)
    if profile.subject not in (SUBJECTS["completions"], SUBJECTS["certifications"]):
        raise ConfigurationError(f"{name_or_path} is not a profile for completion files")
    return profile


@cache
def native_profile() -> LmsProfile:
    """Return the profile for the bridge's own format."""
    return load_lms_profile(NATIVE_PROFILE_NAME)


@cache
def non_staff_profile() -> LmsProfile:
    """Return the profile for a trust's non-staff list."""
    return load_lms_profile(NON_STAFF)


@cache
def status_profile() -> LmsProfile:
    """Return the profile of the files that archive statuses from the Totara plugin."""
    return load_lms_profile(STATUS_PROFILE_NAME)


def _is_path(name_or_path: str | Path) -> bool:
    return isinstance(name_or_path, Path) or "/" in name_or_path or name_or_path.endswith((".yaml", ".yml"))


def _read_built_in_profiles() -> dict[str, str]:
    folder = resources.files("shared.lms.files.profiles")
    files = [entry for entry in folder.iterdir() if entry.name.endswith(".yaml")]
    return {entry.name.removesuffix(".yaml"): entry.read_text(encoding="utf-8") for entry in files}


def _load_source(name_or_path: str | Path, kind: str = "Completion profile") -> Section:
    location = f"{kind} {name_or_path}"
    if not _is_path(name_or_path):
        known = _read_built_in_profiles()
        if name_or_path not in known:
            raise ConfigurationError(
                f"{location} is not built in. Use one of {', '.join(sorted(known))}, or the path of a file."
            )
        return parse_yaml(known[str(name_or_path)], location)
    try:
        text = read_snapshot_or_file(name_or_path)
    except (OSError, NotTextError) as error:
        raise ConfigurationError(f"{location} cannot be read ({type(error).__name__}).") from None
    return parse_yaml(text, location)


def _build_profile(source: Section) -> LmsProfile:
    source.only(_SETTINGS)
    require_complete(source, "lms_profile")
    file, times, columns = source.section("file"), source.section("times"), source.section("columns")
    file.only(("encoding", "delimiter", "quote", "further_columns", "ignored_columns"))
    subject = SUBJECTS[source.one_of("subject", tuple(SUBJECTS), "completions")]
    times.only(("zone", *subject.times))
    columns.only(subject.fields)
    fields = tuple(_read_field(columns.section(name), name) for name in subject.fields if name in columns)
    _check_fields(columns, fields, subject)
    delimiter, quote = _read_delimiter_and_quote(file)
    encoding = file.one_of("encoding", _ENCODINGS, "utf-8")
    return LmsProfile(
        name=source.text("lms_profile"),
        version=source.text("profile_version"),
        encoding=WINDOWS if encoding == "utf-8" else encoding,
        names_encoding=encoding != "utf-8",
        delimiter=delimiter,
        quote=quote,
        further_columns=cast(
            "ExtraColumnPolicy", file.one_of("further_columns", get_args(ExtraColumnPolicy), "refuse")
        ),
        person=cast("PersonForm", source.one_of("person", get_args(PersonForm), "vpd-person_id")),
        zone=read_time_zone(times),
        formats={name: read_formats(times, name) for name in subject.times},
        fields=fields,
        ignore_rows_without=_read_row_filter(source, fields),
        subject=subject,
        statuses=_read_statuses(source, fields, subject),
        ignored_columns=frozenset(map(fold_heading, file.texts("ignored_columns", ()))),
    )


def _read_row_filter(source: Section, fields: tuple[Field, ...]) -> tuple[str, ...]:
    key = "ignore_rows_without"
    names = (source.text(key),) if key in source and isinstance(source.raw(key), str) else source.texts(key, ())
    if not {field.name for field in fields if field.header}.issuperset(names):
        raise ConfigurationError(f"{source.place}: {key} must name a column in this profile.")
    return names


def _read_field(entry: Section, name: str) -> Field:
    entry.only(("header", "aliases", "needed", "fixed", "derived"))
    if sum(key in entry for key in ("header", "fixed", "derived")) != 1:
        raise ConfigurationError(f"{entry.place} must have exactly one of header, fixed and derived.")
    if "header" in entry:
        needed = cast("Requirement", entry.one_of("needed", get_args(Requirement), "column"))
        return Field(name, header=entry.text("header"), needed=needed, aliases=entry.texts("aliases", ()))
    for key in ("needed", "aliases"):
        if key in entry:
            raise ConfigurationError(f"{entry.place}: {key} can only be used with header.")
    if "fixed" in entry:
        return Field(name, fixed=entry.text("fixed"), needed="nothing")
    if name != "reference" or not entry.flag("derived", default=False):
        raise ConfigurationError(f"{entry.place}: only reference can be derived, using 'derived: true'.")
    return Field(name, derived=True, needed="nothing")


def _check_fields(columns: Section, fields: tuple[Field, ...], subject: Subject) -> None:
    for name in subject.mandatory:
        declared = next((field for field in fields if field.name == name), None)
        if declared is None or (declared.header and declared.needed != "value"):
            raise ConfigurationError(
                f"{columns.place}: {name} is required in every row. Declare it with 'needed: value'."
            )
    headers = [header for field in fields if field.header for header in (field.header, *field.aliases)]
    duplicates = [header for header in headers if headers.count(header) > 1]
    if duplicates:
        raise ConfigurationError(f"{columns.place}: {duplicates[0]} is the header of more than one field.")


def _read_statuses(source: Section, fields: tuple[Field, ...], subject: Subject) -> dict[str, str]:
    """Map the file's status texts, in lower case, to the bridge's status names."""
    fixed = next((column.fixed for column in fields if column.name == "status"), "")
    if fixed and fixed not in (*STATUSES, HISTORY):
        raise ConfigurationError(f"{source.place}: a fixed status must be one of {', '.join((*STATUSES, HISTORY))}.")
    if "statuses" not in source:
        return {}
    if subject != SUBJECTS["certifications"]:
        raise ConfigurationError(f"{source.place}: statuses can only be used for certifications.")
    section, status_by_text = source.section("statuses"), dict[str, str]()
    section.only(STATUSES)
    for status in STATUSES:
        for text in section.texts(status, ()):
            if status_by_text.setdefault(text.strip().casefold(), status) != status:
                raise ConfigurationError(f"{section.place}: {text} is listed under more than one status.")
    return status_by_text


def _read_delimiter_and_quote(file: Section) -> tuple[str, str]:
    """Return the delimiter and quote character. The quote is empty if it is set to ``none``."""
    delimiter, quote = file.text("delimiter", ","), file.text("quote", '"')
    quote = "" if quote == "none" else quote
    for character in (delimiter, quote):
        if character and (
            len(character) != 1 or not character.isascii() or character in "\r\n\0" or character.isalnum()
        ):
            raise ConfigurationError(
                f"{file.place}: delimiter and quote must each be a single ASCII symbol. You can also set quote to none."
            )
    if delimiter == quote:
        raise ConfigurationError(f"{file.place}: delimiter and quote must be different.")
    return delimiter, quote
