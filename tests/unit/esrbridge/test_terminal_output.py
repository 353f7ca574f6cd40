"""Every command prints text on a terminal and JSON on request, whatever its service returns.

The services are replaced by examples made from the response models, so a new command is covered by itself.
"""

import json
import re
from collections.abc import Sequence
from datetime import date, datetime
from enum import Enum
from types import NoneType, UnionType
from typing import Annotated, Any, Literal, Union, get_args, get_origin

import pytest
from pydantic import BaseModel

from esrbridge.cli import GROUPS, MENU
from esrbridge.commands import files, options, people
from esrbridge.reports.render import Renderer
from shared import catalogue
from shared.contracts.command import Details, Each, Table
from shared.errors import ConfigurationError
from shared.network.service_client import ServiceClient
from tests.support.cli import run_cli
from tools.reference.cli_page import list_commands

USER_TEXT = "[red]:smile:{x}[/]\x1b[2J\nnext"
SHOWN_TEXT = "[red]:smile:{x}[/] [2J next"
COMMANDS = list_commands()
DECLARED = {command.name: command for command in catalogue.list_commands()}

WITHOUT_A_RESULT = {
    *("demo", "init", "console", "admin serve", "admin migrate", "admin simulate", "admin samples"),
    *("admin schema", "admin secrets"),
}
"""These run or create something, or print a document."""

NEED_REAL_RESPONSES = {
    *("doctor", "status", "go-live plan", "go-live apply", "go-live rollback", "people retention"),
    *("mappings export", "mappings add", "mappings remove", "requirements export", "reconciliation overwritten"),
}
"""These interpret their responses, or page until one is empty. The end-to-end tests run them."""

CALLERS = [
    name
    for name, command in COMMANDS.items()
    if any(parameter.name == "target" for parameter in command.params) and name not in NEED_REAL_RESPONSES
]

ARGUMENTS = {
    "admin acknowledge": ["dead-letters"],
    "reports import": ["months.csv"],
    "accounts decide": ["decisions.csv"],
    "accounts merger import": ["numbers.csv"],
    "mappings import": ["empty.yaml"],
    "mappings settle": ["FIRE", "new"],
    "requirements import": ["rules.yaml"],
    **{f"reports months {name}": ["2026-09"] for name in ("restate", "leave-out", "keep")},
    "dead edit": ["1", "--set", "a=b"],
    **{f"dead {name}": ["1"] for name in ("replay", "undo", "assign", "hold", "note", "link", "plan")},
    **{f"reconciliation {name}": ["1"] for name in ("accept", "repair", "undo")},
    **{f"completions {name}": ["--reference", "1"] for name in ("resend", "withdraw", "settle")},
}


class ModelJson(dict):
    """A response object, which notices a template that names a key its model does not have."""

    def get(self, key, default=None):
        return self[key]

    def __or__(self, other):
        return ModelJson({**self, **other})


def build_example(kind, *, is_empty=False):
    """Return JSON of this type with every value set, or with every list and text empty."""
    origin, arguments = get_origin(kind), get_args(kind)
    if origin is Literal:
        return arguments[0]
    if origin in (Annotated, Union, UnionType):
        return None if is_empty and NoneType in arguments else build_example(arguments[0], is_empty=is_empty)
    if origin in (list, Sequence, dict):
        items = [] if is_empty else [build_example(arguments[-1])]
        keys = get_args(arguments[0]) or ["applied"]
        return items if origin is not dict else dict(zip(keys, items, strict=False))
    if kind is not Any and issubclass(kind, BaseModel):
        kind.model_rebuild()
        return ModelJson(
            (field.alias or name, "" if name == "next" else build_example(field.annotation, is_empty=is_empty))
            for name, field in kind.model_fields.items()
        )
    if kind is not Any and issubclass(kind, Enum):
        return next(iter(kind)).value
    values = {bool: not is_empty, int: 2, float: 0.5, date: "2026-03-04", datetime: "2026-07-01T05:30:00+00:00"}
    return values.get(kind, "" if is_empty else USER_TEXT)


@pytest.fixture
def run(monkeypatch, tmp_path):
    """Run a command with its required parameters, against example responses."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "months.csv").write_text("Month,Overall\nMarch 2025,85\n")
    (tmp_path / "decisions.csv").write_text("Person ID,LMS ID,Decision\n1,,new\n")
    (tmp_path / "numbers.csv").write_text("Old employee number,New employee number\n1,2\n")
    (tmp_path / "empty.yaml").write_text("{}")
    (tmp_path / "rules.yaml").write_text("rules: []")

    def run_command(name, *extra, is_terminal, is_empty=False):
        async def call(_client, operation, **_fields):
            assert operation.url
            return operation.parse(build_example(operation.response, is_empty=is_empty))

        async def download(_client, operation, **_fields):
            return json.dumps(build_example(operation.response, is_empty=is_empty)).encode()

        async def stream(_client, _operation, **_fields):
            yield "trust,day,person_id,state".encode("utf-8-sig")

        monkeypatch.setattr(ServiceClient, "call", call)
        monkeypatch.setattr(ServiceClient, "stream", stream)
        monkeypatch.setattr(ServiceClient, "download", download)
        for module in (files, options, people):
            monkeypatch.setattr(module, "is_terminal", lambda: is_terminal)
        words = [*name.split(), "http://127.0.0.1", "--trust", "999", *ARGUMENTS.get(name, ()), *extra]
        for parameter in COMMANDS[name].params[1:]:
            is_option = parameter.param_type_name == "option"
            if "--wait" in parameter.opts:
                words += ["--wait", "0"]
            elif parameter.required and (parameter.opts[0] not in words if is_option else name not in ARGUMENTS):
                choices = get_args(parameter.type_descriptor.annotation)
                value = "2026-03-04" if parameter.metavar == "DATE" else next(iter(choices), "1")
                words += [*parameter.opts[:is_option], value if isinstance(value, str) else "1"]
        result = run_cli(*words, code=None, env={"ESRBRIDGE_API_TOKEN": "token"})
        assert result.stdout, result.output
        return result.stdout

    return run_command


@pytest.mark.parametrize("name", CALLERS)
def test_command_prints_text_on_a_terminal_and_json_on_request(run, name):
    text = run(name, is_terminal=True)

    assert not re.match(r'\s*(\[\s*[{"\]]|\{)', text)
    assert "\x1b" not in text
    assert "\nnext" not in text.replace("\nnext: ", ""), "a value broke out of its line"
    assert text.count("{x}") == text.count("[red]:smile:{x}[/]"), "a value was read as markup"
    assert json.loads(run(name, "--json", is_terminal=True))


@pytest.mark.parametrize("name", DECLARED)
def test_declared_command_gives_a_pipe_its_response_and_explains_an_empty_one(run, name):
    command = DECLARED[name]

    piped = run(name, is_terminal=False)

    if command.pipes_text:
        assert piped == run(name, is_terminal=True)
    else:
        assert json.loads(piped) == build_example(command.operation.response)
    assert re.search(r"\w+ \w+", run(name, is_terminal=True, is_empty=True))


@pytest.mark.parametrize("name", DECLARED)
def test_declared_text_names_only_keys_of_the_response(name):
    command = DECLARED[name]
    renderer = Renderer(80, {"target": "TARGET", "request": {}})

    assert list(renderer.render(command.text, build_example(command.operation.response)))


def test_every_command_with_a_result_has_json_and_documents_it():
    with_json = {name for name, command in COMMANDS.items() if any("--json" in p.opts for p in command.params)}
    documented = {name for name, command in COMMANDS.items() if hasattr(command.callback, "returns")}

    assert with_json == documented == COMMANDS.keys() - WITHOUT_A_RESULT


def test_every_declared_command_is_reachable_under_a_name_of_its_own():
    assert len(DECLARED) == len(catalogue.list_commands())
    assert {name.rpartition(" ")[0] for name in DECLARED} <= GROUPS.keys()
    assert [name for name in DECLARED if COMMANDS[name].callback.__doc__ != DECLARED[name].help] == []


def test_help_lists_at_most_twenty_commands_by_task_and_no_type_for_a_flag():
    text = run_cli("--help").stdout
    listed = re.findall(r"^│ ([a-z][a-z-]*) ", text, re.MULTILINE)

    assert listed == [name for names in MENU.values() for name in names]
    assert len(listed) <= 20
    assert all(task in text for task in MENU)
    for words in ([], ["dead"], ["dead", "list"], ["accounts", "waiting"], ["once"]):
        assert "<bool>" not in run_cli(*words, "--help").stdout


def render(text, data, width=80, **request):
    return list(Renderer(width, {"target": "demo", "request": request}).render(text, data))


def test_template_formats_values_and_drops_sections_without_one():
    data = {"n": 1200, "one": 1, "none": 0, "name": "NHS|CSTF|Fire Safety - 2 Years|", "why": USER_TEXT}
    data |= {"at": "2026-07-01T05:30:00+00:00", "closes_on": "0001-01-01"}
    text = ("{n:person/people}, {one:file}[, {none} more][, {a.b}]", "[{none}]", "{name!c} {at} {closes_on}", "{why}")

    assert render(text, data) == ["1,200 people, 1 file", "Fire Safety (2 years) 2026-07-01 06:30 at once", SHOWN_TEXT]


def test_table_wraps_only_its_last_column_and_becomes_blocks_when_that_does_not_fit():
    table = Table({"ID": "{id}", "Empty": "{none}", "Why": "{why}"}, empty="None.", more="--after {id}")
    rows = [{"id": "abcdefgh", "why": "a reason that is too long for one line"}]

    assert render(table, rows, 36) == ["ID        Why", "abcdefgh  a reason that is too long", "          for one line"]
    assert render(table, rows, 20, limit=1) == [
        "ID: abcdefgh",
        "Why: a reason that is too long for one line",
        "There may be more. Add --after abcdefgh",
    ]
    assert render((table, Each("{id}", empty="Nobody.")), []) == ["None.", "Nobody."]


def test_result_without_declared_text_is_printed_as_labelled_values():
    data = {"person_id": "1", "note": "", "jobs": [{"is_main": True, "codes": ["a", "b"]}], "lms": {"at": None}}

    assert render(Details(), data) == ["Person ID: 1", "Jobs:", "  Is main: yes", "  Codes: a, b"]


def test_erasure_preview_says_who_the_person_is_and_names_them_only_on_request(run):
    masked, revealed = (run("people erase", *flag, is_terminal=True).splitlines()[1] for flag in ([], ["--reveal"]))

    assert masked.startswith(f"  number {SHOWN_TEXT}, hired ")
    assert revealed.startswith(f"  {SHOWN_TEXT} {SHOWN_TEXT}, number ")


def test_file_in_a_missing_folder_is_refused_under_its_own_name(tmp_path):
    with pytest.raises(ConfigurationError, match=r"missing/plan\.xlsx: the folder .*missing does not exist"):
        options.save_file(tmp_path / "missing" / "plan.xlsx", b"")
