"""A simulated month for many trusts, with transport faults and crashes; ``make month`` runs it in full.

Confirmations are lost, late, repeated, resent under another number, incomplete, or refer to records that were never
sent. Completion files are lost, late, damaged and delivered twice. The process crashes before commits, publishes and
acknowledgements, and before and after each file is written. At the end, every item must be final or reported as
overdue.
"""

import os
from collections import Counter
from datetime import timedelta
from pathlib import Path

import pytest

from tests.service.month.audit import faults_of_books, faults_of_files
from tests.service.month.world import FIRST_DAY, World

TRUSTS = int(os.environ.get("ESRBRIDGE_TEST_TRUSTS", "2"))
DAYS = int(os.environ.get("ESRBRIDGE_TEST_DAYS", "6"))
PEOPLE = int(os.environ.get("ESRBRIDGE_TEST_PEOPLE", "8"))
SEED = int(os.environ.get("ESRBRIDGE_TEST_SEED", "1"))
CALM_DAYS = 9
"""Fault-free days at the end, for chasing open items: two resends, then an operator's decision."""

SETTINGS = {"completions": {"answer_days": 1, "resend_after_days": 1, "resends": 2, "rows_per_file": 7}}


async def test_a_month_of_mishaps_ends_with_every_item_settled_and_both_books_equal(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    world = World(tmp_path, TRUSTS, PEOPLE, SEED)
    world.configure(SETTINGS)
    try:
        with world.deaths.among_us(monkeypatch):
            await _live(world)
    finally:
        await world.close()
    happened = Counter(one.split()[0] for trust in world.trusts for one in trust.post.injected_faults)
    deaths = Counter(world.deaths.struck)
    print(f"{TRUSTS} trusts, {DAYS} rough days: {dict(happened)}; deaths: {dict(deaths)}")  # noqa: T201 - summary of a long run
    assert happened
    assert deaths


async def _live(world: World) -> None:
    for number in range(DAYS + CALM_DAYS):
        rough = number < DAYS
        world.rough(rough)
        await world.day(FIRST_DAY + timedelta(days=number), learning=rough)
        for trust in world.trusts:
            assert faults_of_files(trust) == []
    bridge = await world.open()
    for trust in world.trusts:
        assert await faults_of_books(bridge, trust) == [], trust.post.injected_faults
