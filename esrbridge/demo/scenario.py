"""The demo's events, day by day."""

from dataclasses import dataclass
from datetime import date, datetime, time, timedelta
from pathlib import Path
from typing import Final

import msgspec
from rich.console import Console

from esrbridge.embedded import Bridge
from esrbridge.local_client import create_local_client
from esrbridge.progress import progress_bars
from sandbox.catalogue import COMPETENCES, NATIONAL
from sandbox.esr.hr import achievement_date
from sandbox.esr.ledger import RecordValues
from sandbox.esr.system import SandboxEsr
from sandbox.hospital.training import build_acceptance_rules
from sandbox.lms.site import SandboxLms
from services.ingest.lms.certification_list import publish_json_if_changed
from shared.common.clock import FixedClock
from shared.contracts.training import mappings
from shared.events import ListedCertification

VPD: Final = "999"
FIRST_DAY: Final = date(2026, 3, 2)
ENDED_COMPETENCE: Final = NATIONAL[1]
"""The competence that ESR ends during the demo."""

LMS_STATE: Final = "sandbox-lms.sqlite"

_LEARNERS_SHARE: Final = 0.05
"""The share of the accounts that renew a certification in a day, if one is due."""


@dataclass(frozen=True, slots=True)
class Correction:
    """An achievement whose date ESR corrected, and whether the LMS has followed."""

    person_id: str
    title: str
    is_in_lms: bool


class Scenario:
    """Three nights of the sandbox's hospital. Every step is idempotent."""

    def __init__(self, folder: Path, people: int, seed: int, screen: Console) -> None:
        self._trust = folder / VPD
        self._people = people
        self._screen = screen
        self._esr = SandboxEsr(folder / "sandbox-esr.sqlite", VPD, seed=seed)
        self._lms = SandboxLms(folder / LMS_STATE, VPD)
        self.clock = FixedClock(datetime.combine(FIRST_DAY, time(6, 0)))
        self.correction: Correction | None = None

    async def run(self, bridge: Bridge) -> None:
        """Run the nights."""
        from_esr, to_esr, from_lms = (self._trust / name for name in ("from-esr", "to-esr", "from-lms"))
        second, third = FIRST_DAY + timedelta(days=1), FIRST_DAY + timedelta(days=2)
        with progress_bars(self._screen, shown=True) as bars:
            self._announce("ESR sends a full file: people, assignments and competences")
            self._esr.populate_hospital(self._people, FIRST_DAY)
            self._esr.write_full(from_esr, FIRST_DAY)
            await _list_certifications(bridge)
            await bridge.until_idle(bars)
            await _apply_acceptance_rules(bridge)
            self._announce("Night 1: ESR sends changes, with the training of doctors who rotate to the trust")
            self.clock.set(datetime.combine(second, time(6, 0)))
            # ESR ends the competence with no successor, so it will reject later completions of it.
            self._esr.end_competence(ENDED_COMPETENCE.competence_id, FIRST_DAY)
            self._esr.write_changes(from_esr, second, with_faults=False)
            await bridge.until_idle(bars)
            self._announce("Daytime: doctors start, learners renew certifications, and the LMS loses a record")
            self._lms.simulate_day(second, _LEARNERS_SHARE, renewals_only=True)
            for competence in (NATIONAL[0], ENDED_COMPETENCE):
                self._lms.renew_first_due(competence.certification or "", second)
            self._lms.lose_certification(second)
            self._lms.export_completions(from_lms, datetime.combine(second, time(17, 30)))
            self.clock.set(datetime.combine(second, time(18, 0)))
            await bridge.until_idle(bars)
            self._announce("Night 2: ESR sends confirmations, changes and a correction; the bridge checks the LMS")
            self.clock.set(datetime.combine(third, time(6, 30)))
            corrected = self._esr.correct_achievement(second)
            self._esr.confirm_completions(to_esr, from_esr, datetime.combine(third, time(6, 12)))
            self._esr.write_changes(from_esr, third)
            await bridge.until_idle(bars)
        self.correction = self._check_correction(corrected) if corrected else None

    def _check_correction(self, record: RecordValues) -> Correction:
        competence = next(item for item in COMPETENCES if item.competence_id == record["competence_id"])
        rows = self._lms.certifications(f"{VPD}-{record['person_id']}")["current"]
        days = [row["completed_on"] for row in rows if row["certification"] == competence.certification]
        return Correction(record["person_id"], competence.title, days == [achievement_date(record).isoformat()])

    def _announce(self, heading: str) -> None:
        self._screen.print(f"[bold]{heading}[/bold]")


async def _apply_acceptance_rules(bridge: Bridge) -> None:
    """Apply the trust's rules for transferred training, which ``bridge.yaml`` cannot hold, to untouched mappings."""
    client, who, why = create_local_client(bridge), "demo", "Accept fire safety from other employers only if recent"
    current = await client.call(mappings.GET_MAPPINGS.at(VPD))
    history = await client.call(mappings.LIST_HISTORY.at(VPD))
    if current.in_force and all((entry.who, entry.action) == (who, "draft") for entry in history):
        content = current.in_force | {"accept": build_acceptance_rules()}
        await client.call(mappings.SAVE_DRAFT.at(VPD), who=who, why=why, content=content)
        await client.call(mappings.APPLY_DRAFT.at(VPD), who=who, why=why)


async def _list_certifications(bridge: Bridge) -> None:
    """Publish the LMS's list of certifications, as Totara does through ESR Bridge's plugin."""
    listed = [
        ListedCertification(item.certification, item.title, "completion", f"{item.months // 12} year", "3 month")
        for item in COMPETENCES
        if item.certification
    ]
    async with bridge.components["ingest"].work.unit() as uow:
        await publish_json_if_changed(uow, VPD, [msgspec.to_builtins(item) for item in listed])
