"""Exponential backoff."""

from shared.common.backoff import compute_backoff


def test_the_delay_doubles_up_to_the_limit() -> None:
    assert [compute_backoff(retries, 0.5, 5) for retries in range(6)] == [0.5, 1, 2, 4, 5, 5]


def test_a_long_outage_does_not_overflow() -> None:
    assert compute_backoff(1_000_000, 0.1, 3600) == 3600


def test_jitter_takes_off_up_to_half() -> None:
    delays = {compute_backoff(9, 1, 8, jitter=True) for _ in range(50)}
    assert len(delays) > 1
    assert all(4 <= delay <= 8 for delay in delays)
