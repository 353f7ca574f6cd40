"""Runs the demo and prints its results."""

from datetime import date
from pathlib import Path
from typing import Any, Final

from rich.console import Console

from esrbridge.demo.earlier_months import import_earlier_months
from esrbridge.demo.scenario import LMS_STATE, VPD, Scenario
from esrbridge.demo.summary import print_repairs, print_summary
from esrbridge.embedded import Bridge
from esrbridge.exit_codes import ATTENTION, SUCCESS
from esrbridge.lms import IN_PROCESS
from esrbridge.local_client import create_local_client
from esrbridge.once import with_bridge
from esrbridge.reports.report import collect_report
from esrbridge.reports.starters import print_figures
from esrbridge.simulation import trust_section, write_config
from sandbox.hospital.structure import MEDICINE_ID
from sandbox.hospital.training import build_compliance_settings
from shared.contracts.reporting import starters

STARTER_PERIODS: Final = ((date(2026, 1, 1), date(2026, 3, 3)), (date(2026, 4, 1), date(2026, 4, 30)))
"""The year so far, and next month."""


async def run_demo(folder: Path, people: int, seed: int, screen: Console) -> int:
    """Run the demo in ``folder``, print a summary and return an exit code.

    Raises ConfigurationError.
    """
    settings = {
        "lms": {"driver": "sandbox", "url": f"{IN_PROCESS}{LMS_STATE}"},
        "compliance": build_compliance_settings(),
    }
    # The console's demo account `manager` gets the organisations of this grant.
    grant = {"group": "medicine-managers", "trust": VPD, "roles": ["manager"], "organisations": [MEDICINE_ID]}
    write_config(folder, [trust_section(VPD, "Example Hospital") | settings], console={"grants": [grant]})
    scenario = Scenario(folder, people, seed, screen)

    async def work(bridge: Bridge) -> dict[str, Any]:
        await scenario.run(bridge)
        client, operation = create_local_client(bridge, "demo"), starters.GET_STARTERS.at(VPD)
        await import_earlier_months(client, VPD, scenario.clock.today(), seed)
        periods = [await client.call(operation, first=first, last=last, limit=0) for first, last in STARTER_PERIODS]
        return await collect_report(bridge) | {"starters": periods}

    report = await with_bridge(folder, scenario.clock, work)
    trust = report["trusts"][VPD]
    print_summary(trust, screen)
    print_repairs(trust, scenario.correction, screen)
    for period in report["starters"]:
        screen.print()
        print_figures(period, screen)
    _print_next_steps(folder, scenario.clock.today(), screen)
    return SUCCESS if all(file["adds_up"] for file in trust["files"]) else ATTENTION


def _print_next_steps(folder: Path, today: date, screen: Console) -> None:
    screen.print(f"\nFiles from ESR:  {folder / VPD / 'from-esr'}\nFiles to ESR:    {folder / VPD / 'to-esr'}")
    screen.print(f"From the LMS:    {folder / VPD / 'from-lms'}\nState and log:   {folder / 'state'}")
    screen.print(f"Next: esrbridge reports outcomes {folder} --now {today}")
    screen.print(f"      esrbridge tasks list {folder} --now {today}")
    screen.print(f"      esrbridge reports starters {folder} --now {today}")
    screen.print(f"      esrbridge reports compliance {folder} --now {today} --pack --output pack.html")
