"""The Kubernetes objects that the Helm chart renders."""

import helm_python as helm
import kubernetes_validate
import pytest
import yaml

from shared.db.releases import SERVICES
from shared.messaging.topology import QUEUES
from shared.platform.service.runtime import STARTUP_TIMEOUT_SECONDS
from shared.platform.service.web import health_routes
from tests.unit.deploy.chart import CHART, NAME, VALUES, of_kind, pods, rendered, selects

OF_OPERATORS = {"ScaledObject", "TriggerAuthentication", "ServiceMonitor", "PrometheusRule", "HTTPRoute"}
"""Custom resource kinds, which Kubernetes has no built-in schema for."""

each_values = pytest.mark.parametrize("values", VALUES.values(), ids=VALUES.keys())


@each_values
def test_helm_finds_no_fault_in_the_chart(values):
    report = helm.lint(CHART, yaml.safe_load(values), strict=True)
    assert report["errors"] == []
    assert [found["error"] for found in report["messages"] if found["severity"] > 1] == []


@each_values
@pytest.mark.parametrize("version", ["1.27", kubernetes_validate.latest_version()])
def test_every_object_is_as_kubernetes_wants_it(values, version):
    for one in rendered(values):
        if one["kind"] not in OF_OPERATORS:
            kubernetes_validate.validate(one, version, strict=True)


@each_values
def test_no_object_holds_a_secret(values):
    assert of_kind("Secret", values) == {}
    for pod in pods(values).values():
        for container in pod["spec"]["containers"]:
            assert {tuple(one) for one in container["env"]} == {("name", "value")}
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
def test_a_service_is_asked_what_it_answers_and_has_time_to_find_its_neighbours(service):
    [container] = pods()[service]["spec"]["containers"]
    offered = {route.path for route in health_routes(service, None, None, None).routes}
    probes = {name: container[f"{name}Probe"] for name in ("startup", "liveness", "readiness")}
    assert {probe["httpGet"]["path"] for probe in probes.values()} <= offered
    assert probes["startup"]["periodSeconds"] * probes["startup"]["failureThreshold"] > STARTUP_TIMEOUT_SECONDS
    assert probes["readiness"]["httpGet"]["path"] == "/health/serving"
    assert container["args"] == ["serve", service]


@each_values
def test_the_database_is_migrated_first_and_with_nothing_that_the_chart_makes_later(values):
    [job] = of_kind("Job", values).values()
    assert job["metadata"]["annotations"]["helm.sh/hook"] == "pre-install,pre-upgrade"
    spec = job["spec"]["template"]["spec"]
    made = {one["metadata"]["name"] for one in rendered(values)}
    for volume in spec["volumes"]:
        sources = [volume, *volume.get("projected", {}).get("sources", ())]
        used = {source[kind]["name"] for source in sources for kind in ("secret", "configMap") if kind in source}
        assert used & made == set()
        assert "persistentVolumeClaim" not in volume
    assert "serviceAccountName" not in spec


def test_the_migration_can_be_left_to_somebody_else():
    assert of_kind("Job", "migrate: {enabled: false}") == {}


def test_other_settings_of_the_trusts_restart_no_pod():
    one, other = ("config: {files: {bridge.yaml: one}}", "config: {files: {bridge.yaml: other}}")
    assert of_kind("ConfigMap", one) != of_kind("ConfigMap", other)
    assert of_kind("Deployment", one) == of_kind("Deployment", other)
    for pod in pods().values():
        for mount in pod["spec"]["containers"][0]["volumeMounts"]:
            assert "subPath" not in mount  # a subPath mount is not updated in a running pod


def test_only_services_that_use_a_volume_have_it():
    claims = {
        name: {volume["name"] for volume in pod["spec"]["volumes"] if "persistentVolumeClaim" in volume}
        for name, pod in pods().items()
    }
    assert {name: volumes for name, volumes in claims.items() if volumes} == {
        "ingest": {"files", "archive"},
        "outbound": {"files"},
    }


@each_values
def test_every_selector_finds_the_pods_it_is_about(values):
    labels = {name: pod["metadata"]["labels"] for name, pod in pods(values).items()}

    def found(selector):
        return {name for name, own in labels.items() if selects(selector, own)}

    for service, one in of_kind("Service", values).items():
        assert found({"matchLabels": one["spec"]["selector"]}) == {service}
    for kind in ("Deployment", "PodDisruptionBudget"):
        for name, one in of_kind(kind, values).items():
            assert found(one["spec"]["selector"]) == {name.removeprefix(f"{NAME}-")}
    for one in of_kind("NetworkPolicy", values).values():
        assert found(one["spec"]["podSelector"])
    for one in of_kind("ServiceMonitor", values).values():
        made = of_kind("Service", values)
        assert len([1 for own in made.values() if selects(one["spec"]["selector"], own["metadata"]["labels"])]) == 6


@each_values
def test_a_service_of_one_replica_keeps_no_node_from_being_emptied(values):
    scaled = {name: one["spec"]["minReplicaCount"] for name, one in of_kind("ScaledObject", values).items()}
    least = {name: one["spec"].get("replicas", scaled.get(name)) for name, one in of_kind("Deployment", values).items()}
    assert of_kind("PodDisruptionBudget", values).keys() == {name for name, number in least.items() if number > 1}


@each_values
def test_replicas_follow_the_very_queues_that_a_service_consumes(values):
    owned = {service: {queue.name for queue in QUEUES if queue.owner == service} for service in SERVICES}
    for name, one in of_kind("ScaledObject", values).items():
        triggers = one["spec"]["triggers"]
        queues = {trigger["metadata"]["queueName"] for trigger in triggers if trigger["type"] == "rabbitmq"}
        assert queues == owned[name.removeprefix(f"{NAME}-")]
        assert {type(value) for trigger in triggers for value in trigger["metadata"].values()} == {str}
        assert "replicas" not in of_kind("Deployment", values)[one["spec"]["scaleTargetRef"]["name"]]["spec"]
