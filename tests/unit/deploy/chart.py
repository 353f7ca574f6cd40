"""Helpers that render the Helm chart with its example values and with every option enabled."""

from functools import cache
from pathlib import Path

import helm_python as helm
import yaml

ROOT = Path(__file__).parents[3]
HELM = ROOT / "deploy" / "helm"
CHART = HELM / "esrbridge"
NAME = "bridge"

EVERYTHING = """
config: {files: {bridge.yaml: "trusts_from: trusts.d"}}
trusts: {files: {999.yaml: "vpd: '999'"}}
profiles: {files: {999.yaml: "profile: ours"}}
frameworks: {files: {999.yaml: "subjects: []"}}
defaults: {replicas: 3, env: {HTTPS_PROXY: "http://proxy.example"}, podLabels: {team: learning}}
services: {people: {replicas: 0, env: {ESRBRIDGE_SCAN_SECONDS: 5}}}
authorities: {configMap: authorities}
autoscaling:
  {enabled: true, prometheus: "http://prometheus.example", services: {confirmations: {day: 0, night: 1, most: 2}}}
ingress: {enabled: true, host: bridge.example, ingestHost: ingest.example, controllerAddresses: 10.0.0.0/8}
httpRoute: {enabled: true, parentRefs: [{name: public}], host: bridge.example, ingestHost: ingest.example}
monitoring: {serviceMonitor: {enabled: true}, rules: {enabled: true}, dashboards: {enabled: true}}
"""

VALUES = {
    "none": "{}",
    "everything": EVERYTHING,
    **{path.stem: path.read_text("utf-8") for path in sorted((HELM / "examples").glob("values-*.yaml"))},
}
"""Values by name, as strings so that rendering can be cached."""


@cache
def rendered(values="{}", revision=1):
    """Return every Kubernetes object of a release with these values."""
    with helm.Chart.load(CHART) as chart:
        files = chart.render(
            yaml.safe_load(values),
            name=NAME,
            namespace="trusts",
            revision=revision,
            is_install=revision == 1,
            is_upgrade=revision > 1,
        )
    texts = [text for name, text in files.items() if not name.endswith(".txt")]
    return [resource for text in texts for resource in yaml.safe_load_all(text) if resource]


def of_kind(kind, values="{}"):
    """The objects of a kind, by name."""
    return {resource["metadata"]["name"]: resource for resource in rendered(values) if resource["kind"] == kind}


def pods(values="{}"):
    """Return the pod templates, by component."""
    workloads = [*of_kind("Deployment", values).values(), *of_kind("Job", values).values()]
    templates = [workload["spec"]["template"] for workload in workloads]
    return {template["metadata"]["labels"]["app.kubernetes.io/component"]: template for template in templates}


def selects(selector, labels):
    """Return whether a selector matches the labels."""
    match_labels = selector.get("matchLabels", {})
    terms = selector.get("matchExpressions", ())
    assert all(term["operator"] == "In" for term in terms)
    return all(labels.get(key) == value for key, value in match_labels.items()) and all(
        labels.get(term["key"]) in term["values"] for term in terms
    )
