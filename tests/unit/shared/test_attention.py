"""Issues that need attention, as exposed to Prometheus."""

from datetime import UTC, datetime, timedelta

from shared.common.metrics.registry import Metrics
from shared.contracts.attention.issues import Issue, IssueKind
from shared.platform.service.metrics_collector import build_issue_gauges

NOW = datetime(2026, 3, 3, 6, tzinfo=UTC)


def refresh(metrics: Metrics, *issues: Issue) -> None:
    metrics.snapshots.replace_values(build_issue_gauges(issues, NOW))


def get_count_and_age(metrics: Metrics, vpd: str, kind: IssueKind, code: str = "") -> tuple[float | None, float | None]:
    labels = {"vpd": vpd, "what": kind.value, "code": code}
    number = metrics.registry.get_sample_value("esrbridge_attention", labels)
    return number, metrics.registry.get_sample_value("esrbridge_attention_seconds", labels)


def test_issue_is_exposed_until_its_own_service_refreshes_without_it() -> None:
    ingest, outbound = Metrics(), Metrics()
    held = Issue("T1", IssueKind.FILE_HELD, 2, "F006", NOW - timedelta(hours=1))
    refresh(ingest, held, Issue("T2", IssueKind.FILE_LATE, 0))
    refresh(outbound, Issue("T1", IssueKind.MATCHES, 3))
    assert get_count_and_age(ingest, "T1", IssueKind.FILE_HELD, "F006") == (2, 3600)
    assert get_count_and_age(ingest, "T2", IssueKind.FILE_LATE) == (None, None)
    refresh(ingest)
    assert get_count_and_age(ingest, "T1", IssueKind.FILE_HELD, "F006") == (None, None)
    assert get_count_and_age(outbound, "T1", IssueKind.MATCHES) == (3, None)
    assert get_count_and_age(ingest, "T1", IssueKind.MATCHES) == (None, None)
