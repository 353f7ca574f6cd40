"""Parses the file kinds in a profile's YAML. Raises ConfigurationError if they are invalid."""

from collections.abc import Mapping
from dataclasses import replace
from typing import cast, get_args

from shared.errors import ConfigurationError
from shared.esr.specification.layout import FEED_STREAM, RECORD_CLASSES, ROLES, Flow, Kind, Mode, RecordLayout, Role
from shared.esr.specification.parts import RECORD_TYPE
from shared.esr.specification.yaml_source import Section

#: The counter for request files, which always have sequence number 1.
_REQUEST_COUNTER = "fixed_1"
_KIND_SETTINGS = (
    "role", "name", "header", "trailer", "records", "counter", "physical", "trailer_count", "detail",
    "flow", "mode", "confirmed_by", "confirms", "seed", "complete_for",
)  # fmt: skip
_CONFIRMED_ROLES: Mapping[Role | None, tuple[Role, ...]] = {
    "answers": ("completions",),
    "receipts": ("full", "changes"),
}
_NONE = "none"


def read_kinds(
    section: Section, holds: Section, routing: Section, records: Mapping[str, RecordLayout]
) -> tuple[dict[str, Kind], frozenset[str]]:
    """Return the file kinds by code, and the record types that are skipped silently."""
    kinds = {code: _read_kind(section.section(code), code, holds, routing, records) for code in section}
    _relate_by_role(kinds, {code for code in section if "role" in section.section(code)})
    for kind in kinds.values():
        _check_relations(f"{section.place}, {kind.code}", kind, kinds, records)
    for code in holds:
        if code not in kinds and code != "ignore_silently":
            raise ConfigurationError(f"{holds.place}: {code} is not a file kind in this profile.")
    ignored = frozenset(holds.texts("ignore_silently", ()))
    for code in ignored:
        if not RECORD_TYPE.fullmatch(code):
            raise ConfigurationError(f"{holds.place}: {code!r} is not a valid record type.")
    for code in ignored & records.keys():
        raise ConfigurationError(f"{holds.place}: {code} has a layout, so it cannot be ignored silently.")
    return kinds, ignored


def _read_kind(
    entry: Section, code: str, kinds_records: Section, routing: Section, records: Mapping[str, RecordLayout]
) -> Kind:
    entry.only(_KIND_SETTINGS)
    if not RECORD_TYPE.fullmatch(code.replace("_", "")):
        raise ConfigurationError(f"{entry.place}: name a kind of file with capital letters, digits and underscores.")
    types = entry.words("records") if "records" in entry else kinds_records.texts(code, ())
    location = entry.place if "records" in entry else f"{kinds_records.place}, {code}"
    for name in types:
        if name not in records:
            raise ConfigurationError(f"{location}: unknown record {name}.")
        if name not in routing:
            raise ConfigurationError(
                f"{location}: {name} has no entry in routing or meaning. Set it to none if it is not used."
            )
    header, trailer = entry.text("header"), entry.text("trailer")
    _check_lines(entry.place, header, trailer, types, records)
    if "role" in entry or "flow" not in entry:
        flow, mode = ROLES[cast("Role", entry.one_of("role", ROLES))]
    else:
        flow = cast("Flow", entry.one_of("flow", get_args(Flow)))
        mode = cast("Mode", entry.one_of("mode", get_args(Mode)))
    return Kind(
        code=code,
        flow=flow,
        mode=mode,
        counter=_read_counter(entry, code, flow, mode),
        header="" if header == _NONE else header,
        trailer=None if trailer == _NONE else trailer,
        records=frozenset(types),
        confirmed_by=entry.text("confirmed_by") if "confirmed_by" in entry else None,
        confirms=entry.texts("confirms", ()),
        seed=entry.text("seed") if "seed" in entry else None,
        complete_for=_read_completeness(entry, is_full=(flow, mode) == ROLES["full"]),
    )


def _read_completeness(entry: Section, *, is_full: bool) -> frozenset[str]:
    if "complete_for" not in entry:
        # An extract may leave out training that has expired or been renewed, and keeping that makes nobody valid.
        return frozenset(RECORD_CLASSES.keys() - {"earlier_achievements"} if is_full else ())
    if not is_full:
        raise ConfigurationError(f"{entry.place}: only a full file can have complete_for.")
    classes = frozenset(entry.texts("complete_for", ()))
    for name in sorted(classes - RECORD_CLASSES.keys()):
        raise ConfigurationError(f"{entry.place}, complete_for: {name} is none of {', '.join(RECORD_CLASSES)}.")
    return classes


def _read_counter(entry: Section, code: str, flow: Flow, mode: Mode) -> str:
    if mode == "request":
        return entry.one_of("counter", (_REQUEST_COUNTER,), _REQUEST_COUNTER)
    is_feed = flow == "esr_to_lms" and mode != "confirm"
    return entry.text("counter", FEED_STREAM if is_feed else code.lower())


def _relate_by_role(kinds: dict[str, Kind], with_role: set[str]) -> None:
    """Fill in which kind confirms which, where one of the two states a role instead."""
    for code, confirming in list(kinds.items()):
        for other in list(kinds.values()):
            is_confirmed = other.role in _CONFIRMED_ROLES.get(confirming.role, ())
            if is_confirmed and with_role & {code, other.code} and other.confirmed_by in (None, code):
                kinds[other.code] = replace(other, confirmed_by=code)
                kinds[code] = replace(kinds[code], confirms=tuple(dict.fromkeys((*kinds[code].confirms, other.code))))


def _check_relations(location: str, kind: Kind, kinds: Mapping[str, Kind], records: Mapping[str, RecordLayout]) -> None:
    for other in (*kind.confirms, *filter(None, [kind.confirmed_by, kind.seed])):
        if other not in kinds:
            raise ConfigurationError(f"{location}: {other} is not a file kind in this profile.")
    if any(kinds[other].confirmed_by != kind.code for other in kind.confirms) or (
        kind.confirmed_by is not None and kind.code not in kinds[kind.confirmed_by].confirms
    ):
        raise ConfigurationError(f"{location}: confirms and confirmed_by do not match.")
    if kind.seed is not None:
        full = kinds[kind.seed]
        if (
            kind.mode != "request"
            or full.mode != "full"
            or not (kind.header and full.header)
            or _header_width(records, kind) == _header_width(records, full)
        ):
            raise ConfigurationError(
                f"{location}: seed is only allowed on a request, and must name a full file kind whose header has a "
                "different number of columns."
            )


def _header_width(records: Mapping[str, RecordLayout], kind: Kind) -> int:
    return len(records[kind.header].columns)


def _check_lines(
    location: str, header: str, trailer: str, types: tuple[str, ...], records: Mapping[str, RecordLayout]
) -> None:
    """Check that the lines of one kind of file can be told apart."""
    envelope = [name for name in (header, trailer) if name != _NONE]
    if any(name not in records for name in envelope):
        raise ConfigurationError(f"{location}: header {header} or trailer {trailer} is not a record in this profile.")
    codes = [records[name].code for name in (*envelope, *set(types))]
    for code in codes:
        if codes.count(code) > 1:
            raise ConfigurationError(f"{location}: two of its layouts have the record type {code}.")
    for name in (*types, trailer):
        if name in records and not records[name].is_typed and types != (name,):
            raise ConfigurationError(
                f"{location}: the first column of {name} must be record_type. Only a header and a file's only kind of "
                "record can do without."
            )
