"""Latency percentiles."""

import pytest

from bench.national.stages.latency import _percentile


@pytest.mark.parametrize(
    ("values", "share", "expected"),
    [(100, 0.99, 99), (100, 0.50, 50), (101, 0.99, 100), (50, 0.99, 50), (1, 0.99, 1), (200, 0.99, 198)],
)
def test_percentile_uses_the_nearest_rank(values: int, share: float, expected: int) -> None:
    assert _percentile([float(value) for value in range(1, values + 1)], share) == expected
