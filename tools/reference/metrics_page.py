"""Generates ``docs/reference/metrics.md`` from the Prometheus registry."""

from prometheus_client import Counter, Gauge

from shared.common.metrics import snapshot
from shared.common.metrics.registry import Metrics
from tools.reference.markdown import format_codes, render_page, render_prose, render_table


def render_metrics() -> str:
    """Return the page."""
    metrics = [
        (gauge.name, "gauge", gauge.labels, gauge.documentation)
        for gauge in vars(snapshot).values()
        if isinstance(gauge, snapshot.SnapshotGauge)
    ]
    for metric in vars(Metrics()).values():
        if isinstance(metric, Counter | Gauge):
            (family,) = metric.describe()
            name = f"{family.name}_total" if family.type == "counter" else family.name
            metrics.append((name, family.type, metric._labelnames, family.documentation))  # noqa: SLF001 - no public API
    rows = [(f"`{name}`", kind, format_codes(labels), meaning) for name, kind, labels, meaning in sorted(metrics)]
    introduction = (
        "Each service exposes `/metrics` for Prometheus, with these metrics and the client library's `process_` and "
        "`python_` ones. The label `vpd` is the trust. docs/hosting/monitoring.md describes the alerts and dashboards."
    )
    table = render_table(("Name", "Type", "Labels", "Meaning"), rows)
    return render_page("Metrics", "`shared/common/metrics/`", [render_prose(introduction), table])
