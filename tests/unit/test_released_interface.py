"""Everything that a release offered still exists: docs/reference/compatibility.md."""

import json

import pytest

from shared.catalogue import list_operations
from shared.common.upgrade import RELEASE, is_earlier
from shared.contracts.attention.issue_kinds import list_kinds
from tests.released.interface import BOTH, INPUT, OUTPUT, SEPARATOR, describe_interface, describe_schema, find_breaks
from tests.released.recordings import list_releases, read_recording

TEXT, NUMBER = {"type": "string"}, {"type": "integer"}
NULLABLE_TEXT = {"anyOf": [TEXT, {"type": "null"}]}


@pytest.fixture(scope="module")
def interface():
    return describe_interface()


@pytest.mark.parametrize("release", list_releases("interface.json"))
def test_interface_still_contains_that_of_a_release(release, interface):
    breaks = find_breaks(json.loads(read_recording(release, "interface.json")), interface)
    assert not breaks, "\n".join(breaks)


def test_what_the_last_release_would_misunderstand_waits_for_the_upgrade(interface):
    """An earlier service lacks a new route and ignores a decision's new field. An earlier console lacks a new issue."""
    earlier = [release for release in list_releases("interface.json") if is_earlier(release, RELEASE)]
    released = json.loads(read_recording(earlier[-1], "interface.json"))
    added = interface.keys() - released.keys()
    for operation in list_operations():
        route = SEPARATOR.join(("routes", operation.service, f"{operation.method} {operation.path}"))
        has_new_field = any(path.startswith(f"{route}{SEPARATOR}body") for path in added)
        if route in added or (has_new_field and operation.is_decision):
            assert operation.since == RELEASE, route
    known = released[SEPARATOR.join(("settings", "console", "notify", "[]", "alerts", "[]"))]["choices"]
    assert [kind for kind in list_kinds() if kind not in known and kind.declaration.since != RELEASE] == []


def build_object(*required, **properties):
    return {"type": "object", "properties": properties, "required": required}


@pytest.mark.parametrize(
    ("old", "new", "broken"),
    [
        pytest.param(build_object(a=TEXT), build_object(a=TEXT, b=TEXT), [], id="added"),
        pytest.param(build_object(a=TEXT), build_object(b=TEXT), [INPUT, OUTPUT], id="renamed"),
        pytest.param(build_object(a=TEXT), build_object(a=NUMBER), [INPUT, OUTPUT], id="retyped"),
        pytest.param(build_object(a=TEXT), build_object("a", a=TEXT), [INPUT], id="now required"),
        pytest.param(build_object(), build_object("a", a=TEXT), [INPUT], id="new and required"),
        pytest.param(build_object(), build_object(a=build_object("b", b=TEXT)), [], id="required in a new section"),
        pytest.param(build_object("a", a=TEXT), build_object(a=TEXT), [OUTPUT], id="now optional"),
        pytest.param(TEXT, NULLABLE_TEXT, [OUTPUT], id="now nullable"),
        pytest.param(NULLABLE_TEXT, TEXT, [INPUT], id="no longer nullable"),
        pytest.param({"enum": ["a"]}, {"enum": ["a", "b"]}, [], id="value added"),
        pytest.param({"enum": ["a", "b"]}, {"enum": ["a"]}, [INPUT, OUTPUT], id="value removed"),
        pytest.param(TEXT, {"enum": ["a"]}, [INPUT], id="now a choice"),
        pytest.param(NUMBER | {"default": 1}, NUMBER | {"default": 2}, [INPUT, OUTPUT], id="other default"),
        pytest.param(NUMBER | {"maximum": 5}, NUMBER | {"maximum": 9}, [], id="wider limit"),
        pytest.param(NUMBER | {"maximum": 5}, NUMBER | {"maximum": 4}, [INPUT], id="narrower limit"),
        pytest.param({"type": "array", "items": TEXT}, {"type": "array", "items": NUMBER}, [INPUT, OUTPUT], id="items"),
    ],
)
def test_change_is_a_break_only_for_those_who_would_notice(old, new, broken):
    def describe(schema, direction):
        return {SEPARATOR.join(path): entry for path, entry in describe_schema(("value",), schema, {}, direction)}

    directions = [way for way in (INPUT, OUTPUT, BOTH) if find_breaks(describe(old, way), describe(new, way))]
    assert directions == (broken and [*broken, BOTH])
