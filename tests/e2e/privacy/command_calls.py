"""The calls of every command that has a target, generated from the command line's own parameters."""

import asyncio
import re
from datetime import datetime
from itertools import product
from pathlib import Path

from tests.e2e.privacy.calls import FOLDER, SHARED_TOKEN, Answer, Call, read_content
from tests.e2e.privacy.marked_trust import LAST_MORNING, VPD
from tests.e2e.privacy.route_calls import list_choices
from tests.e2e.privacy.values import PERSON_PARAMETERS
from tests.service.console.guarded_bridge import SHARED, get_token
from tests.support.cli import run_cli
from tools.reference.cli_page import list_commands

COMMANDS = {
    name: command for name, command in list_commands().items() if "target" in {option.name for option in command.params}
}
"""The others work on files, or as the database's owner, and have no role."""

_VIEWS_WITH_A_REASON = ("people file",)
_ACTIONS_WITHOUT_A_REASON = (
    "go-live plan",
    "requirements exemptions add",
    "requirements exemptions end",
    "admin notify test",
)
_SAMPLES = {"month": "2026-01", "set_": "last_name=Example", "why": "a test"}
_FIGURES = "Month,Overall\nMarch 2025,85\n"
_INPUT_FILES = {
    "mappings import": ("in.yaml", "mappings: [{competence_id: '301', certification: FIRE}]"),
    "requirements import": ("in.yaml", "rules: []"),
    "reports import": ("in.csv", _FIGURES),
    "accounts decide": ("in.csv", "Person ID,LMS ID,Decision\n1,,new\n"),
    "accounts merger import": ("in.csv", "Old person ID,New person ID\n1,2\n"),
}
_OPTIONS = {
    "mappings add": [["--competence-id", "301"]],
    "people erase": [[], ["--reveal"]],
    "people retention": [["--leavers-days", "30"]],
    "go-live plan": [["--json"], ["--reveal", "--xlsx", "out.xlsx"]],
    "dead show": [["--edits", "--reveal"]],
    "reports compliance": [
        [*people, *more]
        for people in (["--list", "lacking"], ["--matrix", "person"])
        for more in ([], ["--reveal", "--format", "csv"], ["--reveal", "--format", "xlsx", "--output", "out.xlsx"])
    ],
}
"""What a command needs besides its required parameters, or combinations that show more."""


def list_command_calls(url, folder, scratch, values):
    """``scratch`` is a folder for the files that commands read and write."""
    return [
        _build_call(name, arguments, question, url, folder, scratch)
        for name, command in COMMANDS.items()
        for arguments, question in _list_arguments(name, command, scratch, values)
    ]


def _is_view(name):
    has_reason = "why" in {option.name for option in COMMANDS[name].params}
    return name in _VIEWS_WITH_A_REASON or not (has_reason or name in _ACTIONS_WITHOUT_A_REASON)


def _list_arguments(name, command, scratch, values):
    options = {option.name: option for option in command.params if option.name != "target"}
    is_view = _is_view(name)
    needed = [key for key, option in options.items() if option.required or key in ("why", "wait")]
    if not is_view:
        needed += [key for key in ("letters", "reference") if key in options and key not in needed]
    choices = {key: _list_values(name, options[key], scratch, values) for key in needed}
    bases = [dict(zip(choices, chosen, strict=True)) for chosen in product(*choices.values())]
    people = [key for key in PERSON_PARAMETERS if key in needed or (key in options and is_view)]
    reveal = ["--reveal"] if "reveal" in options else []

    def spell(chosen):
        pairs = ((options[key], str(chosen[key])) for key in options if key in chosen)
        return [
            word for option, value in pairs for word in [option.opts[0], value][option.param_type_name == "argument" :]
        ]

    extras = [[]] if is_view or name not in _OPTIONS else []
    extras += _OPTIONS.get(name, [])
    if is_view:
        extras += [reveal] if reveal else []
        suffix = "html" if name == "people file" else "csv"
        files = [key for key in ("output", "workbook") if key in options and key not in needed]
        extras += [[*reveal, f"--{key}", f"out.{'xlsx' if key == 'workbook' else suffix}"] for key in files]
    questions = values.list_questions(name, is_view=is_view)[:3]
    if not choices.keys() & people:
        yield from ((spell(base) + extra, None) for base in bases for extra in extras)
    for key in people:
        yield from ((spell(bases[0] | {key: asked.text}) + extra, asked) for asked in questions for extra in extras)


def _list_values(name, option, scratch, values):
    kind = option.type_descriptor.annotation
    if option.name == "wait":  # nothing does the work here
        return ["0"]
    if name == "reports tables fetch":
        return [scratch / "out.tables"]
    if kind is Path:
        path = scratch / f"{name}-{_INPUT_FILES[name][0]}"
        path.write_text(_INPUT_FILES[name][1], encoding="utf-8")
        return [path]
    default = "2026-09-01" if kind is datetime else _SAMPLES.get(option.name, "1")
    find_values = values.get if _is_view(name) else values.choose
    return find_values(name, option.name) or list_choices(kind)[:1] or [default]


def _build_call(name, arguments, question, url, folder, scratch):
    words = [str(scratch / word) if word.startswith("out.") else word for word in arguments]

    async def send(role):
        token = SHARED if role == SHARED_TOKEN else get_token(role)
        target = [folder, "--now", LAST_MORNING] if role == FOLDER else [url]
        command = [*name.split(), *target, *words, "--trust", VPD]
        result = await asyncio.to_thread(run_cli, *command, code=None, env={"ESRBRIDGE_API_TOKEN": token})
        texts = [result.stdout, result.stderr]
        for path in filter(Path.is_file, [*scratch.glob("out.*"), *scratch.glob("out.*/*")]):
            texts.append(read_content(path.read_bytes()))
            path.unlink()
        return Answer(_find_status(result), " ".join(texts))

    return Call(name, " ".join(arguments), send, _is_view(name), question)


def _find_status(result):
    if result.exit_code < 2:
        return 200
    if status := re.search(r"HTTP (\d+)", result.stderr):
        return int(status[1])
    return 422 if "Usage:" in result.stderr else 409
