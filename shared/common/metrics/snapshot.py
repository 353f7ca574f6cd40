"""Gauges that a service refreshes periodically from its database.

All of a gauge's values are replaced at once. A removed trust therefore disappears at the next refresh, and no series
goes missing during a settings reload, which would reset an alert's ``for`` period.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True, slots=True)
class SnapshotGauge:
    """A gauge definition. The values are held by each application's ``SnapshotCollector``."""

    name: str
    documentation: str
    labels: tuple[str, ...]


GaugeValues = Mapping[tuple[str, ...], float]
"""A gauge's values, keyed by label values."""

GaugeReading = Mapping[SnapshotGauge, GaugeValues]
"""The values of several gauges from a single refresh."""

ATTENTION: Final = SnapshotGauge(
    "esrbridge_attention",
    "Issues that need attention, by kind (`what`), including acknowledged ones. "
    "`vpd` is `*` for the hosting team's channels, and empty for settings that belong to no trust.",
    ("vpd", "what", "code"),
)
ATTENTION_SECONDS: Final = SnapshotGauge(
    "esrbridge_attention_seconds", "Age of the oldest issue that needs attention.", ("vpd", "what", "code")
)
CATEGORIES: Final = SnapshotGauge(
    "esrbridge_attention_category",
    "The issues of served trusts, as `incident`, `task` or `note`. "
    "One that usually resolves itself is left out for its first hour.",
    ("vpd", "what", "code", "category"),
)
ACKNOWLEDGED: Final = SnapshotGauge(
    "esrbridge_attention_acknowledged",
    "Incidents that an operator has acknowledged, and issues whose tasks are all set aside.",
    ("vpd", "what", "code"),
)
TASKS: Final = SnapshotGauge(
    "esrbridge_tasks", "Open tasks, as the list had them at most 15 minutes ago.", ("vpd", "what", "owner")
)
COMPLETE_UP_TO: Final = SnapshotGauge(
    "esrbridge_complete_up_to_timestamp_seconds",
    "The time up to which a service's work for a trust is complete, towards the LMS or ESR. 0 if it never has been.",
    ("service", "vpd", "direction"),
)
TRUSTS: Final = SnapshotGauge("esrbridge_trust", "1 for each trust that is served, with its name.", ("vpd", "name"))
FILES: Final = SnapshotGauge(
    "esrbridge_recent_files",
    "Files received from the trust's folders in the last 24 hours, by status.",
    ("vpd", "status"),
)
LINES: Final = SnapshotGauge(
    "esrbridge_recent_lines", "Lines in files received in the last 24 hours, by outcome or `pending`.", ("vpd", "fate")
)
OUTCOME_PEOPLE: Final = SnapshotGauge(
    "esrbridge_outcome_people",
    "People for whom an outcome is `held`, `missed` or `unverified`.",
    ("vpd", "outcome", "state"),
)
OUTCOME_VERIFIED: Final = SnapshotGauge(
    "esrbridge_outcome_verified",
    "1 if an outcome has current figures, and 0 if it is not verified.",
    ("vpd", "outcome"),
)

GAUGES: Final = (
    ATTENTION,
    ATTENTION_SECONDS,
    CATEGORIES,
    ACKNOWLEDGED,
    TASKS,
    COMPLETE_UP_TO,
    TRUSTS,
    FILES,
    LINES,
    OUTCOME_PEOPLE,
    OUTCOME_VERIFIED,
)
