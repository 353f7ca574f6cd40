"""Sent records are published again when another service asks for outbound's state."""

from collections.abc import Mapping
from pathlib import Path

from services.outbound.to_esr.delivery import republish_sent
from tests.service.outbound.to_esr.bench import VPD, completion_bench


async def test_unconfirmed_record_is_republished(database: str, passwords: Mapping[str, str], tmp_path: Path) -> None:
    async with completion_bench(database, passwords, tmp_path) as bench:
        await bench.send_person()
        await bench.send_completion()
        await bench.run_night()
        async with bench.work.unit() as uow:
            assert await republish_sent(uow, VPD, "", 10) == ""
            assert len(uow.messages) == 1
