"""Every service has the same top-level modules."""

from pathlib import Path

import pytest

from shared.db.releases import SERVICES

ROOT = Path(__file__).parents[2]


@pytest.mark.parametrize("service", SERVICES)
def test_every_service_has_the_standard_modules(service):
    modules = {path.name for path in (ROOT / "services" / service).glob("*.py")}
    assert {"domain.py", "store.py", "handlers.py", "api.py", "main.py"} <= modules
