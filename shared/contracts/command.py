"""Declarations of commands, and of the text that they print on a terminal.

A contract lists its commands in ``COMMANDS``. The command line and ``docs/reference/cli.md`` are built from those
lists.

Text is made of parts. A string is a template for one line, over the response's JSON:

* ``{later.from}`` is a value, ``{people:person/people}`` a count with its noun, and ``{people:,}`` one without.
* ``{name!c}`` is a competence and ``{name!p}`` a position, each without ESR's pipes.
* ``{request.day}`` is a value of the request, and ``{target}`` the user's ``TARGET --trust VPD``, for a next step.
* ``[, from {later.from}]`` is left out if a value in it is missing, empty, zero or false. So is a line that ends up
  empty. ``{sure!x}`` prints nothing, and serves only as such a condition; ``{!x}`` tests the whole response.
* ``{row}`` is the number of a row in its list, from 1.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import KW_ONLY, dataclass, field
from inspect import Parameter
from typing import Any, Final, TypeAlias

from shared.contracts.operation import AnyOperation

REQUIRED: Final = Parameter.empty


@dataclass(frozen=True, slots=True)
class Table:
    """A list as a table, with a template for each heading. Columns that are empty throughout are left out."""

    columns: Mapping[str, str]
    _: KW_ONLY
    of: str = ""
    """The key of the list, unless it is the response. An object's entries are rows with a ``key`` and a ``value``."""
    empty: str = ""
    """The line to print if there are no rows."""
    more: str = ""
    """The options that fetch the next page, as a template over the last row. Printed if the page is full."""
    is_personal: bool = False
    """Whether the list is left out for a caller who sees only counts, who must not be told that it is empty."""


class Each:
    """A list as some text for each row, where a table would be too wide. The keywords are as in ``Table``."""

    def __init__(self, *text: "Part", of: str = "", empty: str = "", more: str = "", is_personal: bool = False) -> None:
        self.text, self.of, self.empty, self.more, self.is_personal = text, of, empty, more, is_personal


@dataclass(frozen=True, slots=True)
class Details:
    """Every value that is not empty, with its key as the label, under an optional title."""

    of: str = ""
    title: str = ""


Part: TypeAlias = str | Table | Each | Details | Callable[[Any], Iterable[str]]
Text: TypeAlias = Part | tuple[Part, ...]


@dataclass(frozen=True, slots=True)
class Option:
    """Adjusts the option for a request field or path parameter. What it leaves out comes from the request model."""

    field: str
    help: str = ""
    _: KW_ONLY
    name: str = ""
    """The flag, such as ``--person``, or an argument's name in capitals."""
    default: object = ...
    """A value, or ``REQUIRED``."""
    kind: object = None
    """The type, with pydantic's limits. A path parameter is otherwise a string."""
    convert: Callable[[Any], object] | None = None
    """Turns what the user entered into the field's value. It may raise BridgeError."""


@dataclass(frozen=True, slots=True)
class Argument(Option):
    """Makes a request field or path parameter a positional argument, after ``TARGET``."""


@dataclass(frozen=True, slots=True)
class Command:
    """A command that calls one operation.

    It takes ``TARGET``, ``--trust``, ``--now`` and ``--json``, and an option for each field of the request. A required
    ``who`` is the user's login name. One with that or a ``why`` is an action, after which a folder's bridge runs.
    """

    name: str
    """The full name, such as ``accounts link``. Its group is one of ``esrbridge.cli.GROUPS``."""
    operation: AnyOperation
    help: str
    parameters: tuple[Option, ...] = ()
    _: KW_ONLY
    fixed: Mapping[str, object] = field(default_factory=dict)
    """Values that the user cannot change."""
    omit: tuple[str, ...] = ()
    """Fields that keep their defaults and get no option."""
    text: Text = field(default_factory=Details)
    pipes_text: bool = False
    """Whether a pipe gets the text too. Otherwise it gets JSON."""
    attention_if: str = ""
    """The key of the response that makes the exit code 1 unless it is empty or zero."""
