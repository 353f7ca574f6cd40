"""Reads attribute docstrings from the source.

Pydantic's ``use_attribute_docstrings`` does this on import, which adds about 0.1 s to the start of every command and
service. Only the generators need the text.
"""

import ast
import inspect
from functools import cache
from importlib import import_module
from itertools import pairwise
from typing import Final

_OWN_PACKAGES: Final = ("esrbridge.", "services.", "shared.")


def read_field_docs(model: type) -> dict[str, str]:
    """Return the docstring of each field that has one, including inherited fields, on a single line."""
    docs: dict[str, str] = {}
    for base in reversed(model.__mro__):
        if base.__module__.startswith(_OWN_PACKAGES):
            docs |= _read_module(base.__module__).get(base.__name__, {})
    return docs


@cache
def _read_module(name: str) -> dict[str, dict[str, str]]:
    tree = ast.parse(inspect.getsource(import_module(name)))
    return {node.name: _read_class(node) for node in tree.body if isinstance(node, ast.ClassDef)}


def _read_class(node: ast.ClassDef) -> dict[str, str]:
    docs = {}
    for statements in pairwise(node.body):
        match statements:
            case (
                ast.AnnAssign(target=ast.Name(id=name)) | ast.Assign(targets=[ast.Name(id=name)]),
                ast.Expr(value=ast.Constant(value=str(text))),
            ):
                docs[name] = " ".join(text.split())
    return docs
