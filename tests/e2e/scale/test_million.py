"""A very long file with one poison record: the others are applied, and it is dead-lettered with a reason.

CI uses a shorter file; ``make million`` uses one of a million records.
"""

import os
import random
from collections import Counter
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path

from esrbridge.embedded import open_bridge
from esrbridge.reports.report import collect_report
from services.console import store as console
from shared.accounting import Fate
from shared.common.clock import FixedClock
from shared.config import BridgeConfig
from tests.e2e.scale.files import NOW, full_name, location, put_full
from tests.support.trust_settings import build_trust_config

VPD = "999"
RECORDS = int(os.environ.get("ESRBRIDGE_TEST_RECORDS", "20000"))

HEADER_LINES = 1
"""Lines before the first record: the header."""


async def test_poison_record_is_dead_lettered_and_all_others_are_applied(
    tmp_path: Path,
) -> None:
    poison = random.Random(RECORDS).randrange(1, RECORDS + 1)

    def records() -> Iterator[bytes]:
        for number in range(1, RECORDS + 1):
            yield location(f"{number:031}" if number == poison else number)

    put_full(tmp_path, VPD, records())
    config = BridgeConfig(trusts=(build_trust_config(vpd=VPD),))
    async with open_bridge(config, tmp_path, FixedClock(datetime.fromisoformat(NOW))) as bridge:
        await bridge.until_idle()
        report = await collect_report(bridge)
        async with bridge.readers["console"].trust(VPD) as connection:
            letters = await console.list_letters(connection, VPD)
        ledger = bridge.components["ingest"].work.ledger
        async with bridge.readers["ingest"].trust(VPD) as connection:
            blocks = await ledger.list_blocks(connection, (VPD, full_name(VPD)))

    (file,) = report["trusts"][VPD]["files"]
    zeros = dict.fromkeys(file["accounted"], 0)
    assert (file["status"], file["records"], file["adds_up"]) == ("complete", RECORDS, True)
    assert file["accounted"] == zeros | {"applied": RECORDS - 1, "dead_lettered": 1}
    assert sum(file["accounted"].values()) == file["records"]

    [letter] = letters
    assert (letter.file, letter.line, letter.code) == (full_name(VPD), poison + HEADER_LINES, "R102")
    assert "location_id" in letter.reason
    assert f"{poison:031}" not in letter.reason

    outcomes = {outcome.line: outcome.fate for block in blocks for outcome in block.lines()}
    assert outcomes.pop(poison + HEADER_LINES) is Fate.DEAD_LETTERED
    assert Counter(outcomes.values()) == {Fate.APPLIED: RECORDS - 1}
    assert set(outcomes) | {poison + HEADER_LINES} == set(range(1 + HEADER_LINES, RECORDS + 1 + HEADER_LINES))
