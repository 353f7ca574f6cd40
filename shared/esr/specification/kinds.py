"""Parses the file kinds in a profile's YAML. Raises ConfigurationError if they are invalid."""

from collections.abc import Mapping
from typing import cast, get_args

from shared.errors import ConfigurationError
from shared.esr.specification.layout import Flow, Kind, Mode, RecordLayout
from shared.esr.specification.parts import RECORD_TYPE
from shared.esr.specification.yaml_source import Section

#: Header fields. Request files use the short form; all others use the long form.
_LONG_HEADER = {"file_name", "created", "vpd", "previous_run", "current_run", "interface_version"}
_SHORT_HEADER = {"file_name", "as_at"}
_TRAILER = ["record_type", "record_count"]
#: The counter for request files, which always have sequence number 1.
_REQUEST_COUNTER = "fixed_1"
_KIND_SETTINGS = ("flow", "mode", "counter", "confirmed_by", "confirms", "header", "trailer", "seed")


def read_kinds(
    section: Section, holds: Section, routing: Section, records: Mapping[str, RecordLayout]
) -> tuple[dict[str, Kind], frozenset[str]]:
    """Return the file kinds by code, and the record types that are skipped silently."""
    kinds = {code: _read_kind(section.section(code), code, holds, routing, records) for code in section}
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
    types = kinds_records.texts(code, ())
    for name in types:
        if name not in records:
            raise ConfigurationError(f"{kinds_records.place}, {code}: unknown record {name}.")
        if records[name].code != name or name not in routing:
            raise ConfigurationError(
                f"{kinds_records.place}, {code}: {name} has no entry in routing. Set it to none if it is not used."
            )
    header, trailer = entry.text("header"), entry.text("trailer")
    _check_control_lines(entry.place, header, trailer, records)
    mode = cast("Mode", entry.one_of("mode", get_args(Mode)))
    return Kind(
        code=code,
        flow=cast("Flow", entry.one_of("flow", get_args(Flow))),
        mode=mode,
        counter=entry.one_of("counter", (_REQUEST_COUNTER,)) if mode == "request" else entry.text("counter"),
        header=header,
        trailer=None if trailer == "none" else trailer,
        records=frozenset(types),
        confirmed_by=entry.text("confirmed_by") if "confirmed_by" in entry else None,
        confirms=entry.texts("confirms", ()),
        seed=entry.text("seed") if "seed" in entry else None,
    )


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
            or _header_width(records, kind) == _header_width(records, full)
        ):
            raise ConfigurationError(
                f"{location}: seed is only allowed on a request, and must name a full file kind whose header has a "
                "different number of columns."
            )


def _header_width(records: Mapping[str, RecordLayout], kind: Kind) -> int:
    return len(records[kind.header].columns)


def _check_control_lines(location: str, header: str, trailer: str, records: Mapping[str, RecordLayout]) -> None:
    if header not in records or (trailer != "none" and trailer not in records):
        raise ConfigurationError(f"{location}: header {header} or trailer {trailer} is not a record in this profile.")
    names = {column.name for column in records[header].columns if column.kept}
    if names not in (_LONG_HEADER, _SHORT_HEADER):
        raise ConfigurationError(
            f"{location}: header {header} must contain {', '.join(sorted(_LONG_HEADER))}, or only file_name and as_at."
        )
    if trailer != "none" and [column.name for column in records[trailer].columns] != _TRAILER:
        raise ConfigurationError(f"{location}: trailer {trailer} must contain record_type and record_count.")
