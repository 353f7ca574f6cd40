"""Invents two years of monthly figures for the demo, and imports them as a trust would."""

import random
from datetime import date, timedelta
from typing import Final

from shared.contracts.reporting import board, compliance
from shared.network.service_client import ServiceClient

MONTHS: Final = 24
SOURCE: Final = "invented for this demonstration"
_CHANGE_MONTHS_AGO: Final = 15
_NOISE: Final = 0.7
_DRIFTS: Final = {"fire_safety": 1.1, "information_governance": -0.9}
"""Percentage points a month, over the last ``_DRIFT_MONTHS``, so that the charts show both kinds of signal."""
_DRIFT_MONTHS: Final = 7


async def import_earlier_months(client: ServiceClient, vpd: str, today: date, seed: int) -> None:
    """Import months that lead up to today's figures, unless the trust has imported some."""
    if (await client.call(board.LIST_IMPORTS.at(vpd))).imports:
        return
    levels = (await client.call(compliance.GET_STATISTICS.at(vpd), by="level")).rows
    rng, rows, day = random.Random(seed), [], today  # noqa: S311 - sample data
    for age in range(1, MONTHS + 1):
        day = day.replace(day=1) - timedelta(days=1)
        parts: dict[str, list[tuple[float, int]]] = {}
        season = rng.gauss(0, _NOISE / 2)
        for level in levels:
            subject = level.key.partition(":")[0]
            shift = -_DRIFTS.get(subject, 0) * min(age, _DRIFT_MONTHS) + 3 * (age > _CHANGE_MONTHS_AGO)
            percent = min(100, max(0, level.percent + shift + season + rng.gauss(0, _NOISE)))
            for key in dict.fromkeys((level.key, subject, board.OVERALL_HEADINGS[0])):
                parts.setdefault(key, []).append((percent, level.required))
        percents = {key: _average(weighted) for key, weighted in parts.items()}
        rows.append(
            board.ImportRow(line=age, month=day, percents=percents, requirements_changed=age == _CHANGE_MONTHS_AGO)
        )
    await client.call(
        board.IMPORT_FIGURES.at(vpd),
        who="demo",
        why="Give the charts a history",
        source=SOURCE,
        rows=[*rows],
        keep_zeros=True,
    )


def _average(weighted: list[tuple[float, int]]) -> float:
    return round(sum(value * weight for value, weight in weighted) / sum(weight for _, weight in weighted), 1)
