"""Exponential backoff, shared by all retry loops. No I/O."""

import random
from typing import Final

_MAX_DOUBLINGS: Final = 40
"""Caps the exponent so that a long outage cannot overflow a float. High enough to reach every limit in use."""


def compute_backoff(retries: int, first_seconds: float, max_seconds: float, *, jitter: bool = False) -> float:
    """Return the delay in seconds: ``first_seconds`` doubled per previous retry, capped at ``max_seconds``.

    ``jitter`` randomly shortens the delay by up to half, so that replicas do not retry in lockstep.
    """
    seconds = min(first_seconds * 2.0 ** min(retries, _MAX_DOUBLINGS), max_seconds)
    return seconds * random.uniform(0.5, 1.0) if jitter else seconds  # noqa: S311 - not used for security
