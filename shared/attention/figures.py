"""The gauges of issues that need attention."""

from collections.abc import Iterable
from datetime import datetime

from shared.attention.matters import Matter
from shared.metrics.snapshot import ATTENTION, ATTENTION_SECONDS, Reading


def figures_of(matters: Iterable[Matter], now: datetime) -> Reading:
    """Return the gauge values for these issues."""
    found: dict[tuple[str, ...], Matter] = {(one.vpd, one.what.value, one.code): one for one in matters if one.number}
    ages = {key: (now - one.since).total_seconds() for key, one in found.items() if one.since}
    return {ATTENTION: {key: one.number for key, one in found.items()}, ATTENTION_SECONDS: ages}
