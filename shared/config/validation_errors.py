"""Errors in settings, with their location and remedy. They never include a value, which may be secret."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from difflib import get_close_matches
from pathlib import Path
from typing import Any, Final, NamedTuple, get_args

from pydantic import BaseModel, ValidationError
from pydantic_core import ErrorDetails

from shared.formats.parsing.yaml_reader import DuplicateKey, KeyPath, LineMap


@dataclass(frozen=True, slots=True)
class SettingsError:
    """One error in the settings."""

    file: str
    line: int
    """0 for the file as a whole."""
    place: str
    """The key path, such as ``trusts.0.lms.url``."""
    text: str
    remedy: str = ""

    def __str__(self) -> str:
        """Format the error as a compiler does, so that editors can find the line."""
        where = f"{self.file}:{self.line}" if self.line else self.file
        return f"{where}: {self.place}: {self.text}{f'. {self.remedy}' if self.remedy else ''}"


MAX_ERRORS: Final = 1000
_TOO_MANY_ERRORS: Final = f"has more than {MAX_ERRORS:,} errors"

_MESSAGES: Final = {
    "missing": "is missing",
    "string_pattern_mismatch": "is not in the expected format",
    **dict.fromkeys(("int_parsing", "int_type", "int_from_float"), "must be a whole number"),
    **dict.fromkeys(("float_parsing", "float_type"), "must be a number"),
    "model_type": "must be a section with keys",
    **dict.fromkeys(("bool_parsing", "bool_type"), "must be true or false"),
}
"""Replacements for pydantic's messages, by its error type."""

_REMEDIES: Final = {
    "missing": "Add it.",
    "string_pattern_mismatch": "Use the format shown in docs/reference/settings.md.",
    "dict_type": "List its settings below it, as 'key: value'.",
    "model_type": "List its settings below it, as 'key: value'.",
    "tuple_type": "List the items below it, starting each with '- '.",
}
"""Remedies by pydantic's error type. Its other messages already say what is expected."""


class Problem(NamedTuple):
    """An error at a key of the section that was validated."""

    key: KeyPath
    text: str
    remedy: str


def list_problems(error: ValidationError, model: type[BaseModel]) -> list[Problem]:
    """Put pydantic's errors into words."""
    if error.error_count() > MAX_ERRORS:
        return [Problem((), _TOO_MANY_ERRORS, "Check that it is the right file.")]
    details = error.errors(include_input=False, include_url=False, include_context=False)
    # pydantic does not count a list's invalid items, and so also calls the list too short.
    parents = {detail["loc"][:depth] for detail in details for depth in range(len(detail["loc"]))}
    causes = [detail for detail in details if detail["type"] != "too_short" or detail["loc"] not in parents]
    return [_convert_detail(detail, model) for detail in causes]


def convert_validation_error(
    error: ValidationError, model: type[BaseModel], file: Path, lines: LineMap
) -> tuple[SettingsError, ...]:
    """Convert pydantic's errors about a whole file."""
    return tuple(
        SettingsError(str(file), lines.line_of(key), ".".join(map(str, key)) or "the file", text, remedy)
        for key, text, remedy in list_problems(error, model)
    )


def describe_error(detail: ErrorDetails) -> str:
    """Return what is wrong with a value, without quoting it."""
    return _MESSAGES.get(detail["type"]) or detail["msg"].removeprefix("Value error, ")


def explain(error: ValidationError) -> str:
    """Describe the location and cause of every validation error, without the values, which may be secret."""
    if error.error_count() > MAX_ERRORS:
        return f"the file: {_TOO_MANY_ERRORS}"
    return "; ".join(
        f"{'.'.join(str(part) for part in detail['loc']) or 'the file'}: {describe_error(detail)}"
        for detail in error.errors(include_input=False, include_url=False)
    )


def describe_duplicate_key(repeated: DuplicateKey, file: Path) -> SettingsError:
    """Return the error for a duplicate key."""
    return SettingsError(str(file), repeated.line, ".".join(map(str, repeated.place)), repeated.text, repeated.remedy)


def _convert_detail(detail: ErrorDetails, model: type[BaseModel]) -> Problem:
    key_path = detail["loc"]
    remedy = _REMEDIES.get(detail["type"], "")
    text = describe_error(detail)
    if detail["type"] == "extra_forbidden":
        text = f'Unknown setting "{key_path[-1]}"'
        remedy = _suggest_remedy(str(key_path[-1]), _find_section(model, key_path[:-1]))
    return Problem(key_path, text, remedy)


def _suggest_remedy(key: str, section: type[BaseModel] | None) -> str:
    """Return advice for an unknown key, which is often valid one level down or misspelt."""
    fields = _list_fields(section)
    parents = [name for name, subsection in fields.items() if key in _list_fields(subsection)]
    if "trusts" in parents:
        return 'Trust settings go under "trusts:" or "all_trusts:".'
    if len(parents) == 1:
        return f'It goes under "{parents[0]}:".'
    suggestions = get_close_matches(key, fields, 1)
    return f'Did you mean "{suggestions[0]}"?' if suggestions else "Remove it."


def _list_fields(section: type[BaseModel] | None) -> dict[str, type[BaseModel] | None]:
    """Return the keys that a section may have, each with its model if it is a section itself."""
    fields = section.model_fields if section else {}
    return {info.alias or name: next(_iter_models(info.annotation), None) for name, info in fields.items()}


def _find_section(model: type[BaseModel], key_path: Sequence[int | str]) -> type[BaseModel] | None:
    """Return the model of the section at a key path."""
    section: type[BaseModel] | None = model
    for key in key_path:
        if isinstance(key, str) and section is not None:
            field = next((info for name, info in section.model_fields.items() if key in (name, info.alias)), None)
            section = next(_iter_models(field.annotation), None) if field else None
    return section


def _iter_models(annotation: Any) -> Iterator[type[BaseModel]]:  # noqa: ANN401 - any annotation of a field
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        yield annotation
    for part in get_args(annotation):
        yield from _iter_models(part)
