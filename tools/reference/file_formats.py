"""Generates ``docs/reference/file-formats.md`` from the built-in profiles, so that it cannot drift from the code."""

import re
from collections.abc import Iterable, Mapping, Sequence
from datetime import date
from string import Template
from textwrap import fill
from typing import Final

from shared.esr.differences.record_types import MIN_EVIDENCE_LINES
from shared.esr.framing import MAX_PARTS
from shared.esr.lines import MAX_LINE_BYTES
from shared.esr.profile import Profile, load_profile
from shared.esr.specification.layout import Column, Kind, RecordLayout
from tools.reference.markdown import read_template
from tools.reference.own_records import describe_own_records

PROFILES: Final = ("esr-cstf", "esr-go-gdw")

_EXAMPLE_DATE: Final = date(2026, 3, 3)
_NUMBERED: Final = re.compile(r"(.*?)([0-9]+)")
_FLOWS: Final = {"esr_to_lms": "ESR → LMS", "lms_to_esr": "LMS → ESR"}
_USES: Final = {
    "M": "mandatory",
    "C": "conditional, on rules that the profile does not express; treated as optional",
    "O": "optional",
    "I": "may have a value, but the parser drops it: it is not checked, stored, forwarded or logged",
    "U": "not in use; dropped like I",
}
_TYPES: Final = {
    "X(n)": "text of at most n characters",
    "F(n)": "text of exactly n characters",
    "N(n,m)": "number of at most n digits, m of them after the decimal point; may start with a minus sign",
    "L(n)": "number of exactly n digits, padded with zeros",
    "D": "date",
    "T": "timestamp",
    "DT": "date or timestamp",
}


def as_document() -> str:
    """Return the document."""
    introduction = Template(read_template("file_formats.md"))
    lines = [
        introduction.substitute(parts=MAX_PARTS, kilobytes=MAX_LINE_BYTES // 1024, evidence=MIN_EVIDENCE_LINES),
        "",
    ]
    lines += describe_own_records()
    lines += ["## How to read the tables", "", *_table(("Type", "Content"), _coded(_TYPES))]
    lines += _table(("Use", "Meaning"), _coded(_USES))
    for name in PROFILES:
        lines += _profile(load_profile(name))
    return "\n".join(lines).rstrip() + "\n"


def _prose(text: str) -> list[str]:
    return [fill(text, 120, break_long_words=False, break_on_hyphens=False), ""]


def _coded(meanings: Mapping[str, str]) -> list[tuple[str, str]]:
    return [(f"`{code}`", meaning) for code, meaning in meanings.items()]


def _profile(profile: Profile) -> list[str]:
    origins = "; ".join(f"{what} from {origin}" for what, origin in profile.borrowed_from.items())
    lines = [f"## Profile `{profile.name}`", "", *_prose(_describe_status(profile))]
    lines += _prose(f"Borrowed: {origins}.") if origins else []
    lines += ["### Names", "", *_names(profile)]
    lines += ["### Text", "", *_text(profile)]
    lines += ["### Ordering and confirmations", "", *_control(profile)]
    lines += ["### Kinds of file", "", *_kinds(profile)]
    lines += ["### Header and trailer", "", *_control_lines(profile)]
    lines += ["### Records", "", *_records(profile)]
    lines += ["### Lists", "", *_lists(profile)]
    return [*lines, "### Columns dropped by the parser", "", *_dropped(profile)]


def _describe_status(profile: Profile) -> str:
    return (
        f"Version {profile.version}. Status: **{profile.standing}**. This project reconstructed the profile from "
        "public material. It is not an official interface specification."
    )


def _table(heads: Sequence[str], rows: Iterable[Sequence[str]]) -> list[str]:
    lines = ["| " + " | ".join(heads) + " |", "|" + "---|" * len(heads)]
    lines += ["| " + " | ".join(cell.replace("|", "\\|") for cell in row) + " |" for row in rows]
    return [*lines, ""]


def _names(profile: Profile) -> list[str]:
    examples = ", ".join(f"`{_example(profile, kind)}`" for kind in profile.kinds.values())
    rule = (
        f"`{profile.names.form}`, case-insensitive. The date is YYYYMMDD and the number has "
        f"{profile.names.seq_digits} digits. Files that share a counter are ordered by date and number, not by name."
    )
    expression = f"    {profile.names.pattern.pattern}"
    return [*_prose(rule), *_prose(f"Examples: {examples}."), "As a regular expression:", "", expression, ""]


def _example(profile: Profile, kind: Kind) -> str:
    return profile.file_name("999", kind.code, _EXAMPLE_DATE, profile.names.lowest[kind.code])


def _text(profile: Profile) -> list[str]:
    syntax = profile.syntax
    ending = {"\r\n": "CR LF", "\n": "LF"}[syntax.line_ending]
    ends = " or ".join(f"`{value}`" if value else "empty" for value in syntax.open_end_dates)
    count = {"strict": "the file is rejected (F010)", "record": "only that record fails (R111)"}[syntax.column_count]
    rows = [
        ("encoding", f"{syntax.encoding}; other characters cannot be written (R106)"),
        (
            "delimiter",
            f"`{syntax.delimiter}`; no quoting or escaping, so values containing it cannot be written (R106)",
        ),
        (
            "line end",
            f"LF or CR LF when reading, {ending} when writing; optional on the last line; blank lines are ignored",
        ),
        ("column names", "not included"),
        ("wrong number of columns", count),
        ("dates", f"{syntax.dates.pattern}; no end date is {ends}"),
        ("timestamps", f"{syntax.timestamps.pattern}, Europe/London local time; null is `{syntax.null_timestamp}`"),
    ]
    return _table(("Rule", "Value"), rows)


def _control(profile: Profile) -> list[str]:
    control = profile.control
    details = ", ".join(f"{kind}: {detail}" for kind, detail in control.confirm_detail.items())
    rows = [
        ("`interface_versions`", ", ".join(control.interface_versions), "versions accepted; the first is written"),
        ("`trailer_count`", control.trailer_count, "what the trailer's number counts"),
        ("`sequence.start`", str(control.sequence.start), "number of the first file"),
        ("`sequence.gap`", control.sequence.gap, "whether a file is held until missing earlier files arrive"),
        (
            "`sequence.reset_on_full`",
            str(control.sequence.reset_on_full).lower(),
            "whether a full file restarts the count",
        ),
        ("`window.check`", control.window.check, "whether a changes file begins where the last one ended"),
        ("`window.on_break`", control.window.on_break, "what happens when it does not"),
        ("`confirm_detail`", details or "none", "which records a confirmation lists"),
    ]
    return _table(("Setting", "Value", "Meaning"), rows)


def _kinds(profile: Profile) -> list[str]:
    rows = [
        (
            f"`{kind.code}`",
            _FLOWS[kind.flow],
            kind.mode,
            f"`{kind.counter}`",
            kind.confirmed_by or "",
            " ".join(name for name in profile.records if name in kind.records) or "none",
        )
        for kind in profile.kinds.values()
    ]
    lines = _table(("Kind", "Direction", "Mode", "Counter", "Confirmed by", "Records"), rows)
    for kind in profile.kinds.values():
        if kind.seed:
            lines += _prose(
                f"A `{kind.code}` is a single line. A file of that name with more lines, or with the header of a full"
                f" file, is read as a `{kind.seed}`."
            )
    ignored = ", ".join(f"`{code}`" for code in sorted(profile.ignored_types))
    return [*lines, f"Silently skipped: {ignored}.", ""] if ignored else lines


def _control_lines(profile: Profile) -> list[str]:
    names = dict.fromkeys(name for kind in profile.kinds.values() for name in (kind.header, kind.trailer) if name)
    lines = []
    for name in names:
        users = ", ".join(f"`{kind.code}`" for kind in profile.kinds.values() if name in (kind.header, kind.trailer))
        lines += [f"**{name}**, used by {users}", "", *_columns(profile.records[name])]
    return lines


def _records(profile: Profile) -> list[str]:
    data = frozenset[str]().union(*(kind.records for kind in profile.kinds.values()))
    layouts = {name: layout for name, layout in profile.records.items() if name in data}
    lines = []
    for name, layout in layouts.items():
        if len(layout.columns) > 2:
            description = f"`{layout.routing}`" if layout.routing else "read and checked, but not used"
            lines += [f"**{name}**, {len(layout.columns)} columns: {description}", "", *_columns(layout)]
    short = [(f"`{name}`", f"`{item.columns[1].name}`", item.columns[1].form, item.routing or "not used")
             for name, item in layouts.items() if len(item.columns) == 2]  # fmt: skip
    return [*lines, "Records with only a record type and an ID:", "", *_table(
        ("Record", "ID", "Type", "Routing key"), short)]  # fmt: skip


def _columns(layout: RecordLayout) -> list[str]:
    rows = []
    for first, columns in _group_columns(layout.columns):
        last = first + len(columns) - 1
        column = columns[0]
        name = _format_span(columns)
        numbers = str(first) if first == last else f"{first}–{last}"
        rows.append(
            (
                numbers,
                name,
                column.form,
                column.use,
                column.list.name if column.list else "",
                "key" if column.key else "",
            )
        )
    return _table(("No.", "Column", "Type", "Use", "List", "Key"), rows)


def _format_span(columns: Sequence[Column]) -> str:
    first, last = columns[0].name, columns[-1].name
    return f"`{first}`" if first == last else f"`{first}` … `{last}`"


def _group_columns(columns: Sequence[Column]) -> list[tuple[int, list[Column]]]:
    """Return columns with their numbers, grouping identical numbered ones (``spare_1``, ``spare_2``)."""
    runs: list[tuple[int, list[Column]]] = []
    for number, column in enumerate(columns, start=1):
        if runs and _continues(runs[-1][1][-1], column):
            runs[-1][1].append(column)
        else:
            runs.append((number, [column]))
    return runs


def _continues(before: Column, column: Column) -> bool:
    previous_match, current_match = _NUMBERED.fullmatch(before.name), _NUMBERED.fullmatch(column.name)
    if (
        previous_match is None
        or current_match is None
        or (previous_match[1], int(previous_match[2]) + 1) != (current_match[1], int(current_match[2]))
    ):
        return False
    return (before.form, before.use, before.list, before.key) == (column.form, column.use, column.list, column.key)


def _lists(profile: Profile) -> list[str]:
    rows = [
        (
            f"`{name}`",
            ", ".join(sorted(item.values)),
            "rejected (R104)" if item.closed else "accepted with a warning (R109)",
        )
        for name, item in profile.lists.items()
    ]
    return _table(("List", "Values", "Other values are"), rows)


def _dropped(profile: Profile) -> list[str]:
    rows = []
    for name, layout in profile.records.items():
        spans = [_format_span(columns) for _, columns in _group_columns(layout.columns) if columns[0].use == "I"]
        if spans:
            rows.append((f"`{name}`", ", ".join(spans)))
    return _table(("Record", "Columns dropped even if they have a value"), rows)
