"""Reads and writes settings that are edited apart from ``bridge.yaml``: mappings and requirements."""

from pathlib import Path
from typing import Any, TypeVar

import yaml
from pydantic import BaseModel, ValidationError

from shared.config.validation_errors import convert_validation_error, describe_duplicate_key, explain
from shared.errors import DecisionError
from shared.formats.parsing.yaml_reader import InvalidYamlError, read_yaml

Model = TypeVar("Model", bound=BaseModel)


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
