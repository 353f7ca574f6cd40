"""Generates a page for each event from its definition: its fields, publisher and consumers."""

import ast
import inspect
import types
from itertools import pairwise
from pathlib import Path
from textwrap import dedent
from typing import Any, Final, Literal, Union, get_args, get_origin

import msgspec

from shared import events
from shared.events import Event
from shared.messaging.topology import EVENTS, QUEUES

INDEX: Final = "README.md"

_ENVELOPE: Final = {"vpd": "the trust (VPD)", "cause": "the newest file it rests on; effects wait for that file"}


def render_pages() -> dict[str, str]:
    """Return the pages by file name, with an index. ``docs/events`` holds them; a test keeps them equal to these."""
    event_pages = {f"{name}.md": _page(name, kind) for name, kind in sorted(events.TYPES.items())}
    return {INDEX: _index(), **event_pages}


def write(folder: Path) -> int:
    """Write the pages into a folder and return their number. Pages of removed events are deleted."""
    folder.mkdir(parents=True, exist_ok=True)
    rendered = render_pages()
    for path in folder.glob("*.md"):
        if path.name not in rendered:
            path.unlink()
    for name, text in rendered.items():
        (folder / name).write_text(text, encoding="utf-8")
    return len(rendered)


def _index() -> str:
    lines = [
        "# Events",
        "",
        "Made by `esrbridge events docs/events`. The exchange is `bridge.events`, the routing key is the event's name.",
        "",
        "| Event | Meaning |",
        "|---|---|",
        *(f"| [{name}]({name}.md) | {_summary(kind)} |" for name, kind in sorted(events.TYPES.items())),
    ]
    return "\n".join(lines) + "\n"


def _page(name: str, kind: type[Event]) -> str:
    service = name.partition(".")[0]
    described = _field_docs(kind)
    lines = [
        f"# {kind.__name__}",
        "",
        inspect.cleandoc(kind.__doc__ or ""),
        "",
        f"Published by `{service}` on `{EVENTS}` with routing key `{name}`. Heard by {_format_consumers(name)}.",
        "",
        "| Member | Type | Given | Meaning |",
        "|---|---|---|---|",
    ]
    for field in msgspec.structs.fields(kind):
        presence = "always" if field.required else f"else {_default(field)}"
        meaning = _ENVELOPE.get(field.name) or described.get(field.name, "")
        lines.append(f"| `{field.encode_name}` | {_type(field.type)} | {presence} | {' '.join(meaning.split())} |")
    for inner in _nested_structs(kind):
        lines += ["", f"## {inner.__name__}", "", inspect.cleandoc(inner.__doc__ or ""), ""]
        lines += ["| Member | Type | Meaning |", "|---|---|---|"]
        docs = _field_docs(inner)
        lines += [
            f"| `{field.encode_name}` | {_type(field.type)} | {' '.join(docs.get(field.name, '').split())} |"
            for field in msgspec.structs.fields(inner)
        ]
    return "\n".join(lines) + "\n"


def _summary(kind: type[Event]) -> str:
    return " ".join((kind.__doc__ or "").split("\n\n")[0].split())


def _format_consumers(name: str) -> str:
    consumers = [
        f"`{queue.name}`"
        for queue in QUEUES
        if any(item.exchange == EVENTS and _matches(item.pattern, name) for item in queue.bindings)
    ]
    return ", ".join(consumers) if consumers else "no queue of this release; anybody may bind one"


def _matches(pattern: str, name: str) -> bool:
    return pattern in ("#", name) or (pattern.endswith(".*") and name.startswith(pattern[:-1]))


def _default(field: Any) -> str:  # noqa: ANN401 - msgspec's own field description
    if field.default is msgspec.NODEFAULT:
        return "none"
    return f"`{field.default!r}`" if field.default not in ("", ()) else "empty"


def _type(kind: Any) -> str:  # noqa: ANN401 - any annotation
    origin = get_origin(kind)
    if origin is Literal:
        return " or ".join(f"`{value}`" for value in get_args(kind))
    if origin is tuple:
        return f"list of {_type(get_args(kind)[0])}"
    if origin in (Union, types.UnionType):
        return " or ".join(_type(item) for item in get_args(kind))
    names = {str: "text", int: "number", bool: "yes or no", type(None): "null"}
    return names.get(kind) or kind.__name__


def _nested_structs(kind: type[msgspec.Struct]) -> list[type[msgspec.Struct]]:
    """Return an event's nested structs in order of appearance, except the common ``Cause``."""
    structs: list[type[msgspec.Struct]] = []
    pending: list[Any] = [field.type for field in msgspec.structs.fields(kind)]
    while pending:
        item = pending.pop(0)
        if get_origin(item) is tuple:
            pending.append(get_args(item)[0])
        elif isinstance(item, type) and issubclass(item, msgspec.Struct) and item not in (*structs, events.Cause):
            structs.append(item)
            pending += [field.type for field in msgspec.structs.fields(item)]
    return structs


def _field_docs(kind: type) -> dict[str, str]:
    """Return the attribute docstring of each field, read from the source."""
    docs: dict[str, str] = {}
    for base in reversed(kind.__mro__):
        if not base.__module__.startswith(events.__name__):
            continue
        for before, after in pairwise(ast.iter_child_nodes(ast.parse(dedent(inspect.getsource(base))).body[0])):
            if isinstance(before, ast.AnnAssign) and isinstance(before.target, ast.Name):
                text = after.value if isinstance(after, ast.Expr) else None
                if isinstance(text, ast.Constant) and isinstance(text.value, str):
                    docs[before.target.id] = text.value
    return docs
