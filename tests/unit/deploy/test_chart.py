"""The Kubernetes objects that the Helm chart renders."""

from functools import cache

import helm_python as helm
import kubernetes_validate
import pytest
import yaml

from esrbridge.settings.secret_copies import READERS
from shared.db.releases import SERVICES
from shared.messaging.topology import QUEUES
from shared.platform.service.runtime import STARTUP_TIMEOUT_SECONDS
from shared.platform.service.web import health_routes
from tests.unit.deploy.chart import CHART, NAME, VALUES, of_kind, pods, rendered, selects

CUSTOM_KINDS = {"ScaledObject", "TriggerAuthentication", "ServiceMonitor", "PrometheusRule", "HTTPRoute"}
"""Custom resource kinds, which Kubernetes has no built-in schema for."""

each_values = pytest.mark.parametrize("values", VALUES.values(), ids=VALUES.keys())


@each_values
def test_chart_passes_helm_lint(values):
    report = helm.lint(CHART, yaml.safe_load(values), strict=True)
    assert report["errors"] == []
    assert [message["error"] for message in report["messages"] if message["severity"] > 1] == []


@each_values
@pytest.mark.parametrize("version", ["1.27", kubernetes_validate.latest_version()])
def test_every_object_matches_the_kubernetes_schema(values, version, monkeypatch):
    read_once = cache(kubernetes_validate.utils.schema_contents)  # it parses all definitions again for each object
    monkeypatch.setattr(kubernetes_validate.utils, "schema_contents", read_once)
    for resource in rendered(values):
        if resource["kind"] not in CUSTOM_KINDS:
            kubernetes_validate.validate(resource, version, strict=True)


@each_values
def test_no_object_holds_a_secret(values):
    assert of_kind("Secret", values) == {}
    for pod in pods(values).values():
        for container in pod["spec"]["containers"]:
            assert {tuple(variable) for variable in container["env"]} == {("name", "value")}
    assert "postgresql://" not in str(rendered(values))
    assert "amqp" not in str(rendered(values))


@each_values
def test_every_container_is_confined(values):
    for pod in pods(values).values():
        spec = pod["spec"]
        assert spec["automountServiceAccountToken"] is False
        assert spec["enableServiceLinks"] is False
        assert spec["securityContext"]["runAsNonRoot"] is True
        assert spec["securityContext"]["runAsUser"] == 10001
        assert spec["securityContext"]["seccompProfile"] == {"type": "RuntimeDefault"}
        for container in spec["containers"]:
            assert container["resources"]["limits"].keys() == {"cpu", "memory"}
            assert container["securityContext"] == {
                "allowPrivilegeEscalation": False,
                "readOnlyRootFilesystem": True,
                "capabilities": {"drop": ["ALL"]},
            }
            assert "/tmp" in {mount["mountPath"] for mount in container["volumeMounts"]}


@pytest.mark.parametrize("service", SERVICES)
def test_probes_use_real_routes_and_allow_for_the_startup_timeout(service):
    [container] = pods()[service]["spec"]["containers"]
    offered = {route.path for route in health_routes(service, None, None, None).routes}
    probes = {name: container[f"{name}Probe"] for name in ("startup", "liveness", "readiness")}
    assert {probe["httpGet"]["path"] for probe in probes.values()} <= offered
    assert probes["startup"]["periodSeconds"] * probes["startup"]["failureThreshold"] > STARTUP_TIMEOUT_SECONDS
    assert probes["readiness"]["httpGet"]["path"] == "/health/serving"
    assert container["args"] == ["admin", "serve", service]


@each_values
def test_first_migration_runs_first_and_needs_no_chart_resources(values):
    [job] = of_kind("Job", values).values()
    assert job["metadata"]["annotations"]["helm.sh/hook"] == "pre-install"
    spec = job["spec"]["template"]["spec"]
    chart_objects = {resource["metadata"]["name"] for resource in rendered(values)}
    for volume in spec["volumes"]:
        sources = [volume, *volume.get("projected", {}).get("sources", ())]
        used = {source[kind]["name"] for source in sources for kind in ("secret", "configMap") if kind in source}
        assert used & chart_objects == set()
        assert "persistentVolumeClaim" not in volume
    assert "serviceAccountName" not in spec


@each_values
def test_upgrade_stops_the_old_pods_while_its_migration_waits(values):
    for service in SERVICES:
        assert of_kind("Deployment", values)[f"{NAME}-{service}"]["spec"]["strategy"] == {"type": "Recreate"}
    jobs = [item["metadata"] for revision in (2, 3) for item in rendered(values, revision) if item["kind"] == "Job"]
    assert [(job["name"], job.get("annotations")) for job in jobs] == [
        (f"{NAME}-migrate-2", None),
        (f"{NAME}-migrate-3", None),
    ]


@each_values
def test_the_admin_pod_runs_only_on_request(values):
    assert of_kind("Deployment", values)[f"{NAME}-admin"]["spec"]["replicas"] == 0


@pytest.mark.parametrize(
    ("pod", "readers"),
    [*((name, [name] if name in READERS else []) for name in SERVICES), ("admin", sorted(READERS))],
)
def test_a_pod_has_only_its_own_secrets(pod, readers):
    volumes = [
        volume for volume in pods("trusts: {secrets: []}")[pod]["spec"]["volumes"] if volume["name"] == "secrets"
    ]
    names = [source["secret"]["name"] for volume in volumes for source in volume["projected"]["sources"]]
    assert names == [f"esrbridge-{name}-secrets" for name in readers]


def test_migration_job_can_be_disabled():
    assert of_kind("Job", "migrate: {enabled: false}") == {}


def test_changing_trust_settings_restarts_no_pod():
    first, second = ("config: {files: {bridge.yaml: one}}", "config: {files: {bridge.yaml: other}}")
    assert of_kind("ConfigMap", first) != of_kind("ConfigMap", second)
    assert of_kind("Deployment", first) == of_kind("Deployment", second)
    for pod in pods().values():
        for mount in pod["spec"]["containers"][0]["volumeMounts"]:
            assert "subPath" not in mount  # a subPath mount is not updated in a running pod


def list_settings_folders(pod):
    """The ConfigMap of each folder of settings."""
    maps = {volume["name"]: volume["configMap"]["name"] for volume in pod["spec"]["volumes"] if "configMap" in volume}
    mounts = pod["spec"]["containers"][0]["volumeMounts"]
    assert len({mount["mountPath"] for mount in mounts}) == len(mounts)
    return {mount["mountPath"]: maps[mount["name"]] for mount in mounts if mount["name"] in maps}


@pytest.mark.parametrize("name", [*SERVICES, "admin"])
def test_every_pod_that_reads_settings_has_the_profiles_and_frameworks(name):
    folders = list_settings_folders(pods(VALUES["everything"])[name])
    files = {
        path: of_kind("ConfigMap", VALUES["everything"]).get(made, {}).get("data") for path, made in folders.items()
    }
    assert files["/etc/esrbridge/profiles"].keys() == files["/etc/esrbridge/frameworks"].keys() == {"999.yaml"}


def test_a_hosts_own_mount_for_profiles_stays():
    values = """
    defaults:
      volumes: [{name: own, configMap: {name: our-profiles}}]
      volumeMounts: [{name: own, mountPath: /etc/esrbridge/profiles}]
    """
    assert list_settings_folders(pods(values)["people"])["/etc/esrbridge/profiles"] == "our-profiles"


def test_only_services_that_use_a_volume_have_it():
    claims = {
        name: {volume["name"] for volume in pod["spec"]["volumes"] if "persistentVolumeClaim" in volume}
        for name, pod in pods().items()
    }
    assert {name: volumes for name, volumes in claims.items() if volumes} == {
        "admin": {"files", "archive"},
        "ingest": {"files", "archive"},
        "outbound": {"files"},
    }


@each_values
def test_every_selector_matches_the_intended_pods(values):
    labels = {name: pod["metadata"]["labels"] for name, pod in pods(values).items()}

    def selected(selector):
        return {name for name, candidate in labels.items() if selects(selector, candidate)}

    for service, resource in of_kind("Service", values).items():
        assert selected({"matchLabels": resource["spec"]["selector"]}) == {service}
    for kind in ("Deployment", "PodDisruptionBudget"):
        for name, resource in of_kind(kind, values).items():
            assert selected(resource["spec"]["selector"]) == {name.removeprefix(f"{NAME}-")}
    for resource in of_kind("NetworkPolicy", values).values():
        assert selected(resource["spec"]["podSelector"])
    for resource in of_kind("ServiceMonitor", values).values():
        chart_objects = of_kind("Service", values)
        assert (
            len(
                [
                    1
                    for candidate in chart_objects.values()
                    if selects(resource["spec"]["selector"], candidate["metadata"]["labels"])
                ]
            )
            == 6
        )


@each_values
def test_single_replica_service_has_no_disruption_budget(values):
    scaled = {name: resource["spec"]["minReplicaCount"] for name, resource in of_kind("ScaledObject", values).items()}
    min_replicas = {
        name: resource["spec"].get("replicas", scaled.get(name))
        for name, resource in of_kind("Deployment", values).items()
    }
    assert of_kind("PodDisruptionBudget", values).keys() == {
        name for name, number in min_replicas.items() if number > 1
    }


def test_outbound_scales_on_its_running_and_waiting_trusts():
    resources = of_kind("ScaledObject", VALUES["everything"])
    queries = {
        name: trigger["metadata"]["query"]
        for name, resource in resources.items()
        for trigger in resource["spec"]["triggers"]
        if trigger["type"] == "prometheus"
    }
    assert queries == {
        f"{NAME}-outbound": 'sum(avg_over_time(esrbridge_lms_trusts{namespace="trusts",state="syncing"}[2m])) + '
        'max(avg_over_time(esrbridge_lms_trusts{namespace="trusts",state="waiting"}[2m]))'
    }


@each_values
def test_autoscaling_uses_the_queues_that_each_service_consumes(values):
    owned = {service: {queue.name for queue in QUEUES if queue.owner == service} for service in SERVICES}
    for name, resource in of_kind("ScaledObject", values).items():
        triggers = resource["spec"]["triggers"]
        queues = {trigger["metadata"]["queueName"] for trigger in triggers if trigger["type"] == "rabbitmq"}
        assert queues == owned[name.removeprefix(f"{NAME}-")]
        assert {type(value) for trigger in triggers for value in trigger["metadata"].values()} == {str}
        assert "replicas" not in of_kind("Deployment", values)[resource["spec"]["scaleTargetRef"]["name"]]["spec"]
