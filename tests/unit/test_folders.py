"""Every service has the same top-level modules."""

from pathlib import Path

import pytest

from shared.db.releases import SERVICES

ROOT = Path(__file__).parents[2]
LAYERS = {"outbound": {"rules", "store", "api"}, "competency": {"training", "reporting"}}


@pytest.mark.parametrize("service", SERVICES)
def test_every_service_has_the_standard_modules(service):
    modules = {path.stem for path in (ROOT / "services" / service).iterdir()}
    assert {"main", "features", "handlers"} | LAYERS.get(service, {"domain", "store", "api"}) <= modules
