"""``docker compose up -d`` is a whole upgrade."""

import subprocess
import sys

import pytest
import yaml
from uvicorn.middleware.proxy_headers import ProxyHeadersMiddleware

from esrbridge.settings.secret_copies import MARKER, READERS
from shared.db.releases import SERVICES
from tests.unit.deploy.chart import ROOT

CONTAINERS = yaml.safe_load((ROOT / "docker-compose.yml").read_text("utf-8"))["services"]


SECRETS = ":/etc/esrbridge/secrets:ro"


def list_volumes(name):
    """Return a container's volumes, except the one that hides the folder of secrets."""
    return {volume for volume in CONTAINERS[name]["volumes"] if not volume.endswith(SECRETS)}


@pytest.mark.parametrize("service", SERVICES)
def test_a_service_has_only_its_own_copies_in_place_of_the_secrets(service):
    [mount] = set(CONTAINERS[service]["volumes"]) - list_volumes(service)
    copier = CONTAINERS["secret-copier"]
    target = copier["command"][3]
    copied_to = [
        volume.partition(":")[2] for volume in copier["volumes"] if volume.startswith(mount.removesuffix(SECRETS))
    ]

    assert copied_to == ([f"{target}/{service}"] if service in READERS else [])
    assert CONTAINERS[service]["depends_on"]["secret-copier"] == {"condition": "service_healthy"}
    assert copier["healthcheck"]["test"][-1] == f"{target}/{READERS[-1]}/{MARKER}"
    assert (f"secrets/{service}" in (ROOT / "deploy/image/Dockerfile").read_text()) == (service in READERS)


def test_services_wait_for_the_migration_of_their_own_image_and_not_for_each_other():
    for service in SERVICES:
        waits = CONTAINERS[service]["depends_on"]
        assert waits["migrate"] == {"condition": "service_completed_successfully"}
        assert waits.keys().isdisjoint(SERVICES)
        assert CONTAINERS[service]["image"] == CONTAINERS["migrate"]["image"]


def test_check_can_read_the_settings_and_reach_the_sites_in_the_admin_container():
    assert set(CONTAINERS["admin"]["volumes"]) >= list_volumes("console")
    assert CONTAINERS["admin"]["networks"] == CONTAINERS["outbound"]["networks"]


def test_admin_has_the_owners_login_and_both_disks_and_runs_only_on_request():
    admin = CONTAINERS["admin"]
    assert set(admin["volumes"]) > list_volumes("ingest")
    assert [secret["target"] for secret in admin["secrets"]] == ["esrbridge_admin_database_url"]
    assert (admin["profiles"], admin["depends_on"]) == (["admin"], {})


def test_the_deployment_check_starts():
    result = subprocess.run([sys.executable, ROOT / "deploy/prove/run"], env={}, capture_output=True, check=False)
    assert result.stderr.startswith(b"set DOCKER_HOST")


def test_the_image_is_built_once():
    assert [name for name, container in CONTAINERS.items() if "build" in container] == ["migrate"]


async def test_the_console_sees_a_users_address_behind_a_proxy_on_the_host():
    async def console(*_):
        pass

    default = CONTAINERS["console"]["environment"]["FORWARDED_ALLOW_IPS"].partition(":-")[2].rstrip("}")
    scope = {"type": "http", "client": ("172.18.0.1", 1), "headers": [(b"x-forwarded-for", b"192.0.2.1, 10.1.2.3")]}
    await ProxyHeadersMiddleware(console, default)(scope, None, None)
    assert scope["client"][0] == "10.1.2.3"
