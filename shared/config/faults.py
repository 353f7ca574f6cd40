"""Errors in settings, with their location and remedy. They never include a value, which may be secret."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from difflib import get_close_matches
from pathlib import Path
from typing import Any, Final, get_args

from pydantic import BaseModel, ValidationError
from pydantic_core import ErrorDetails

from shared.saved.written import Lines, Place, Repeated


@dataclass(frozen=True, slots=True)
class Fault:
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


_TEXTS: Final = {"missing": "is missing", "extra_forbidden": "is no setting"}
"""Replacements for pydantic's messages."""

_REMEDIES: Final = {
    "missing": "Add it.",
    "string_pattern_mismatch": "Write it in the form that docs/cli.md shows.",
    "dict_type": "Write keys and values below it, each 'key: value'.",
    "model_type": "Write keys and values below it, each 'key: value'.",
    "tuple_type": "Write a list below it, each line beginning with '- '.",
}
"""Remedies by pydantic's error type. Its other messages already say what is expected."""


def faults_of(
    error: ValidationError, model: type[BaseModel], file: Path, lines: Lines, before: Place = ()
) -> tuple[Fault, ...]:
    """Convert pydantic's errors. ``prefix`` is the key path of the validated section within the file."""
    return tuple(
        _fault(found, model, file, lines, before)
        for found in error.errors(include_input=False, include_url=False, include_context=False)
    )


def twice(repeated: Repeated, file: Path) -> Fault:
    """Return the error for a duplicate key."""
    return Fault(str(file), repeated.line, ".".join(map(str, repeated.place)), repeated.text, repeated.remedy)


def _fault(found: ErrorDetails, model: type[BaseModel], file: Path, lines: Lines, before: Place) -> Fault:
    place = found["loc"]
    remedy = _REMEDIES.get(found["type"], "")
    if found["type"] == "extra_forbidden":
        near = get_close_matches(str(place[-1]), _keys(model, place[:-1]), 1)
        remedy = f"Did you mean '{near[0]}'?" if near else "Remove it."
    whole = (*before, *place)
    said = ".".join(map(str, whole)) or "the file"
    text = _TEXTS.get(found["type"]) or found["msg"].removeprefix("Value error, ")
    return Fault(str(file), lines.of(whole), said, text, remedy)


def _keys(model: type[BaseModel], place: Sequence[int | str]) -> list[str]:
    """Return the keys that a section may have."""
    at: type[BaseModel] | None = model
    for key in place:
        if isinstance(key, str) and at is not None:
            field = next((one for name, one in at.model_fields.items() if key in (name, one.alias)), None)
            at = next(_models(field.annotation), None) if field else None
    return [one.alias or name for name, one in at.model_fields.items()] if at else []


def _models(annotation: Any) -> Iterator[type[BaseModel]]:  # noqa: ANN401 - any annotation of a field
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        yield annotation
    for part in get_args(annotation):
        yield from _models(part)
