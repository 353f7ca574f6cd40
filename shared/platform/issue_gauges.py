"""Prometheus gauges for issues that need attention."""

from collections.abc import Iterable
from datetime import datetime

from shared.common.metrics.snapshot import ATTENTION, ATTENTION_SECONDS, GaugeReading
from shared.contracts.issues import Issue


def build_issue_gauges(issues: Iterable[Issue], now: datetime) -> GaugeReading:
    """Return the gauge values for these issues."""
    by_cause: dict[tuple[str, ...], Issue] = {
        (issue.vpd, issue.what.value, issue.code): issue for issue in issues if issue.number
    }
    ages = {key: (now - issue.since).total_seconds() for key, issue in by_cause.items() if issue.since}
    return {ATTENTION: {key: issue.number for key, issue in by_cause.items()}, ATTENTION_SECONDS: ages}
