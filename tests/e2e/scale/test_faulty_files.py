"""Thousands of files with every kind of fault: each is fully accounted for, or rejected with a known code.

CI uses 200 files; ``make faulty-files`` uses 10,000.
"""

import asyncio
import hashlib
import os
from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from sqlalchemy import text

from esrbridge.embedded import Bridge, open_bridge
from esrbridge.reports.report import collect_report
from shared.common.clock import FixedClock
from shared.config import BridgeConfig, FileCalendar
from shared.esr.faults import FileCode
from tests.e2e.scale.faulty_files import FAULTS, HARMLESS, QUARANTINED, RECORD_FAULTS, ROUNDS, START, Delivery, series
from tests.support.trust_settings import build_trust_config

FILES = int(os.environ.get("ESRBRIDGE_TEST_FAULTY_FILES", "200"))
SEED = int(os.environ.get("ESRBRIDGE_TEST_SEED", "7"))
TRUSTS = max(5, min(25, FILES // 40))
"""Few enough that polling every trust between files takes little time."""
FILES_PER_TRUST = FILES // TRUSTS
"""Files of one trust."""

REJECTED_STATUSES = {"quarantined", "held", "refused"}
VALID_FILE_STATES = {("complete", ""), ("held", "F006"), ("held", "F008"), ("held", "F018"), ("refused", "F015")}


@dataclass
class Outcome:
    """The deliveries and the bridge's report of them, with facts counted by (trust, file) and the location keys."""

    deliveries: Sequence[Delivery]
    rows: dict[tuple[str, str, str], dict[str, Any]]
    facts: Counter[tuple[str, str]]
    markers: dict[str, set[str]]

    def row(self, delivery: Delivery) -> dict[str, Any]:
        return self.rows[delivery.vpd, delivery.name.upper(), hashlib.sha256(delivery.content).hexdigest()]

    def rows_with_only(self, fault: str) -> list[dict[str, Any]]:
        """Return the report rows of the files that have only this fault."""
        return [self.row(delivery) for delivery in self.deliveries if delivery.faults == {fault}]


@pytest.fixture(scope="module")
def outcome(tmp_path_factory: pytest.TempPathFactory) -> Outcome:
    return asyncio.run(_run(tmp_path_factory.mktemp("faulty")))


async def _run(folder: Path) -> Outcome:
    vpds = [str(100 + number) for number in range(TRUSTS)]
    deliveries = [delivery for vpd in vpds for delivery in series(vpd, FILES_PER_TRUST, SEED)]
    calendar = FileCalendar(full_files_a_week=0)
    config = BridgeConfig(trusts=tuple(build_trust_config(vpd=vpd, calendar=calendar) for vpd in vpds))
    now = FixedClock(datetime.combine(START + timedelta(days=FILES_PER_TRUST), datetime.min.time()))
    async with open_bridge(config, folder, now) as bridge:
        _split_a_file_of_every_trust(bridge)
        for number in range(ROUNDS + 3):
            for delivery in deliveries:
                if delivery.round == number:
                    _put(folder, delivery, number)
            await bridge.until_idle()
        return await _observe(bridge, deliveries)


def _split_a_file_of_every_trust(bridge: Bridge) -> None:
    """Make each pass split one small file per trust instead of one in all, as most of a pass is spent polling."""
    ingest = bridge.components["ingest"]
    (split,) = (job for job in ingest.jobs if job.name == "split")

    async def split_more() -> int:
        total = 0
        for _ in range(TRUSTS):
            total += await split.run()
        return total

    jobs = tuple(replace(job, run=split_more) if job is split else job for job in ingest.jobs)
    bridge.components = {**bridge.components, "ingest": replace(ingest, jobs=jobs)}


def _put(folder: Path, delivery: Delivery, number: int) -> None:
    path = folder / delivery.vpd / "from-esr" / delivery.name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(delivery.content)
    mtime = 1_772_000_000 + 1_000 * number
    os.utime(path, (mtime, mtime))


async def _observe(bridge: Bridge, deliveries: Sequence[Delivery]) -> Outcome:
    report = await collect_report(bridge)
    rows = {
        (vpd, file["name"].upper(), file["sha256"]): file
        for vpd, trust in report["trusts"].items()
        for file in trust["files"]
    }
    facts: Counter[tuple[str, str]] = Counter()
    markers: dict[str, set[str]] = defaultdict(set)
    for vpd in report["trusts"]:
        for service in ("people", "competency"):
            async with bridge.readers[service].trust(vpd) as connection:
                for row in await connection.execute(text(f"SELECT entity, key, file FROM {service}.facts")):
                    facts[vpd, row.file] += 1
                    if row.entity == "location":
                        markers[vpd].add(row.key)
    return Outcome(deliveries, rows, facts, markers)


def test_every_file_adds_up_or_is_rejected_with_a_known_code(outcome: Outcome) -> None:
    for delivery in outcome.deliveries:
        row = outcome.row(delivery)
        details = f"{delivery.name} of {delivery.vpd} with {sorted(delivery.faults)}: {row}"
        if row["status"] == "complete":
            assert sum(row["accounted"].values()) == row["records"], details
            trailer = delivery.content.rstrip().rpartition(b"\n")[2]
            assert trailer == b"TRL~%d" % row["records"], details
        else:
            assert row["status"] in REJECTED_STATUSES, details
            assert row["code"] in set(FileCode), details
            assert row["reason"], details
    assert len(outcome.rows) == len(
        {(delivery.vpd, delivery.name, delivery.content) for delivery in outcome.deliveries}
    )


def test_nothing_in_a_rejected_file_is_applied(outcome: Outcome) -> None:
    complete = {(vpd, row["name"]) for (vpd, _, _), row in outcome.rows.items() if row["status"] == "complete"}
    assert set(outcome.facts) <= complete
    expected_markers: dict[str, set[str]] = defaultdict(set)
    for delivery in outcome.deliveries:
        if outcome.row(delivery)["status"] == "complete":
            expected_markers[delivery.vpd].add(delivery.marker)
    stored_markers = {vpd: {key for key in keys if key.startswith("M")} for vpd, keys in outcome.markers.items()}
    assert stored_markers == expected_markers


@pytest.mark.parametrize("fault", sorted(QUARANTINED))
def test_a_fault_of_the_whole_file_quarantines_it_with_its_own_code(outcome: Outcome, fault: str) -> None:
    assert {(row["status"], row["code"]) for row in outcome.rows_with_only(fault)} <= {
        ("quarantined", QUARANTINED[fault])
    }


def test_harmless_irregularity_causes_no_dead_letter(outcome: Outcome) -> None:
    valid_rows = [row for fault in HARMLESS for row in outcome.rows_with_only(fault)]
    valid_rows += [outcome.row(delivery) for delivery in outcome.deliveries if not delivery.faults]
    assert_treated_as_valid(valid_rows)
    applied = [row["accounted"] for row in valid_rows if row["status"] == "complete"]
    assert applied
    assert not any(counts["dead_lettered"] for counts in applied)


def test_record_fault_dead_letters_only_that_record(outcome: Outcome) -> None:
    faulty = [row for fault in RECORD_FAULTS for row in outcome.rows_with_only(fault)]
    assert_treated_as_valid(faulty)
    dead_letter_counts = {row["accounted"]["dead_lettered"] for row in faulty if row["status"] == "complete"}
    assert 1 in dead_letter_counts
    assert dead_letter_counts <= {0, 1}, "a column that is not kept may hold anything"


def assert_treated_as_valid(rows: Sequence[dict[str, Any]]) -> None:
    """Assert that each file is in a state that a valid file can reach.

    It may wait for an earlier file until a newer full file supersedes it. A full file may wait for an operator if a
    flipped byte in an earlier file created a person whom it lacks.
    """
    for row in rows:
        assert (row["status"], row["code"]) in VALID_FILE_STATES, row


def test_redelivered_file_is_counted_as_a_repeat(outcome: Outcome) -> None:
    delivery_counts = Counter((delivery.vpd, delivery.name, delivery.content) for delivery in outcome.deliveries)
    for delivery in outcome.deliveries:
        assert outcome.row(delivery)["repeats"] == delivery_counts[delivery.vpd, delivery.name, delivery.content] - 1


def test_series_covers_every_fault_and_every_final_status(outcome: Outcome) -> None:
    assert {fault for delivery in outcome.deliveries for fault in delivery.faults} == set(FAULTS)
    statuses = Counter(row["status"] for row in outcome.rows.values())
    assert {"complete", "quarantined", "held", "refused"} <= set(statuses)
    assert statuses["complete"] > len(outcome.rows) // 4
    codes = {row["code"] for row in outcome.rows.values()} - {""}
    assert {"F001", "F002", "F003", "F004", "F005", "F006", "F009", "F010", "F012", "F013", "F014"} <= codes
