"""When so much of a file has failed that it is an incident, and the outcomes are not verified."""

from typing import Final

MIN_FAILED: Final = 10
"""Fewer failed records of one file are only tasks."""

RECENT_FAILURES: Final = "interval '4 days'"
"""It outlasts a long weekend."""


def build_failing_condition(failed: str, records: str) -> str:
    """Return an SQL condition on two counts: a third of the file has failed, or a twentieth of a large one."""
    is_third = f"{failed} >= {MIN_FAILED} AND {failed} * 3 >= {records}"
    is_twentieth = f"{failed} >= 100 AND {failed} * 20 >= {records}"
    return f"({is_third} OR {is_twentieth})"
