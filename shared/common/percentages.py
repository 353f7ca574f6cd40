"""Compares counts with a target. A rounded figure would show 84.96% as meeting 85%."""

import math
from fractions import Fraction


def count_shortfall(valid: int, required: int, target_percent: float) -> int:
    """Return how many more would have to be valid to reach the target; 0 if it is met."""
    return max(0, math.ceil(required * Fraction(str(target_percent)) / 100) - valid)
