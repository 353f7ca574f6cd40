"""The Helm chart's values and their effects."""

import re
import subprocess
import tarfile
import tomllib

import helm_python as helm
import pytest
import yaml

from esrbridge.settings.passwords import service_passwords
from services.console.limits import DeadLetterLimits
from shared.common.release import RELEASE
from shared.config import load_config
from shared.db.engine import make_engine
from shared.db.releases import SERVICES
from shared.settings.environment import Settings, load_settings
from tests.unit.deploy.chart import CHART, EVERYTHING, HELM, ROOT, VALUES, of_kind, pods, rendered, selects

SET_BY_CHART = {"database_url", "broker_url", "api_token", "config", "files", "archive", "port", "public_port"}
"""Settings that follow from what the chart mounts and opens."""


@pytest.mark.parametrize(
    ("values", "said"),
    [
        ("replicas: 2", "'replicas' not allowed"),
        ("services: {persons: {}}", "'persons' not allowed"),
        ("services: {people: {replica: 2}}", "at '/services/people': additional properties 'replica' not allowed"),
        ("defaults: {replicas: two}", "at '/defaults/replicas': got string, want integer"),
        ("broker: {secret: a, key: b, password: c}", "at '/broker': additional properties 'password' not allowed"),
        ("defaults: {env: {ESRBRIDGE_DATABASE_URL: x}}", "invalid propertyName 'ESRBRIDGE_DATABASE_URL'"),
        ("defaults: {env: {ESRBRIDGE_LOG_LEVEL: LOUD}}", "value must be one of 'DEBUG', 'INFO', 'WARNING', 'ERROR'"),
        ("config: {files: {profile.yaml: x}}", "at '/config/files': missing property 'bridge.yaml'"),
        ("autoscaling: {services: {outbound: {day: 0, night: 1, most: 1}}}", "minimum: got 0, want 1"),
        ("autoscaling: {enabled: true, services: {people: {day: 9}}}", "autoscaling.services.people: 'most' is less"),
        ("httpRoute: {enabled: true, host: a.example}", "httpRoute.parentRefs is missing"),
        ("proxy: {url: 'http://user:password@proxy.example'}", "at '/proxy/url'"),
        ("ingress: {enabled: true}", "ingress.host is missing"),
    ],
)
def test_invalid_value_is_rejected_with_its_name(values, said):
    with pytest.raises(helm.HelmError) as refused:
        rendered(values)
    assert said in str(refused.value)


def test_every_setting_of_a_service_can_be_given_and_no_other():
    with helm.Chart.load(CHART) as chart:
        allowed = set(chart.schema["$defs"]["env"]["propertyNames"]["then"]["enum"])
    known = {f"ESRBRIDGE_{name.upper()}" for name in Settings.model_fields.keys() - SET_BY_CHART - {"now"}}
    assert allowed == known | {f"ESRBRIDGE_DEAD_{name.upper()}" for name in DeadLetterLimits.model_fields}


def test_service_env_combines_defaults_and_its_own_values():
    env = {
        variable["name"]: variable["value"] for variable in pods(EVERYTHING)["people"]["spec"]["containers"][0]["env"]
    }
    assert env == {
        "ESRBRIDGE_SECRETS_DIR": "/run/esrbridge",
        "ESRBRIDGE_CA_FILE": "/run/authorities/ca.crt",
        "ESRBRIDGE_LOG_LEVEL": "INFO",
        "HTTPS_PROXY": "http://proxy.example",
        "ESRBRIDGE_SCAN_SECONDS": "5",
    }
    assert "ESRBRIDGE_SCAN_SECONDS" not in str(pods(EVERYTHING)["ingest"])
    assert "FORWARDED_ALLOW_IPS" in str(pods(EVERYTHING)["console"])


@pytest.fixture
def secrets():
    """Secrets as they are made before an installation, by name."""
    result = subprocess.run([HELM / "make-secrets", "db.example:5432/esrbridge"], capture_output=True, check=True)
    others = {"esrbridge-admin": {"database_url": "postgresql://a@b/c"}, "esrbridge-broker": {"broker_url": "amqp://b"}}
    return others | {
        resource["metadata"]["name"]: resource["stringData"] for resource in yaml.safe_load_all(result.stdout)
    }


def write_secrets(pod, secrets, folder):
    """Write the secret files that a pod would have mounted."""
    [login] = [volume for volume in pod["spec"]["volumes"] if volume["name"] == "login"]
    for source in login["projected"]["sources"]:
        for item in source["secret"]["items"]:
            (folder / item["path"]).write_text(secrets[source["secret"]["name"]][item["key"]])


@pytest.mark.parametrize("service", SERVICES)
def test_a_service_finds_its_settings_in_what_its_pod_mounts(service, secrets, tmp_path, monkeypatch):
    write_secrets(pods()[service], secrets, tmp_path)
    monkeypatch.setenv("ESRBRIDGE_SECRETS_DIR", str(tmp_path))
    monkeypatch.setenv("ESRBRIDGE_CONFIG", "/etc/esrbridge/bridge.yaml")
    settings = load_settings()
    password = secrets["esrbridge-database"][f"{service}_password"]
    assert settings.database_url == f"postgresql://esrbridge_{service}:{password}@db.example:5432/esrbridge"
    assert settings.broker_url == "amqp://b"
    assert len(settings.api_token) == 48


@pytest.mark.parametrize("pod", ["migrate", "admin"])
def test_the_migration_finds_its_passwords_in_what_its_pod_mounts(secrets, tmp_path, pod):
    write_secrets(pods()[pod], secrets, tmp_path)
    url, passwords = service_passwords({"ESRBRIDGE_SECRETS_DIR": str(tmp_path)})
    assert url == "postgresql://a@b/c"
    assert passwords == {service: secrets["esrbridge-database"][f"{service}_password"] for service in SERVICES}


def can_connect(policies, source, target):
    """Return whether the source pod may connect to the target pod's HTTP port."""

    def allowed(direction, peers, own_labels, peer_labels):
        applicable = [p["spec"] for p in policies if direction in p["spec"]["policyTypes"]]
        rules = [r for p in applicable if selects(p["podSelector"], own_labels) for r in p.get(direction.lower(), ())]
        return any(
            {"port": 8000} in rule["ports"]
            and any("podSelector" in peer and selects(peer["podSelector"], peer_labels) for peer in rule.get(peers, ()))
            for rule in rules
        )

    return allowed("Egress", "to", source, target) and allowed("Ingress", "from", target, source)


def test_only_the_console_recalls_previews_rereading_and_lookups_may_call_other_services():
    policies = of_kind("NetworkPolicy").values()
    labels = {name: pod["metadata"]["labels"] for name, pod in pods().items()}
    pairs = {
        (source, target)
        for source in labels
        for target in SERVICES
        if can_connect(policies, labels[source], labels[target])
    }
    recalls = {("competency", service) for service in ("ingest", "outbound")} | {("people", "outbound")}
    rereading = {("ingest", service) for service in ("people", "competency")}
    lookups = {(service, "people") for service in ("competency", "outbound", "confirmations")}
    lookups.add(("confirmations", "outbound"))
    assert pairs == {("console", service) for service in SERVICES} | recalls | rereading | lookups


def test_the_chart_carries_every_alert_and_dashboard_of_the_project(tmp_path):
    monitoring_dir = ROOT / "deploy" / "monitoring"
    rules = [yaml.safe_load(path.read_text("utf-8")) for path in sorted(monitoring_dir.glob("*.rules.yml"))]
    assert [resource["spec"] for resource in of_kind("PrometheusRule", EVERYTHING).values()] == rules
    dashboards = [
        text
        for name, resource in of_kind("ConfigMap", EVERYTHING).items()
        if "dashboard" in name
        for text in resource["data"].values()
    ]
    assert dashboards == [path.read_text("utf-8") for path in sorted(monitoring_dir.glob("*.dashboard.json"))]
    with tarfile.open(helm.package(CHART, destination=tmp_path)) as packed:
        assert {f"esrbridge/monitoring/{path.name}" for path in monitoring_dir.iterdir()} <= set(packed.getnames())


def test_chart_version_matches_the_project_version():
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]["version"]
    assert project == RELEASE
    chart = yaml.safe_load((CHART / "Chart.yaml").read_text("utf-8"))
    assert chart["appVersion"] == project
    assert chart["version"] == re.sub(r"\.dev.*", "-dev", project)


@pytest.mark.parametrize("values", VALUES.values(), ids=VALUES.keys())
def test_the_example_of_postgresql_has_connections_for_every_replica(values):
    [cluster] = yaml.safe_load_all((HELM / "examples" / "postgresql.yaml").read_text("utf-8"))
    max_replicas = {
        name: resource["spec"]["maxReplicaCount"] for name, resource in of_kind("ScaledObject", values).items()
    }
    fixed = {name: resource["spec"].get("replicas", 0) for name, resource in of_kind("Deployment", values).items()}
    replicas = [(fixed | max_replicas)[name] for name in fixed]
    during_rollout = sum(number + -(-number // 4) for number in replicas)
    pool = make_engine("postgresql://somebody@db.example/esrbridge", name="test").pool
    assert pool._max_overflow == 0
    assert during_rollout * pool.size() < int(cluster["spec"]["postgresql"]["parameters"]["max_connections"])


def test_first_install_example_has_a_valid_configuration(tmp_path):
    for name, text in of_kind("ConfigMap", VALUES["values-first"])["esrbridge-config"]["data"].items():
        (tmp_path / name).write_text(text)
    assert [trust.vpd for trust in load_config(tmp_path / "bridge.yaml").trusts] == ["999"]


def test_a_role_prefix_reaches_the_migration_and_the_services_logins(monkeypatch):
    [container] = pods("{database: {rolePrefix: staging}}")["migrate"]["spec"]["containers"]
    assert {"name": "ESRBRIDGE_ROLE_PREFIX", "value": "staging"} in container["env"]
    monkeypatch.setenv("ROLE_PREFIX", "staging")
    result = subprocess.run([HELM / "make-secrets", "db.example/staging"], capture_output=True, check=True, text=True)
    assert set(re.findall(r"postgresql://(\w+):", result.stdout)) == {f"staging_{service}" for service in SERVICES}
