"""The counters and gauges of one application."""

from collections.abc import Iterator

from prometheus_client import GC_COLLECTOR, PLATFORM_COLLECTOR, PROCESS_COLLECTOR, CollectorRegistry, Counter, Gauge
from prometheus_client.metrics_core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from shared.common.metrics.snapshot import GAUGES, GaugeReading, GaugeValues, SnapshotGauge


class SnapshotCollector(Collector):
    """Exposes the latest reading of each snapshot gauge."""

    def __init__(self) -> None:
        self._values: dict[SnapshotGauge, GaugeValues] = {gauge: {} for gauge in GAUGES}

    def replace_values(self, reading: GaugeReading) -> None:
        """Replace all values of the gauges in ``reading``, leaving other gauges unchanged."""
        self._values.update(reading)

    def collect(self) -> Iterator[Metric]:
        """Yield the gauges for a scrape."""
        for gauge, values in self._values.items():
            family = GaugeMetricFamily(gauge.name, gauge.documentation, labels=gauge.labels)
            for labels, value in values.items():
                family.add_metric(labels, value)
            yield family


class Metrics:
    """A Prometheus registry and its metrics.

    Each application has its own instance, so applications in the same process keep separate values.
    """

    def __init__(self) -> None:
        self.registry = CollectorRegistry()
        self.snapshots = SnapshotCollector()
        for collector in (GC_COLLECTOR, PLATFORM_COLLECTOR, PROCESS_COLLECTOR, self.snapshots):
            self.registry.register(collector)
        self.wait_codes: set[str] = set()
        """Every error code that has paused a loop, kept so that its gauge can report 0 after recovery."""
        self._trust_gauges: list[Gauge] = []
        counter, gauge = self._add_counter, self._add_gauge

        self.messages_handled = counter("esrbridge_messages_handled_total", "Messages handled.", "service", "queue")
        self.messages_emitted = counter(
            "esrbridge_messages_emitted_total", "Messages committed to the outbox.", "service", "type"
        )
        self.queue_messages = gauge("esrbridge_queue_messages", "Messages ready in a queue.", "service", "queue")
        self.queue_seconds = gauge(
            "esrbridge_queue_seconds", "Age of a consumer's oldest message in flight.", "service", "queue"
        )
        self.outbox_rows = gauge("esrbridge_outbox_rows", "Outbox rows not published yet.", "service")
        self.outbox_seconds = gauge("esrbridge_outbox_seconds", "Age of the oldest unpublished row.", "service")
        self.gates_waiting = gauge(
            "esrbridge_gates_waiting", "Complete files that are waiting for events before being applied.", "vpd"
        )
        self.gates_forced = counter(
            "esrbridge_gates_forced_total", "Files applied although some of their events never arrived.", "vpd"
        )
        self.lms_trusts = gauge(
            "esrbridge_lms_trusts",
            "Trusts that this replica is `syncing` with their LMS, or that are `waiting` for room in it. "
            "Several replicas may count the same waiting trust.",
            "state",
        )

        self.loop_waiting = gauge(
            "esrbridge_loop_waiting", "1 while a loop waits for an unavailable system.", "service", "loop"
        )
        self.loop_stuck = gauge(
            "esrbridge_loop_stuck",
            "1 while a loop makes no progress and is not waiting for a dependency.",
            "service",
            "loop",
        )
        self.loops_waiting_for = gauge("esrbridge_loops_waiting_for", "Waiting loops, by cause.", "service", "code")
        self.job_failures = counter("esrbridge_job_failures_total", "Background runs that failed.", "service", "job")
        self.late_steps = gauge(
            "esrbridge_late_steps", "Overdue runs of a scheduled step, one per day.", "service", "step", "vpd"
        )
        self.figures_unread = gauge(
            "esrbridge_figures_unread", "1 while metrics of a kind cannot be read and are stale.", "service", "kind"
        )
        self.settings_faults = gauge(
            "esrbridge_settings_faults", "Errors in a trust's settings; its previous settings stay active.", "vpd"
        )

        connection = ("job", "vpd", "folder")
        self.connection_waiting = gauge(
            "esrbridge_connection_waiting", "1 while a connection backs off after a failure.", *connection
        )
        self.connection_failures = counter(
            "esrbridge_connection_failures_total", "Failed attempts on a connection.", *connection, "code"
        )
        self.connection_files = counter(
            "esrbridge_connection_files_total", "Files collected or delivered.", *connection
        )
        self.report_rows_skipped = counter(
            "esrbridge_report_rows_skipped_total", "Rows skipped by reads of an LMS report.", "job", "vpd", "reason"
        )

        self.dead_letters = counter("esrbridge_dead_letters_total", "Messages dead-lettered.", "service", "code")
        self.dead_letter_oldest_seconds = gauge(
            "esrbridge_dead_letter_oldest_seconds", "Age of the oldest open dead letter that is not on hold.", "vpd"
        )
        self.dead_letter_alarm = gauge(
            "esrbridge_dead_letter_alarm", "1 while the oldest open dead letter is older than the limit.", "vpd"
        )

        self.completions_overdue = gauge(
            "esrbridge_completions_overdue", "Completions that ESR should have confirmed by now.", "vpd"
        )
        self.completions_oldest_open_seconds = gauge(
            "esrbridge_completions_oldest_open_seconds", "Age of the oldest unconfirmed completion.", "vpd"
        )
        self.completions_refused = counter(
            "esrbridge_completions_refused_total", "Completions that ESR rejected, by error code.", "vpd", "code"
        )
        self.confirmations_unmatched = gauge(
            "esrbridge_confirmations_unmatched", "Unresolved anomalies in ESR's confirmations.", "vpd"
        )

    def clear_trust_gauges(self) -> None:
        """Clear all per-trust gauges so that removed trusts stop raising alerts.

        Background tasks repopulate the gauges for the remaining trusts.
        """
        for gauge in self._trust_gauges:
            gauge.clear()

    def _add_counter(self, name: str, documentation: str, *labels: str) -> Counter:
        return Counter(name, documentation, labels, registry=self.registry)

    def _add_gauge(self, name: str, documentation: str, *labels: str) -> Gauge:
        gauge = Gauge(name, documentation, labels, registry=self.registry)
        if "vpd" in labels:
            self._trust_gauges.append(gauge)
        return gauge
