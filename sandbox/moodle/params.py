"""Parses a web service form as Moodle does: bracket notation, silent truncation and up-front type checks.

The whole call is refused if cleaning would change a value, or if a key is unknown or missing.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final
from urllib.parse import parse_qsl

from sandbox.moodle.errors import invalid_parameter

Pairs = list[tuple[str, str]]
Tree = dict[str, Any]

ENABLED_AUTH: Final = frozenset({"manual", "nologin", "oauth2", "ldap"})
"""Installed authentication methods, which are accepted even if disabled."""

_TAG = re.compile(r"<(?!\s)")
_USERNAME = re.compile(r"[a-z0-9._@-]*")
_KEY = re.compile(r"([^\[\]]+)((?:\[[^\[\]]*\])*)")


def read_form(body: bytes, limit: int) -> Pairs:
    """Return a form's variables, silently dropping those beyond the limit."""
    pairs = parse_qsl(body.decode("ascii", "replace"), keep_blank_values=True, errors="surrogateescape")
    return pairs[:limit]


def build_tree(pairs: Sequence[tuple[str, str]]) -> Tree:
    """Parse bracket notation into nested dicts, keeping the last value of any duplicate.

    For example, ``a[0][b]=c`` becomes ``{"a": {"0": {"b": "c"}}}``.
    """
    root: Tree = {}
    for name, value in pairs:
        matched = _KEY.fullmatch(name)
        if matched is None:
            continue
        path = [matched[1], *re.findall(r"\[([^\[\]]*)\]", matched[2])]
        node = root
        for step in path[:-1]:
            inner = node.get(step)
            if not isinstance(inner, dict):
                inner = node[step] = {}
            node = inner
        node[path[-1] or str(len(node))] = value
    return root


def get_arguments(form: Tree) -> Tree:
    """Return the variables that are meant for the function."""
    return {name: value for name, value in form.items() if name not in ("wstoken", "wsfunction", "moodlewsrestformat")}


@dataclass(frozen=True, slots=True)
class ScalarParam:
    """A scalar parameter, with its type and whether it is required."""

    kind: str
    required: bool = False


@dataclass(frozen=True, slots=True)
class StructParam:
    """A structure with named members. Unknown names are rejected."""

    members: Mapping[str, "Node"]
    required: bool = True


@dataclass(frozen=True, slots=True)
class ListParam:
    """A list parameter, whose indexes need not be consecutive or numeric."""

    of: "Node"
    required: bool = False


Node = ScalarParam | StructParam | ListParam


def validate(node: Node, raw: object) -> Any:  # noqa: ANN401 - a tree of strings, numbers, maps and lists
    """Return the input converted to its types. Raises MoodleError (invalidparameter) if it does not fit."""
    match node:
        case ScalarParam():
            if not isinstance(raw, str):
                raise invalid_parameter()
            return _validate_scalar(node.kind, raw)
        case ListParam():
            if not isinstance(raw, dict):
                raise invalid_parameter()
            return [validate(node.of, item) for item in raw.values()]
        case StructParam():
            return _validate_struct(node, raw)


def _validate_struct(node: StructParam, raw: object) -> Tree:
    if not isinstance(raw, dict) or set(raw) - set(node.members):
        raise invalid_parameter()
    if any(member.required and name not in raw for name, member in node.members.items()):
        raise invalid_parameter()
    return {name: validate(node.members[name], value) for name, value in raw.items()}


def _parse_int(text: str) -> int:
    if not re.fullmatch(r"-?[0-9]+", text):
        raise invalid_parameter()
    return int(text)


def _parse_bool(text: str) -> int:
    if text not in ("0", "1"):
        raise invalid_parameter()
    return int(text)


_IS_CLEAN: Final[Mapping[str, Callable[[str], bool]]] = {
    "raw": lambda _: True,
    "trimmed": lambda text: text == text.strip(),
    "notags": lambda text: not _TAG.search(text) and not text.endswith("<"),
    "username": lambda text: _USERNAME.fullmatch(text) is not None,
    "alpha": lambda text: re.fullmatch(r"[A-Za-z]*", text) is not None,
    "name": lambda text: re.fullmatch(r"[A-Za-z0-9_-]*", text) is not None,
    "auth": lambda text: text in ENABLED_AUTH,
    "lang": lambda text: text in ("en", ""),
}


def is_clean(kind: str, text: str) -> bool:
    """Whether cleaning a text as this kind of parameter would leave it unchanged."""
    return _IS_CLEAN[kind](text)


def _validate_scalar(kind: str, text: str) -> str | int:
    if "\0" in text or any("\ud800" <= character <= "\udfff" for character in text):
        raise invalid_parameter()
    if kind == "int":
        return _parse_int(text)
    if kind == "bool":
        return _parse_bool(text)
    if not is_clean(kind, text):
        raise invalid_parameter()
    return text


_CUSTOM = ListParam(
    StructParam({"type": ScalarParam("name", required=True), "value": ScalarParam("raw", required=True)})
)
_PREFERENCES = ListParam(
    StructParam({"type": ScalarParam("raw", required=True), "value": ScalarParam("raw", required=True)})
)
_OPTIONAL: Final[Mapping[str, Node]] = {
    **{name: ScalarParam("notags") for name in ("middlename", "alternatename", "city", "phone1", "phone2")},
    **{
        name: ScalarParam("raw")
        for name in ("idnumber", "institution", "department", "address", "description", "timezone")
    },
    "password": ScalarParam("raw"),
    "auth": ScalarParam("auth"),
    "country": ScalarParam("alpha"),
    "lang": ScalarParam("lang"),
    "mailformat": ScalarParam("int"),
    "customfields": _CUSTOM,
    "preferences": _PREFERENCES,
}

CREATE: Final = StructParam(
    {
        "users": ListParam(
            StructParam(
                {
                    **_OPTIONAL,
                    "username": ScalarParam("username", required=True),
                    "firstname": ScalarParam("notags", required=True),
                    "lastname": ScalarParam("notags", required=True),
                    "email": ScalarParam("trimmed", required=True),
                    "createpassword": ScalarParam("bool"),
                }
            ),
            required=True,
        )
    }
)
UPDATE: Final = StructParam(
    {
        "users": ListParam(
            StructParam(
                {
                    **_OPTIONAL,
                    "id": ScalarParam("int", required=True),
                    "username": ScalarParam("username"),
                    "firstname": ScalarParam("notags"),
                    "lastname": ScalarParam("notags"),
                    "email": ScalarParam("trimmed"),
                    "suspended": ScalarParam("bool"),
                }
            ),
            required=True,
        )
    }
)
BY_FIELD: Final = StructParam(
    {"field": ScalarParam("alpha", required=True), "values": ListParam(ScalarParam("raw"), required=True)}
)
SEARCH: Final = StructParam(
    {
        "criteria": ListParam(
            StructParam({"key": ScalarParam("alpha", required=True), "value": ScalarParam("raw", required=True)}),
            required=True,
        )
    }
)
NO_PARAMS: Final = StructParam({})
