"""Reads hand-written YAML, keeping scalars as text and tracking each setting's line."""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import chain
from typing import Any, Final

import yaml

KeyPath = tuple[int | str, ...]
"""The path to a setting: keys and list indexes."""

MAX_DEPTH: Final = 40
MAX_VALUES: Final = 200_000
"""Keys count too. Like ``MAX_CHARACTERS``, it includes what each alias stands for."""
MAX_CHARACTERS: Final = 4_000_000
MAX_VALUE_CHARACTERS: Final = 32_768
"""Of one key or value, which an error may quote."""

_TOO_DEEP: Final = f"is nested more than {MAX_DEPTH} levels deep"
_TOO_MANY: Final = f"is past the limit of {MAX_VALUES:,} keys and values"
_TOO_LONG: Final = f"is past the limit of {MAX_CHARACTERS:,} characters"
_UNSTORABLE: Final = re.compile(r"[\x00\ud800-\udfff]")
_MISPLACED_NBSP: Final = re.compile(r" *(?:-|(?:- +)?[\w-]+:)?\xa0")
"""A non-breaking space where YAML needs a space: in the indentation, or after a dash or a key."""


class InvalidYamlError(ValueError):
    """The text is not valid YAML. The message gives the location but no content, which may be secret."""

    def __init__(self, text: str, line: int) -> None:
        super().__init__(text)
        self.text = text
        self.line = line
        """The 1-based line number, or 0 if unknown."""


class LineMap:
    """Maps each setting to its line. A missing setting maps to the start of its section."""

    def __init__(self, entries: Iterable[tuple[KeyPath, int]] = ()) -> None:
        self._line_by_path = dict(entries)

    def line_of(self, path: KeyPath) -> int:
        """Return the 1-based line number of a key or its nearest ancestor, or 0 if none exists."""
        while path and path not in self._line_by_path:
            path = path[:-1]
        return self._line_by_path.get(path, 0)

    def move(self, old: KeyPath, new: KeyPath) -> "LineMap":
        """Return the lines after a setting has been given another key."""
        depth = len(old)
        moved = [((*new, *path[depth:]), line) for path, line in self._line_by_path.items() if path[:depth] == old]
        return LineMap([*self._line_by_path.items(), *moved])


@dataclass(frozen=True, slots=True)
class DuplicateKey:
    """A key that appears twice in one section."""

    place: KeyPath
    first: int
    line: int
    in_list: bool
    """Whether the section is a list item, in which case the duplicate may have been meant to start a new item."""

    @property
    def text(self) -> str:
        """The error message."""
        return f"is set twice, on lines {self.first} and {self.line}"

    @property
    def remedy(self) -> str:
        """Advice on fixing the error."""
        return f"Remove one{', or start the second entry with a dash' if self.in_list else ''}."


class YamlDocument:
    """A parsed YAML document."""

    def __init__(self, loader: yaml.SafeLoader | yaml.BaseLoader) -> None:
        self._node = loader.get_single_node()
        if self._node:
            _check_expanded(self._node)
        # Find duplicates first, because constructing the document copies merged keys into each section.
        self.duplicates: Final = tuple(_find_duplicates((), self._node, set())) if self._node else ()
        self.data: Any = loader.construct_document(self._node) if self._node else None

    def lines(self) -> LineMap:
        """Return the line of each setting."""
        return LineMap(_walk_lines((), self._node, set()) if self._node else ())


class _BoundedComposer(yaml.composer.Composer):
    """Stops at a limit while reading, before the stack or the memory runs out."""

    _depth = 0
    _values = 0

    def compose_node(self, parent: yaml.Node | None, index: yaml.Node | int | None) -> yaml.Node:
        self._depth += 1
        self._values += 1
        if parent and (self._depth > MAX_DEPTH or self._values > MAX_VALUES):
            raise _create_error(parent, _TOO_DEEP if self._depth > MAX_DEPTH else _TOO_MANY)
        node = super().compose_node(parent, index)
        self._depth -= 1
        return node


class _BlankLoader(_BoundedComposer, yaml.BaseLoader):
    """A loader that resolves only strings."""


class _StringLoader(_BoundedComposer, yaml.SafeLoader):
    """A loader that resolves only strings and nulls.

    YAML 1.1 would read the VPD 012 as 10, the cut-off 18:00 as 1080 and the certification NO as false. The schema
    converts numbers and booleans instead, even those with a tag such as ``!!int``.
    """

    yaml_constructors = {  # noqa: RUF012 - PyYAML's own class attribute
        tag: construct if str(tag).endswith((":null", ":seq", ":map", "None")) else yaml.SafeLoader.construct_yaml_str
        for tag, construct in yaml.SafeLoader.yaml_constructors.items()
    }
    yaml_implicit_resolvers = {  # noqa: RUF012 - PyYAML's own class attribute
        first: [(tag, pattern) for tag, pattern in resolvers if tag.rpartition(":")[2] in ("null", "merge")]
        for first, resolvers in yaml.SafeLoader.yaml_implicit_resolvers.items()
    }


def read_built_in_yaml(text: str) -> Any:  # noqa: ANN401 - any YAML value
    """Parse one of our own files with libyaml, if installed. It is much faster, but accepts and reports differently."""
    if not yaml.__with_libyaml__:
        return read_yaml(text).data

    class FastLoader(yaml.CSafeLoader):
        yaml_implicit_resolvers = _StringLoader.yaml_implicit_resolvers

    return FastLoader(text).get_single_data()


def read_yaml(text: str, *, blanks: bool = False) -> YamlDocument:
    """Parse YAML. With ``blanks``, an empty value is an empty string instead of None. Raises InvalidYamlError."""
    if len(text) > MAX_CHARACTERS:
        raise InvalidYamlError(f"it {_TOO_LONG}", 0)
    try:
        return YamlDocument((_BlankLoader if blanks else _StringLoader)(text))
    except yaml.reader.ReaderError as error:
        line = text.count("\n", 0, error.position) + 1
        raise InvalidYamlError(f"line {line} contains a control character", line) from None
    except yaml.MarkedYAMLError as error:
        raise _describe_error(error, text.splitlines()) from None
    except InvalidYamlError:
        raise
    except (ValueError, OverflowError):  # PyYAML does not check the range of a number after \U or %YAML
        raise InvalidYamlError("an escape or a directive has a number that is too large", 0) from None


def _check_expanded(root: yaml.Node) -> None:
    """Apply the limits as if each alias were written out. One that contains itself is then too deep."""
    pending = [(root, 1)]
    values, characters = 1, 0
    while pending:
        node, depth = pending.pop()
        if isinstance(node, yaml.ScalarNode):
            characters += len(node.value)
            if len(node.value) > MAX_VALUE_CHARACTERS:
                raise _create_error(node, f"has a key or value of more than {MAX_VALUE_CHARACTERS:,} characters")
            if _UNSTORABLE.search(node.value):
                raise _create_error(node, "contains a character that cannot be stored")
        else:
            children = list(chain.from_iterable(node.value)) if isinstance(node, yaml.MappingNode) else node.value
            values += len(children)
            pending += [(child, depth + 1) for child in children]
        if depth > MAX_DEPTH or values > MAX_VALUES or characters > MAX_CHARACTERS:
            limit = _TOO_DEEP if depth > MAX_DEPTH else _TOO_MANY if values > MAX_VALUES else _TOO_LONG
            raise _create_error(node, f"{limit}, counting what each alias stands for")


def _create_error(node: yaml.Node, problem: str) -> InvalidYamlError:
    line = node.start_mark.line + 1
    return InvalidYamlError(f"line {line} {problem}", line)


def _describe_error(error: yaml.MarkedYAMLError, lines: list[str]) -> InvalidYamlError:
    marks = [mark for mark in (error.problem_mark, error.context_mark) if mark]
    for mark in marks:
        source_line = lines[mark.line] if mark.line < len(lines) else ""
        if "\t" in source_line[: len(source_line) - len(source_line.lstrip())]:
            return InvalidYamlError(f"line {mark.line + 1} is indented with a tab. Use spaces", mark.line + 1)
        if source_line.lstrip().startswith("```"):
            return InvalidYamlError(f"line {mark.line + 1} is a Markdown code fence. Delete it", mark.line + 1)
    # The parser may fail on a later line than the one with the invisible character.
    for number, line in enumerate(lines[: marks[0].line + 1] if marks else (), start=1):
        if _MISPLACED_NBSP.match(line):
            return InvalidYamlError(f"line {number} contains a non-breaking space. Use an ordinary space", number)
    if not marks:
        return InvalidYamlError("it cannot be parsed", 0)
    return InvalidYamlError(f"check line {marks[0].line + 1}, column {marks[0].column + 1}", marks[0].line + 1)


def _walk_lines(path: KeyPath, node: yaml.Node, seen: set[int]) -> Iterator[tuple[KeyPath, int]]:
    """Yield the line of each setting. An aliased node is visited only once."""
    if id(node) in seen:
        return
    seen.add(id(node))
    yield path, node.start_mark.line + 1
    for key, child_path, value in _children(path, node):
        yield from _walk_lines(child_path, value, seen)
        if key is not None:
            yield child_path, key.start_mark.line + 1


def _find_duplicates(path: KeyPath, node: yaml.Node, seen: set[int]) -> Iterator[DuplicateKey]:
    """Yield the first repeated key of each section."""
    if id(node) in seen:
        return
    seen.add(id(node))
    keys: dict[str, int] = {}
    reported = False
    for key, child_path, value in _children(path, node):
        if key is not None and not key.tag.endswith(":merge"):
            line = key.start_mark.line + 1
            if key.value in keys and not reported:
                reported = True
                yield DuplicateKey(child_path, keys[key.value], line, bool(path) and isinstance(path[-1], int))
            keys[key.value] = line
        yield from _find_duplicates(child_path, value, seen)


def _children(path: KeyPath, node: yaml.Node) -> Iterator[tuple[yaml.ScalarNode | None, KeyPath, yaml.Node]]:
    """Yield (key, path, node) for each child of a mapping or list. The key is None for list items."""
    if isinstance(node, yaml.MappingNode):
        for key, value in node.value:
            if isinstance(key, yaml.ScalarNode):
                yield key, (*path, key.value), value
    elif isinstance(node, yaml.SequenceNode):
        for number, value in enumerate(node.value):
            yield None, (*path, number), value
