"""Changes hand-written YAML, and keeps its comments and layout where it can."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import yaml

from esrbridge.setup.templates import quote
from shared.formats.parsing.yaml_reader import InvalidYamlError, KeyPath, read_yaml


@dataclass(frozen=True, slots=True, order=True)
class _Replacement:
    start: int
    end: int
    text: str


def cut_section(text: str, place: KeyPath) -> str:
    """Return the text of a nested section without its indentation. It may use an anchor that is outside it."""
    if not place:
        return text
    node = yaml.compose(text, yaml.BaseLoader)
    for name in place:
        node = _list_children(node).get(name)
    if node is None:  # it comes from a merge key
        return ""
    depth = node.start_mark.column
    lines = text[node.start_mark.index : node.end_mark.index].rstrip().splitlines()
    while re.match(rf" {{0,{max(depth - 1, 0)}}}#|\s*$", lines[-1]):  # such a comment is about what follows
        lines.pop()
    return "".join(re.sub(rf"^ {{0,{depth}}}", "", line) + "\n" for line in lines)


def write_like(text: str, section: dict[str, Any]) -> str:
    """Return YAML for ``section``, which ``text`` has except for some strings and some top-level keys."""
    plain = _dump(section)
    try:
        root = yaml.compose(text, yaml.BaseLoader)
        for change in sorted(_list_replacements(root, section), reverse=True):
            text = text[: change.start] + change.text + text[change.end :]
        present = read_yaml(text).data or {}
        added = [_dump({key: value}) for key, value in section.items() if key not in present]
        text = text.rstrip("\n") + "\n" + "".join(added)
        if read_yaml(text).data == read_yaml(plain).data:
            return text
    except (yaml.YAMLError, InvalidYamlError):
        pass
    # Anchors and merge keys tie a value to another place in the file.
    return plain


def _dump(section: dict[str, Any]) -> str:
    return yaml.safe_dump(section, sort_keys=False, allow_unicode=True)


def _list_replacements(node: yaml.Node | None, value: object) -> Iterator[_Replacement]:
    if isinstance(node, yaml.ScalarNode) and isinstance(value, str) and node.value != value:
        yield _Replacement(node.start_mark.index, node.end_mark.index, quote(value))
    elif node is not None and isinstance(value, dict | list):
        children = _list_children(node)
        for name, child in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _list_replacements(children.get(name), child)


def _list_children(node: yaml.Node | None) -> dict[str | int, yaml.Node]:
    if isinstance(node, yaml.MappingNode):
        return {key.value: value for key, value in node.value}
    return dict(enumerate(node.value)) if isinstance(node, yaml.SequenceNode) else {}
