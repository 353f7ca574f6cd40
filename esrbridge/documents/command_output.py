"""Finds the models of the JSON that a command prints, and describes them."""

import ast
import inspect
from collections.abc import Callable, Iterable, Iterator
from importlib import import_module
from textwrap import dedent
from typing import Any, Final

from pydantic import TypeAdapter
from pydantic.json_schema import JsonSchemaValue

from esrbridge.documents.json_schema import DescribedSchema, describe_type
from esrbridge.documents.markdown import render_prose, render_table, to_anchor
from shared.contracts import (
    accounts,
    common,
    compliance,
    connections,
    console,
    ingest,
    mappings,
    outbound,
    people,
    plan,
    reconciliation,
    requirements,
    starters,
)
from shared.contracts import dead_letter_runs as runs
from shared.contracts import dead_letters as letters
from shared.contracts.operation import AnyOperation, Operation

_INDIRECT: Final[dict[tuple[str, ...], tuple[AnyOperation, ...]]] = {
    ("acknowledge",): (console.ACKNOWLEDGE_ISSUE,),
    ("doctor",): (connections.CHECK_ALL_CONNECTIONS,),
    ("audit",): (console.LIST_AUDIT_ENTRIES,),
    ("compliance",): (
        compliance.GET_STATISTICS,
        compliance.LIST_PEOPLE,
        compliance.GET_MATRIX,
        compliance.GET_PEOPLE_MATRIX,
    ),
    ("starters",): (starters.GET_STARTERS,),
    ("reconcile",): (reconciliation.GET_RUN,),
    ("plan", "apply", "rollback"): (plan.GET_PLAN_STATUS,),
    ("tell-again",): (console.START_FULL_RESYNC,),
    ("dead list", "dead replay"): (letters.LIST_LETTERS,),
    ("dead groups",): (letters.LIST_GROUPS,),
    ("dead show",): (letters.GET_LETTER, letters.LIST_EDITS),
    ("dead edit",): (letters.EDIT_LETTER, letters.EDIT_AND_REPLAY_LETTER),
    ("dead undo",): (letters.REOPEN_LETTER, runs.UNDO_RUN),
    ("dead assign", "dead hold", "dead note", "dead link"): (letters.ASSIGN_LETTERS,),
    ("dead plan", "dead approve", "dead run", "dead pause", "dead resume", "dead stop"): (runs.GET_RUN,),
    ("files list",): (ingest.LIST_FILES,),
    ("files release", "files discard", "files recheck"): (ingest.RELEASE_FILE, ingest.GET_FILE),
    ("people file",): (console.EXPORT_PERSON,),
    ("people show",): (people.GET_PERSON,),
    ("people same", "people different", "people undo"): (people.DECIDE_DUPLICATE,),
    ("accounts matches",): (accounts.LIST_MATCHES,),
    ("reconciliation accept", "reconciliation repair"): (reconciliation.DECIDE_DIFFERENCES,),
    ("mappings add", "mappings remove"): (mappings.SAVE_DRAFT,),
    ("mappings check",): (mappings.CHECK_DRAFT,),
    ("requirements check",): (requirements.CHECK,),
    ("nights show",): (common.GET_NIGHT,),
    ("nights run",): (common.RUN_STEP,),
    ("completions resend", "completions withdraw", "completions settle"): (outbound.DECIDE_COMPLETION,),
    ("notify test",): (console.TEST_NOTIFICATIONS,),
}
"""The responses of commands that do not simply pass an operation's result to ``run_and_print``."""

_WRAPPERS: Final = {
    "once": "[the report](#the-report)",
    "status": "[the report](#the-report)",
    "validate": "[a result for each file](#what-validate-prints)",
    "check": "`trusts` (VPDs), and `faults` and `warnings`, each with `file`, `line`, `place`, `text` and `remedy`",
    "people show": "list of {}",
    "dead edit": "{}. With `--replay` in a folder, also `outcome`",
    "reconcile": "{}, with `vpd`, and the first 1,000 `differences` and `attention` as in `reconciliation list`",
    "plan": "{}, with `vpd` and `items`: a list of [PlanItem](#planitem-object)",
    "apply": "{}, with `vpd`",
    "rollback": "{}, with `vpd`",
}
"""The output of commands that add to a response, or have no model."""


def find_operations(name: str, function: Callable[..., object]) -> list[AnyOperation]:
    """Return the operations whose response a command prints."""
    listed = [operation for names, operations in _INDIRECT.items() if name in names for operation in operations]
    return listed or list(_find_printed_operations(inspect.unwrap(function)))


def _find_printed_operations(function: Callable[..., object]) -> Iterator[AnyOperation]:
    nodes = list(ast.walk(ast.parse(dedent(inspect.getsource(function)))))
    # Commands import their contracts inside the function, so that --help is fast.
    names = dict(function.__globals__)
    for node in nodes:
        if isinstance(node, ast.ImportFrom) and (node.module or "").startswith("shared.contracts"):
            for alias in node.names:
                value = getattr(import_module(node.module or ""), alias.name, None)
                names[alias.asname or alias.name] = value or import_module(f"{node.module}.{alias.name}")
    for node in nodes:
        if isinstance(node, ast.Call) and ast.unparse(node.func) == "run_and_print":
            values = (_resolve(part, names) for part in ast.walk(node))
            yield from (value for value in values if isinstance(value, Operation))


def _resolve(node: ast.AST, names: dict[str, object]) -> object:
    match node:
        case ast.Name(id=name):
            return names.get(name)
        case ast.Attribute(value=ast.Name(id=name), attr=attribute):
            return getattr(names.get(name), attribute, None)
    return None


class OutputModels:
    """The schemas of the commands' JSON output."""

    def __init__(self, operations: Iterable[AnyOperation]) -> None:
        types: set[Any] = {plan.PlanItem, *(operation.response for operation in operations)}
        self._schemas, root = TypeAdapter.json_schemas(
            [(kind, "serialization", TypeAdapter(kind)) for kind in sorted(types, key=str)],
            schema_generator=DescribedSchema,
        )
        self._definitions: JsonSchemaValue = root["$defs"]

    def describe_output(self, command: str, operations: Iterable[AnyOperation]) -> str:
        """Return what a command prints as JSON, or an empty string if it prints none."""
        schemas = (self._schemas[operation.response, "serialization"] for operation in operations)
        types = " or ".join(dict.fromkeys(describe_type(schema, self._link) for schema in schemas))
        return _WRAPPERS.get(command, "{}").format(types)

    def render_objects(self) -> Iterator[str]:
        """Yield a section for each object."""
        for name in sorted(self._definitions, key=_to_title):
            schema = self._definitions[name]
            if "properties" not in schema:
                continue
            yield f"#### {_to_title(name)} object"
            yield render_prose(schema.get("description", ""))
            rows = [
                (f"`{key}`", describe_type(value, self._link), value.get("description", ""))
                for key, value in schema["properties"].items()
            ]
            if any(meaning for _, _, meaning in rows):
                yield render_table(("Key", "Type", "Meaning"), rows)
            else:
                yield render_prose("Keys: " + ", ".join(f"{key} ({kind})" for key, kind, _ in rows) + ".")

    def _link(self, name: str) -> str:
        if "properties" not in self._definitions[name]:
            return describe_type(self._definitions[name], self._link)
        return f"[{_to_title(name)}]({to_anchor(_to_title(name))}-object)"


def _to_title(name: str) -> str:
    """Shorten the name that pydantic gives to one of several models with the same name."""
    return name.removeprefix("shared__contracts__").replace("__", ".")
