"""Extends an ESR profile: edits the columns of its records, and adds or removes record types."""

import re
from collections.abc import Mapping
from typing import Any, Final

from shared.errors import ConfigurationError
from shared.esr.specification.extension import EXTENDS, REMOVE, merge_settings, read_base, read_entries, require_known
from shared.esr.specification.yaml_source import Section

_PARTS: Final = re.compile(
    r"(?P<name>[a-z][a-z0-9_]*)(?P<type> (?:[A-Z]\([0-9,]+\)|DT|D|T))?(?P<use> [MCOIU])?(?P<list> @\w+)?(?P<key> key)?"
    r"(?P<constant> =.+)?"
)


def extend_profile(source: Section, built_in: Mapping[str, str]) -> Section:
    """Return the complete profile that ``source`` describes. Raises ConfigurationError."""
    base = read_base(source, built_in)
    base["profile"] += " (extended)"
    _drop_own_words(base["records"], source)
    merged = merge_settings(base, source, skip=(EXTENDS, "records"))
    if "records" in source:
        merged["records"] = _edit_records(base["records"], source.section("records"))
    _forget_removed_kinds(Section(source.place, merged), base)
    _update_references(Section(source.place, merged), base, source)
    return Section(source.place, merged)


def _drop_own_words(records: dict[str, list[str]], source: Section) -> None:
    """Take the inherited lists off each layout that has a meaning, because its columns may have ESR's own words."""
    stated = {f"@{name}" for name in source.optional_section("lists")}
    for name in records.keys() & set(source.optional_section("meaning")):
        lines = map(str.split, records[name])
        records[name] = [" ".join(word for word in words if word[0] != "@" or word in stated) for words in lines]


def _edit_records(base: Mapping[str, list[str]], changes: Section) -> dict[str, Any]:
    edited = [name for name in changes if isinstance(changes.raw(name), dict)]
    records = merge_settings(base, changes, skip=edited)
    for name in edited:
        if name not in base:
            raise ConfigurationError(
                f"{changes.place}: {name} is not in the profile that is extended. Check its spelling or, for a new "
                "record type, list all its columns."
            )
        records[name] = _edit_columns(base[name], changes.section(name))
    return records


def _edit_columns(lines: list[str], edits: Section) -> list[str]:
    edits.only(("add", "change", REMOVE))
    columns = {line.partition(" ")[0]: line for line in lines}
    for name in _read_lines(edits, REMOVE):
        require_known(f"{edits.place}, remove", name, columns)
        del columns[name]
    changed: set[str] = set()
    for line in _read_lines(edits, "change"):
        name, place = line.partition(" ")[0], f"{edits.place}, change"
        require_known(place, name, columns)
        if name in changed:
            raise ConfigurationError(f"{place}: {name} is listed twice.")
        changed.add(name)
        columns[name] = _change_column(place, columns[name], line)
    order, last_added = list(columns), dict[str, str]()
    for line in _read_lines(edits, "add"):
        definition, _, previous = line.partition(" after ")
        name, place = definition.partition(" ")[0], f"{edits.place}, add"
        if name in columns:
            raise ConfigurationError(f"{place}: {name} already exists. Use change, or also remove it to move it.")
        if previous:
            require_known(place, previous, columns)
        # Several columns after the same one keep the order in which they are written.
        order.insert(order.index(last_added.get(previous, previous)) + 1 if previous else len(order), name)
        columns[name], last_added[previous] = definition, name
    return [columns[name] for name in order]


def _read_lines(edits: Section, key: str) -> list[str]:
    lines = [" ".join(line.split()) for line in read_entries(edits, key)]
    for line in lines:
        if line.count("(") != line.count(")"):
            raise ConfigurationError(
                f"{edits.place}, {key}: {line!r} is incomplete. Inside [...], put a type like N(9,4) in quotes."
            )
    return lines


def _change_column(place: str, old: str, new: str) -> str:
    """Replace only the parts that ``new`` states, so that a new length cannot drop a key or a list by accident."""
    before, after = _PARTS.fullmatch(old), _PARTS.fullmatch(new)
    if before is None or after is None or " " not in new:
        raise ConfigurationError(
            f'{place}: {new!r} is not in the format "name [TYPE] [USE] [@list] [key]", such as "last_name X(200)".'
        )
    return "".join(after[part] or before[part] or "" for part in _PARTS.groupindex)


def _forget_removed_kinds(profile: Section, base: Mapping[str, Any]) -> None:
    """Drop what the inherited settings say about the kinds of file that were removed."""
    kinds = profile.section("kinds")
    removed = [code for code in base["kinds"] if code not in kinds]
    for code in removed:
        profile.section("kinds_records").to_dict().pop(code, None)
        profile.section("control").optional_section("confirm_detail").to_dict().pop(code, None)
    for code in kinds:
        kind = kinds.section(code)
        settings = kind.to_dict()
        settings["confirms"] = [other for other in kind.texts("confirms", ()) if other not in removed]
        for key in ("confirmed_by", "seed"):
            if settings.get(key) in removed:
                del settings[key]


def _update_references(profile: Section, base: Mapping[str, Any], source: Section) -> None:
    """Bring the inherited routing, kinds and lists in line with the records, so that they need not be restated."""
    records, kinds, contents = (profile.section(key) for key in ("records", "kinds", "kinds_records"))
    routing, lists = profile.section("routing").to_dict(), profile.section("lists").to_dict()
    removed = base["records"].keys() - set(records)
    for name in removed:
        routing.pop(name, None)
    for kind in base["kinds"]:
        if kind in contents:
            contents.to_dict()[kind] = [name for name in contents.texts(kind) if name not in removed]
    in_files = {name for kind in contents for name in contents.texts(kind)}
    in_files |= {name for kind in kinds for name in read_entries(kinds.section(kind), "records")}
    controls = {kinds.section(kind).text(key) for kind in kinds for key in ("header", "trailer")}
    for name in records:
        if name not in base["records"] and name not in controls:
            if name not in in_files:
                raise ConfigurationError(
                    f"{records.place}: the new record type {name} is in no kind of file. Under kinds_records, write "
                    f'for example "{next(iter(kinds))}: {{add: [{name}]}}".'
                )
            routing.setdefault(name, "none")
    used = {word[1:] for name in records for line in records.texts(name) for word in line.split() if word[0] == "@"}
    stated = set(source.section("lists")) if "lists" in source else set()
    for name in lists.keys() - used - stated:
        del lists[name]
