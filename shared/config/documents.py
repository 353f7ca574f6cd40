"""Reads and writes settings that are edited apart from ``bridge.yaml``: mappings and requirements."""

import re
from pathlib import Path
from typing import Any, Final, TypeVar

import yaml
from pydantic import BaseModel, ValidationError

from shared.config.validation_errors import convert_validation_error, describe_duplicate_key, explain
from shared.errors import DecisionError
from shared.formats.parsing.yaml_reader import InvalidYamlError, read_yaml

Model = TypeVar("Model", bound=BaseModel)

_BASE_COMMENT: Final = "# Based on {}. Only your changes are saved. Without this line, the file replaces everything.\n"
_BASE: Final = re.compile(r"^# Based on ([0-9a-f]{16}(?:-active)?)\.", re.MULTILINE)


def note_base(text: str, checksum: str | None) -> str:
    """Return YAML with a comment that names what it shows, so that its edits can later be told from others'."""
    return _BASE_COMMENT.format(checksum) + text if checksum else text


def find_base(text: str) -> str | None:
    """Return the checksum that ``note_base`` wrote."""
    match = _BASE.search(text)
    return match[1] if match else None


def write_yaml(document: dict[str, Any]) -> str:
    """Return a document as YAML that ``parse_yaml`` can read."""
    return yaml.safe_dump(document, sort_keys=False, allow_unicode=True, width=110)


def parse_yaml(model: type[Model], text: str, noun: str) -> Model:
    """Parse YAML, keeping IDs and dates as written. Raises DecisionError with line and key."""
    try:
        document = read_yaml(text, blanks=True)
    except InvalidYamlError as error:
        raise DecisionError(f"not valid YAML: {error.text}") from None
    errors = tuple(describe_duplicate_key(duplicate, Path()) for duplicate in document.duplicates)
    try:
        parsed = model.model_validate({} if document.data in (None, "") else document.data)
    except ValidationError as error:
        errors += convert_validation_error(error, model, Path(), document.lines())
    if errors:
        details = "; ".join(
            f"line {problem.line}: {problem.place}: {problem.text}. {problem.remedy}".rstrip(". ") for problem in errors
        )
        raise DecisionError(f"the {noun} are not valid: {details}")
    return parsed


def parse_json(model: type[Model], data: object, noun: str) -> Model:
    """Parse JSON. Raises DecisionError naming each invalid key."""
    try:
        return model.model_validate(data)
    except ValidationError as error:
        raise DecisionError(f"the {noun} are not valid: {explain(error)}") from None
