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

from tests.service.month.audit import check_consistency, check_sent_files
from tests.service.month.world import FIRST_DAY, Simulation
from tests.support.embedded import reuse_database

TRUSTS = int(os.environ.get("ESRBRIDGE_TEST_TRUSTS", "2"))
DAYS = int(os.environ.get("ESRBRIDGE_TEST_DAYS", "6"))
PEOPLE = int(os.environ.get("ESRBRIDGE_TEST_PEOPLE", "8"))
SEED = int(os.environ.get("ESRBRIDGE_TEST_SEED", "1"))
CALM_DAYS = 9
"""Fault-free days at the end, for chasing open items: two resends, then an operator's decision."""

SETTINGS = {"completions": {"answer_days": 1, "resend_after_days": 1, "resends": 2, "rows_per_file": 7}}


async def test_month_of_faults_ends_with_all_items_final_and_consistent(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    world = Simulation(tmp_path, TRUSTS, PEOPLE, SEED)
    world.configure(SETTINGS)
    with reuse_database(tmp_path):
        try:
            with world.crashes.installed(monkeypatch):
                await _simulate(world)
        finally:
            await world.close()
    injected = Counter(fault.split()[0] for trust in world.trusts for fault in trust.transport.injected_faults)
    crashes = Counter(world.crashes.crashed_at)
    print(f"{TRUSTS} trusts, {DAYS} rough days: {dict(injected)}; deaths: {dict(crashes)}")  # noqa: T201 - summary of a long run
    assert injected
    assert crashes


async def _simulate(world: Simulation) -> None:
    for number in range(DAYS + CALM_DAYS):
        with_faults = number < DAYS
        world.set_faults(with_faults)
        await world.simulate_day(FIRST_DAY + timedelta(days=number), learning=with_faults)
        for trust in world.trusts:
            assert check_sent_files(trust) == []
    bridge = await world.open()
    for trust in world.trusts:
        assert await check_consistency(bridge, trust) == [], trust.transport.injected_faults
