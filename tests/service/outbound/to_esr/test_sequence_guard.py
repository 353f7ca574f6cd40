"""File numbers and references never decrease. An operator can raise them, and so does an unknown sent file."""

from collections.abc import AsyncIterator, Mapping
from datetime import datetime
from pathlib import Path

import pytest

from shared.errors import DecisionError
from tests.service.outbound.to_esr.bench import VPD, CompletionBench, completion_bench

LAST = "CS_999_CST_CMP_20260302_00000041.DAT"
UNTIL = datetime(2026, 3, 2, 18, 0, 7)  # noqa: DTZ001 - UK local time


@pytest.fixture
async def bench(database: str, passwords: Mapping[str, str], tmp_path: Path) -> AsyncIterator[CompletionBench]:
    async with completion_bench(database, passwords, tmp_path) as bench:
        await bench.person()
        await bench.complete()
        yield bench


async def test_an_operator_has_the_count_go_on_after_the_file_that_esr_had_last(bench: CompletionBench) -> None:
    said = await bench.files.numbers.continue_after(VPD, LAST, UNTIL, "a.nother", "restored; ESR named it")
    assert said == {"last_file": LAST, "next_number": 42}
    (name,) = await bench.night()
    assert name == "CS_999_CST_CMP_20260304_00000042.DAT"
    assert (bench.to_esr / name).read_text().split("~")[4] == "20260302 180007"
    assert int(bench.records(name)[0]["reference"][-10:]) > 41_000_000
    (decision,) = await bench.ask("SELECT subject, decision, who, why FROM outbound.decisions")
    assert tuple(decision.values()) == (LAST, "raise-numbers", "a.nother", "restored; ESR named it")


@pytest.mark.parametrize(
    "name",
    [LAST.replace("999", "998"), LAST.replace("CMP", "CMC"), "anything.txt", LAST.replace("41", "00")],
    ids=["another trust's", "one from ESR", "no file of ours", "an older one"],
)
async def test_the_count_goes_on_after_no_other_file(bench: CompletionBench, name: str) -> None:
    await bench.night()
    with pytest.raises(DecisionError):
        await bench.files.numbers.continue_after(VPD, name, None, "a.nother", "a mistake")
    await bench.complete(key="later", competence_id="5002")
    assert [one[-12:-4] for one in await bench.night()] == ["00000002"]


async def test_a_new_process_tells_at_once_that_the_database_is_older_than_the_files(bench: CompletionBench) -> None:
    bench.to_esr.mkdir(parents=True)
    (bench.to_esr / LAST).write_text(f"HDR~{LAST}~20260302 180007~999~20260301 180000~20260302 180007~01\r\nTRL~0\r\n")
    await bench.files.deliver()
    (decision,) = await bench.ask("SELECT subject, decision, who FROM outbound.decisions")
    assert tuple(decision.values()) == (LAST, "raise-numbers", "rule")
    assert [one[-12:-4] for one in await bench.night()] == ["00000042"]
    assert len(await bench.ask("SELECT subject FROM outbound.decisions")) == 1


async def test_the_number_of_confirmations_is_raised_where_ingest_looks(bench: CompletionBench) -> None:
    last = LAST.replace("CMP", "CTC")
    await bench.files.numbers.continue_after(VPD, last, UNTIL, "a.nother", "restored")
    noted = (bench.folder / VPD / "sent-to-esr" / "CTC.json").read_text()
    assert noted == f'{{"name":"{last}","number":41,"current_run":"2026-03-02T18:00:07"}}'
    assert [one[-12:-4] for one in await bench.night()] == ["00000001"]
