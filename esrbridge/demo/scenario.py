"""The demo's events, day by day."""

from dataclasses import dataclass
from datetime import date, datetime, time, timedelta
from pathlib import Path
from typing import Final

from rich.console import Console

from esrbridge.demo_folder import ESR_STATE, FIRST_DAY, LMS_STATE, THIRD_DAY, read_day, save_day
from esrbridge.embedded import Bridge, OnProgress
from esrbridge.local_client import create_local_client
from esrbridge.progress import progress_bars
from sandbox.catalogue import COMPETENCES, NATIONAL
from sandbox.esr.hr import achievement_date
from sandbox.esr.system import SandboxEsr
from sandbox.hospital.totara import HospitalTotara
from sandbox.hospital.training import build_acceptance_rules
from shared.common.clock import LONDON, FixedClock, format_day
from shared.contracts.training import mappings

VPD: Final = "999"
ENDED_COMPETENCE: Final = NATIONAL[1]
"""The competence that ESR ends during the demo."""

_DAY: Final = timedelta(days=1)
_SECOND_DAY: Final = FIRST_DAY + _DAY
_MORNING: Final = time(6, 30)


@dataclass(frozen=True, slots=True)
class Correction:
    """An achievement whose date ESR corrected, and whether the LMS has followed."""

    person_id: str
    title: str
    is_in_lms: bool


class Scenario:
    """The nights of the sandbox's hospital. A night that was interrupted can be run again."""

    def __init__(self, folder: Path, people: int, seed: int, screen: Console) -> None:
        self._folder = folder
        self._from_esr = folder / VPD / "from-esr"
        self._people = people
        self._seed = seed
        self._screen = screen
        self.clock = FixedClock(datetime.combine(read_day(folder) or FIRST_DAY, _MORNING))
        self._lms = HospitalTotara(folder / LMS_STATE, VPD, lambda: self.clock.now().timestamp())
        self._lms.set_up()
        self._esr = SandboxEsr(folder / ESR_STATE, VPD, seed=seed)

    async def run_until(self, bridge: Bridge, last_day: date) -> None:
        """Run the nights that have not been run, up to the morning of ``last_day``."""
        with progress_bars(self._screen, shown=True) as bars:
            if read_day(self._folder) is None:
                await self._run_first_night(bridge, bars)
                save_day(self._folder, FIRST_DAY)
            while (day := self.clock.today()) < last_day:
                if day > FIRST_DAY:
                    await self._run_daytime(bridge, bars, day)
                await self._run_night(bridge, bars, day + _DAY)
                save_day(self._folder, day + _DAY)

    async def _run_first_night(self, bridge: Bridge, bars: OnProgress | None) -> None:
        self._announce("ESR sends a full file: people, assignments and competences")
        self._esr.populate_hospital(self._people, FIRST_DAY)
        self._esr.write_full(self._from_esr, FIRST_DAY)
        await _catch_up(bridge, bars)
        await _apply_acceptance_rules(bridge)
        self._lms.run_scheduled_tasks(self._esr.inspect(), FIRST_DAY)

    async def _run_daytime(self, bridge: Bridge, bars: OnProgress | None, day: date) -> None:
        self.clock.set(datetime.combine(day, time(17, 30)))
        if day == _SECOND_DAY:
            self._announce("Doctors start, learners complete training, and an administrator removes a record")
            self._lms.simulate_learners(day, self._seed, one_each_of=(ENDED_COMPETENCE.certification or "",))
            self._lms.remove_certification()
        else:
            self._announce("Learners complete training, and the bridge sends it to ESR")
            self._lms.simulate_learners(day, self._seed)
        await _catch_up(bridge, bars)

    async def _run_night(self, bridge: Bridge, bars: OnProgress | None, day: date) -> None:
        self.clock.set(datetime.combine(day, _MORNING))
        if day == _SECOND_DAY:
            self._announce("ESR sends changes, with the training of doctors who rotate to the trust")
            # ESR ends the competence with no successor, so it will reject later completions of it.
            self._esr.end_competence(ENDED_COMPETENCE.competence_id, FIRST_DAY)
        elif day == THIRD_DAY:
            self._announce("ESR sends confirmations, changes and a correction; the bridge checks Totara")
            self._esr.correct_achievement(_SECOND_DAY)
        else:
            self._announce("ESR sends confirmations and changes; the bridge checks Totara")
        now = datetime.combine(day, time(6, 12))
        self._esr.confirm_completions(self._folder / VPD / "to-esr", self._from_esr, now)
        self._esr.write_changes(self._from_esr, day, with_faults=day == THIRD_DAY)
        self._esr.write_requested(self._from_esr, now)
        self._lms.run_scheduled_tasks(self._esr.inspect(), day)
        await _catch_up(bridge, bars)

    def check_correction(self) -> Correction | None:
        """Return what became of the third night's correction, if ESR had something to correct."""
        record = self._esr.correct_achievement(_SECOND_DAY)
        if record is None:
            return None
        competence = next(item for item in COMPETENCES if item.competence_id == record["competence_id"])
        rows = self._lms.completions(competence.certification)
        times = [row["completed"] for row in rows if row["user_idnumber"] == f"{VPD}-{record['person_id']}"]
        days = [datetime.fromtimestamp(completed, LONDON).date() for completed in times]
        return Correction(record["person_id"], competence.title, days == [achievement_date(record)])

    def _announce(self, heading: str) -> None:
        self._screen.print(f"{format_day(self.clock.today())}, {self.clock.now():%H:%M}: {heading}", style="bold")


async def _catch_up(bridge: Bridge, bars: OnProgress | None) -> None:
    """Hours have passed on the demo's clock, but not on the one by which the bridge polls Totara."""
    bridge.make_polls_due()
    await bridge.until_idle(bars)


async def _apply_acceptance_rules(bridge: Bridge) -> None:
    """Apply the trust's rules for transferred training, which ``bridge.yaml`` cannot hold, to untouched mappings."""
    client, who, why = create_local_client(bridge), "demo", "Accept fire safety from other employers only if recent"
    current = await client.call(mappings.GET_MAPPINGS.at(VPD))
    history = await client.call(mappings.LIST_HISTORY.at(VPD))
    if current.in_force and all((entry.who, entry.action) == (who, "draft") for entry in history):
        content = current.in_force | {"accept": build_acceptance_rules()}
        await client.call(mappings.SAVE_DRAFT.at(VPD), who=who, why=why, content=content)
        await client.call(mappings.APPLY_DRAFT.at(VPD), who=who, why=why)
