"""Applies the differences that a profile states to the built-in profile that it ``extends``.

Sections are merged key by key, and any other value replaces the built-in one. A list can be edited with ``add`` and
``remove`` instead, and the value ``remove`` deletes a key. The result is validated like any complete profile.
"""

from collections.abc import Collection, Mapping
from difflib import get_close_matches
from typing import Any, Final

from shared.errors import ConfigurationError
from shared.esr.specification.yaml_source import Section, parse_yaml

EXTENDS: Final = "extends"
REMOVE: Final = "remove"
_LIST_EDITS: Final = frozenset({"add", REMOVE})


def read_base(source: Section, built_in: Mapping[str, str]) -> dict[str, Any]:
    """Return the settings of the profile that ``source`` extends. ``built_in`` has each profile's text by name."""
    name = source.raw(EXTENDS)
    if not isinstance(name, str) or name not in built_in:
        raise ConfigurationError(
            f"{source.place}: extends must name a built-in profile of this kind: {', '.join(sorted(built_in))}."
        )
    return parse_yaml(built_in[name], f"Profile {name}").to_dict()


def require_complete(source: Section, name_key: str) -> None:
    """Raise ConfigurationError if a profile without ``extends`` looks like a list of differences."""
    if name_key not in source:
        raise ConfigurationError(
            f'{source.place}: {name_key} is missing. If the file states only differences, add "extends:" and the name '
            "of a built-in profile."
        )


def merge_settings(base: Mapping[str, Any], changes: Section, skip: Collection[str] = ()) -> dict[str, Any]:
    """Return ``base`` with the changes applied, except for the keys in ``skip``. Raises ConfigurationError."""
    merged = dict(base)
    for key in changes:
        if key in skip:
            continue
        old, new = base.get(key), changes.raw(key)
        if new is None:
            raise ConfigurationError(f"{changes.place}: {key} has no value. Indent its settings, or delete the line.")
        if new == REMOVE:
            require_known(changes.place, key, base)
            del merged[key]
        elif isinstance(new, dict) and isinstance(old, dict):
            merged[key] = merge_settings(old, changes.section(key))
        elif isinstance(new, dict) and (isinstance(old, list) or (old is None and new.keys() == {"add"})):
            merged[key] = _edit_list(old or [], changes.section(key))
        else:
            merged[key] = new
    return merged


def read_entries(edits: Section, key: str) -> tuple[str, ...]:
    """Return the entries of one edit, which may be a single text instead of a list."""
    return (edits.text(key),) if key in edits and isinstance(edits.raw(key), str) else edits.texts(key, ())


def require_known(place: str, name: str, known: Collection[str]) -> None:
    """Raise ConfigurationError, suggesting a similar name, unless ``name`` is known."""
    if name not in known:
        similar = get_close_matches(name, known, 1) or [item for item in known if item.lower() == name.lower()]
        hint = f"Did you mean {similar[0]}?" if similar else "Check its spelling."
        raise ConfigurationError(f"{place}: {name} is not in the profile that is extended. {hint}")


def _edit_list(values: list[str], edits: Section) -> list[str]:
    edits.only(_LIST_EDITS)
    removed = read_entries(edits, REMOVE)
    for value in removed:
        require_known(f"{edits.place}, remove", value, values)
    # Adding what is already there is allowed, so that a profile survives a release that adds the same value.
    return list(dict.fromkeys([*(value for value in values if value not in removed), *read_entries(edits, "add")]))
