"""Corrections and withdrawals of a completion, judged by what the sandbox ESR ends up holding."""

from collections.abc import AsyncIterator, Mapping
from dataclasses import dataclass
from datetime import date
from pathlib import Path

import pytest

from sandbox.esr.system import SandboxEsr
from shared import events
from tests.service.outbound.to_esr.bench import VPD, CompletionBench, completion_bench

EARLIER, FIRST, LATER = "2026-02-27", "2026-03-01", "2026-03-02"


@dataclass
class Exchange:
    """One person's completion of one competence, between ``outbound`` and the sandbox ESR."""

    bench: CompletionBench
    esr: SandboxEsr
    person_id: str
    competence_id: str
    confirmed: int = 0

    async def complete(self, day: str) -> None:
        name = self.esr.inspect().competences()[self.competence_id]
        await self.bench.send_completion(
            self.person_id, achieved_on=day, competence_id=self.competence_id, competence_name=name
        )

    async def remove(self) -> None:
        await self.bench.handle_events(self.bench.withdrawn(self.person_id))

    async def confirm(self) -> None:
        """Let ESR load the new files, and pass its confirmations on. It must accept each record as it is."""
        self.esr.confirm_completions(self.bench.to_esr, self.bench.folder / "from-esr", self.bench.clock.now())
        sent = self.bench.events_of(events.CompletionSent)
        for item in sent[self.confirmed :]:
            result = self.esr.inspect().results(item.reference)[-1]
            assert (result.status, result.code) == ("SUCCESS", "")
            await self.bench.handle_events(self.bench.confirmation_for(item, record=result.element_id))
        self.confirmed = len(sent)

    async def run_nights(self, count: int = 1) -> None:
        for _ in range(count):
            await self.bench.run_night()
            await self.confirm()

    def list_days(self) -> list[str]:
        achievements = self.esr.inspect().achievements(self.person_id)
        days = [item["date_from"] for item in achievements if item.get("competence_id") == self.competence_id]
        return [date.fromisoformat(day).isoformat() for day in days]


@pytest.fixture
async def exchange(database: str, passwords: Mapping[str, str], tmp_path: Path) -> AsyncIterator[Exchange]:
    esr = SandboxEsr(tmp_path / "esr.sqlite", VPD)
    esr.populate(10, date(2026, 2, 1))
    inspector = esr.inspect()
    person_id, competence_id = next(
        (person_id, competence_id)
        for person_id in inspector.people("employee")
        for competence_id in inspector.competences()
        if competence_id not in {item.get("competence_id") for item in inspector.achievements(person_id)}
    )
    (tmp_path / "from-esr").mkdir()
    async with completion_bench(database, passwords, tmp_path) as bench:
        await bench.send_person(person_id, last_name=inspector.person(person_id)["last_name"])
        exchange = Exchange(bench, esr, person_id, competence_id)
        await exchange.complete(FIRST)
        await bench.run_night()
        yield exchange


@pytest.mark.parametrize("is_confirmed", [True, False])
@pytest.mark.parametrize("day", [EARLIER, LATER])
async def test_corrected_date_is_one_correction(exchange: Exchange, day: str, is_confirmed: bool) -> None:
    if is_confirmed:
        await exchange.confirm()
    await exchange.complete(day)
    await exchange.run_nights(4)
    assert [reason for reason, _ in exchange.bench.lines()] == ["NEW", "CORRECTION"]
    assert exchange.list_days() == [day]


@pytest.mark.parametrize("day", [EARLIER, FIRST, LATER])
@pytest.mark.parametrize("withdrawal", ["unsent", "sent", "confirmed"])
async def test_revival_after_a_withdrawal_leaves_one_record(exchange: Exchange, withdrawal: str, day: str) -> None:
    await exchange.confirm()
    await exchange.remove()
    if withdrawal != "unsent":
        await exchange.bench.run_night()
    if withdrawal == "confirmed":
        await exchange.confirm()
    await exchange.complete(day)
    await exchange.run_nights(4)
    changes = ["TCD", "NEW"] if withdrawal != "unsent" else [] if day == FIRST else ["CORRECTION"]
    assert [reason for reason, _ in exchange.bench.lines()] == ["NEW", *changes]
    assert exchange.list_days() == [day]
