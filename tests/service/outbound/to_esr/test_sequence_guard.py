"""File numbers and references never decrease. An operator can raise them, and so does an unknown sent file."""

from collections.abc import AsyncIterator, Mapping
from datetime import datetime
from pathlib import Path

import pytest

from shared.errors import DecisionError
from tests.service.outbound.to_esr.bench import VPD, CompletionBench, completion_bench
from tests.support.audit import DECISIONS

LAST = "CS_999_CST_CMP_20260302_00000041.DAT"
UNTIL = datetime(2026, 3, 2, 18, 0, 7)  # noqa: DTZ001 - UK local time


@pytest.fixture
async def bench(database: str, passwords: Mapping[str, str], tmp_path: Path) -> AsyncIterator[CompletionBench]:
    async with completion_bench(database, passwords, tmp_path) as bench:
        await bench.send_person()
        await bench.send_completion()
        yield bench


async def test_operator_can_continue_numbering_after_a_given_file(bench: CompletionBench) -> None:
    result = await bench.files.numbers.continue_after(VPD, LAST, UNTIL, "a.nother", "restored; ESR named it")
    assert result.to_json() == {"last_file": LAST, "next_number": 42}
    (name,) = await bench.run_night()
    assert name == "CS_999_CST_CMP_20260304_00000042.DAT"
    assert (bench.to_esr / name).read_text().split("~")[4] == "20260302 180007"
    assert int(bench.records(name)[0]["reference"][-10:]) > 41_000_000
    (decision,) = await bench.query(f"SELECT subject, decision, who, why FROM {DECISIONS}")
    assert tuple(decision.values()) == (LAST, "raise-numbers", "a.nother", "restored; ESR named it")


@pytest.mark.parametrize(
    "name",
    [LAST.replace("999", "998"), LAST.replace("CMP", "CMC"), "anything.txt", LAST.replace("41", "00")],
    ids=["another trust's", "one from ESR", "no file of ours", "an older one"],
)
async def test_numbering_cannot_continue_after_an_unsuitable_file(bench: CompletionBench, name: str) -> None:
    await bench.run_night()
    with pytest.raises(DecisionError):
        await bench.files.numbers.continue_after(VPD, name, None, "a.nother", "a mistake")
    await bench.send_completion(key="later", competence_id="5002")
    assert [file_name[-12:-4] for file_name in await bench.run_night()] == ["00000002"]


async def test_new_process_detects_a_database_older_than_the_files(bench: CompletionBench) -> None:
    bench.to_esr.mkdir(parents=True)
    (bench.to_esr / LAST).write_text(f"HDR~{LAST}~20260302 180007~999~20260301 180000~20260302 180007~01\r\nTRL~0\r\n")
    await bench.files.deliver()
    (decision,) = await bench.query(f"SELECT subject, decision, who FROM {DECISIONS}")
    assert tuple(decision.values()) == (LAST, "raise-numbers", "rule")
    assert [file_name[-12:-4] for file_name in await bench.run_night()] == ["00000042"]
    assert len(await bench.query(f"SELECT subject FROM {DECISIONS}")) == 1


async def test_confirmation_number_is_raised_in_the_file_ingest_reads(bench: CompletionBench) -> None:
    last = LAST.replace("CMP", "CTC")
    await bench.files.numbers.continue_after(VPD, last, UNTIL, "a.nother", "restored")
    recorded = (bench.folder / VPD / "sent-to-esr" / "CTC.json").read_text()
    assert recorded == f'{{"name":"{last}","number":41,"current_run":"2026-03-02T18:00:07"}}'
    assert [file_name[-12:-4] for file_name in await bench.run_night()] == ["00000001"]
