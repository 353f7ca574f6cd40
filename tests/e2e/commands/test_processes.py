"""One command of each group in a process of its own.

Commands import their code lazily, so a missing or circular import shows only here: the other tests run them in a
process that has imported everything.
"""

import pytest

from esrbridge.cli import COMMANDS
from tests.e2e import story
from tests.e2e.trusts import (
    FILES_LMS,
    write_settings,
)
from tests.support.cli import run_cli_process
from tests.support.embedded import keep_database_running

VPD = "999"
ENVIRONMENT = {"ESRBRIDGE_NOW": "2026-03-02T06:00"}

CASES = [
    ("status FOLDER", 0, "Every line accounted for"),
    ("check FOLDER", 0, "trusts: 1, errors: 0"),
    ("admin acknowledge FOLDER duplicates --why test", 2, "no matching issue needs attention"),
    ("reports audit FOLDER --action nothing", 0, "No audit entries match."),
    ("doctor FOLDER", 0, "Every connection works"),
    ("admin samples FOLDER", 0, "esrbridge go-live readiness report"),
    ("admin migrate", 2, "ESRBRIDGE_ADMIN_DATABASE_URL"),
    ("admin resume 999 --folder FOLDER --why test", 2, "is not paused"),
    ("reports compliance FOLDER --format json", 0, '"day": "2026-03-02"'),
    ("reports differences FOLDER", 0, "there is nothing to compare"),
    ("reports starters FOLDER", 0, "Fully trained on day one"),
    ("admin resync FOLDER --why test", 0, "people"),
    ("dead list FOLDER --json", 0, "[]"),
    ("people staff-list status FOLDER", 0, "This trust has no staff list"),
    ("files list FOLDER", 0, "complete  19 records"),
    ("files reread FOLDER --why test", 0, "No stored record needs correcting"),
    ("people erase FOLDER 9000001", 1, "Cannot be erased: this person works for the trust"),
    ("people retention FOLDER --leavers-days 30", 0, "Audit entries: no period set"),
    ("people links FOLDER", 0, "[]"),
    ("people find FOLDER sampelton", 0, '"person_id": "900000'),
    ("people show FOLDER 9000001", 0, '"state": "employee"'),
    ("accounts show FOLDER 9000001", 0, '"suspended": false'),
    ("accounts upcoming FOLDER", 0, "[]"),
    ("accounts unmatched FOLDER", 0, "[]"),
    ("accounts merger show FOLDER", 0, '"handed_over": 0'),
    ("reconciliation run FOLDER", 0, "Accounts and training records not verified"),
    ("go-live plan FOLDER", 2, "set 'mode: plan'"),
    ("reconciliation list FOLDER", 0, "[]"),
    ("approvals list FOLDER", 0, "Nothing is waiting for approval."),
    ("mappings show FOLDER", 0, "FIRE"),
    ("requirements check FOLDER", 0, "Fire safety"),
    ("accounts matches FOLDER", 0, "[]"),
    ("mappings export FOLDER", 0, "FIRE"),
    ("requirements import FOLDER missing.yaml --why test", 2, "missing.yaml"),
    ("admin nights show FOLDER", 0, "completion-file"),
    ("completions list FOLDER", 0, "[]"),
    ("completions worklist FOLDER --json", 0, "[]"),
    ("reports tables fetch FOLDER --output tables", 2, "warehouse: true"),
    ("tasks list FOLDER --json", 0, "totals"),
    ("completions recall show FOLDER 1", 2, "there is no recall 1"),
    ("admin notify test http://127.0.0.1:1 --trust 999", 2, "set ESRBRIDGE_API_TOKEN"),
]


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("processes")
    write_settings(folder, {VPD: FILES_LMS})
    story.put(folder, VPD, story.FULL, story.sample(VPD, story.FULL))
    with keep_database_running(folder):
        assert run_cli_process("once", folder, "--json", env=ENVIRONMENT).stderr == ""
        yield folder


@pytest.mark.sweep(8)
@pytest.mark.parametrize(("command", "code", "expected"), CASES, ids=[case[0] for case in CASES])
def test_a_command_runs_in_a_new_process(folder, command, code, expected):
    arguments = [folder if word == "FOLDER" else word for word in command.split()]
    result = run_cli_process(*arguments, code=code, env=ENVIRONMENT)
    assert expected in (result.stderr if code == 2 else result.stdout)


def test_every_command_module_has_a_case():
    modules = {name: path.partition(".")[0] for name, path in COMMANDS.items()}
    names = []
    for command, _, _ in CASES:
        words = command.split()
        names += [" ".join(words[:length]) for length in (1, 2, 3)]
    assert {modules[name] for name in names if name in modules} == set(modules.values())
