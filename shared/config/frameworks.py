"""Reads a host's and a trust's framework files."""

from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Final

from pydantic import ValidationError

from shared.config.documents import parse_yaml
from shared.errors import ConfigurationError, DecisionError
from shared.formats.framework.document import FrameworkDocument
from shared.formats.framework.meanings import index_framework, load_built_in
from shared.formats.framework.mistakes import list_mistakes
from shared.formats.framework.spellings import respell_document
from shared.formats.parsing.text import NotTextError, read_text

FRAMEWORK: Final = "framework"
_CONTENT: Final = "loaded_framework"


def add_framework(section: object, paths: Sequence[Path]) -> object:
    """Return a trust's section with the content of its framework files. Raises ConfigurationError."""
    if not isinstance(section, dict):
        return section
    compliance = section.get("compliance", {})
    if not isinstance(compliance, dict):
        return section
    if _CONTENT in compliance:
        raise ConfigurationError(f"'compliance.{_CONTENT}' is not a setting. Name a file in '{FRAMEWORK}' instead")
    if not paths:
        return section
    return section | {"compliance": compliance | {_CONTENT: load_framework(paths)}}


def load_framework(paths: Iterable[Path]) -> FrameworkDocument:
    """Return the CSTF, extended or replaced by each file in turn. Raises ConfigurationError."""
    built_in = whole = load_built_in().document
    for path in paths:
        addition = _read_document(path)
        try:
            whole = _extend_checked(built_in if addition.extends == "cstf" else whole, addition)
        except ValidationError:
            raise ConfigurationError(f"{path}: a name has only invisible characters. Remove it") from None
        except ValueError as error:
            raise ConfigurationError(f"{path}: {error}") from None
    # Stored settings leave out what is not set, which a merged document does not track.
    return FrameworkDocument.model_validate(whole.model_dump())


def _extend_checked(base: FrameworkDocument, written: FrameworkDocument) -> FrameworkDocument:
    """Return a framework with one file's additions. Raises ValueError with the file's mistakes."""
    inherited = {} if written.extends == "none" else {subject.key: subject for subject in base.subjects}
    addition = respell_document(written, inherited)
    whole = base.extend(addition)
    if mistakes := list(list_mistakes(addition, inherited, index_framework(whole))):
        raise ValueError("; ".join(mistakes))
    return whole


def _read_document(path: Path) -> FrameworkDocument:
    try:
        document = parse_yaml(FrameworkDocument, read_text(path), "framework's settings")
    except OSError as error:
        raise ConfigurationError(f"{path} cannot be read: {error.strerror}") from None
    except (NotTextError, ValueError):
        raise ConfigurationError(f"{path} is not a text file. Save it as UTF-8") from None
    except DecisionError as error:
        raise ConfigurationError(f"{path}: {error.sentence}") from None
    if not document.model_fields_set:
        raise ConfigurationError(f"{path} is empty. Check that it was saved, or remove the setting")
    return document
