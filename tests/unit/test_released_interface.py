"""What the last release offered still exists, but for the breaks that have an upgrade step in the changelog."""

import json

import pytest

from tests.released.interface import BOTH, INPUT, OUTPUT, SEPARATOR, describe_interface, describe_schema, find_breaks
from tests.released.recordings import HERE, list_releases, read_recording

TEXT, NUMBER = {"type": "string"}, {"type": "integer"}
NULLABLE_TEXT = {"anyOf": [TEXT, {"type": "null"}]}


def test_every_break_of_the_last_release_is_intended():
    release = list_releases("interface.json")[-1]
    breaks = find_breaks(json.loads(read_recording(release, "interface.json")), describe_interface())
    assert breaks == (HERE / release / "breaks.txt").read_text("utf-8").splitlines()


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
