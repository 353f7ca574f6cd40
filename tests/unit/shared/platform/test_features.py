"""What the services' lists of features must hold."""

import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest
import typer
from typer.main import get_command

import services
from esrbridge.cli import app
from shared.catalogue import list_commands
from shared.common.feature_lists import SERVICE_NAMES, read_feature_list
from shared.contracts.attention import issue_kinds
from shared.contracts.attention.issue_kinds import IssueKind, declare_kind, list_kinds
from shared.errors import ConfigurationError
from shared.platform.features.declaration import load_service

ROOT = Path(services.__file__).parent.parent


@pytest.mark.parametrize("service", SERVICE_NAMES)
def test_every_declared_feature_is_listed_once(service):
    files = [path for path in (ROOT / "services" / service).rglob("*.py") if "\nFEATURE: " in path.read_text("utf-8")]
    declared = [".".join(path.relative_to(ROOT).with_suffix("").parts) for path in files]
    assert sorted(read_feature_list(service).features) == sorted(declared)


def test_reading_the_contracts_imports_no_code_of_a_service():
    program = """
import sys
from shared.common.feature_lists import import_feature_contracts
import_feature_contracts()
print(*(name for name, module in sys.modules.items() if not hasattr(module, "__path__")))
"""
    modules = subprocess.check_output([sys.executable, "-c", program], cwd=ROOT, text=True).split()
    assert [name for name in modules if name.startswith("services.") and not name.endswith(".contract")] == []


def test_a_feature_cannot_take_the_name_of_another_kind(monkeypatch):
    contract = SimpleNamespace(__name__="trial.contract", KIND=declare_kind(IssueKind.DUPLICATES.declaration))
    monkeypatch.setattr(issue_kinds, "import_feature_contracts", lambda: [contract])
    with pytest.raises(ValueError, match="declares the kind duplicates, which exists"):
        list_kinds()


@pytest.mark.parametrize("entry", ["tests.samples.haedcount.feature", "tests.samples.headcount"])
def test_a_wrong_entry_says_where_to_correct_it(entry, monkeypatch):
    monkeypatch.setattr("services.people.features.FEATURES", (entry,))
    with pytest.raises(ConfigurationError, match=f"{entry} .* Correct FEATURES in services/people/features"):
        load_service("people")


def test_every_declared_command_is_in_a_group_of_the_command_line():
    for declared in list_commands():
        command = get_command(app)
        for word in declared.name.split():
            command = command.get_command(typer.Context(command), word)
            assert command, f"add the group of '{declared.name}' to esrbridge/cli.py"
