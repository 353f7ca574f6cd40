"""What the services' lists of features must hold."""

import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

import services
from shared.common.feature_lists import SERVICE_NAMES, read_feature_list
from shared.contracts.attention import issue_kinds
from shared.contracts.attention.issue_kinds import IssueKind, declare_kind, list_kinds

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
