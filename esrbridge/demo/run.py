"""Runs the demo and prints its results."""

from datetime import date, timedelta
from pathlib import Path
from typing import Any, Final

from rich.console import Console

from esrbridge.demo.earlier_months import import_earlier_months
from esrbridge.demo.scenario import VPD, Scenario
from esrbridge.demo.summary import print_repairs, print_summary
from esrbridge.demo_folder import FIRST_DAY, LMS_STATE, THIRD_DAY, read_day
from esrbridge.embedded import Bridge
from esrbridge.exit_codes import ATTENTION, SUCCESS
from esrbridge.folder import CONFIG
from esrbridge.local_client import create_local_client
from esrbridge.once import with_bridge
from esrbridge.reports.report import collect_report
from esrbridge.reports.starters import print_figures
from esrbridge.simulation import totara_section, trust_section, write_config, write_secret
from sandbox.hospital.structure import MEDICINE_ID
from sandbox.hospital.training import build_compliance_settings
from shared.contracts.reporting import starters
from shared.errors import ConfigurationError

STARTER_PERIODS: Final = ((date(2026, 1, 1), date(2026, 3, 3)), (date(2026, 4, 1), date(2026, 4, 30)))
"""The year so far, and next month."""

_SECRET_FILE: Final = "secrets/totara"  # noqa: S105 - a file name


async def run_demo(folder: Path, people: int, seed: int, screen: Console, *, next_night: bool = False) -> int:
    """Run the demo's first three nights in ``folder``, or one more. Print a summary and return an exit code.

    Raises ConfigurationError.
    """
    if (folder / CONFIG).exists() and not (folder / LMS_STATE).exists():
        raise ConfigurationError(f"{folder} has settings, but no simulated Totara. Give the demo a new folder")
    finished = read_day(folder) or FIRST_DAY
    if next_night and finished < THIRD_DAY:
        raise ConfigurationError(f"{folder} has no finished demo. Run 'esrbridge demo {folder}' first")
    last_day = finished + timedelta(days=1) if next_night else THIRD_DAY
    scenario = Scenario(folder, people, seed, screen)
    write_secret(folder / _SECRET_FILE)
    settings = {
        "lms": totara_section(LMS_STATE, _SECRET_FILE),
        "compliance": build_compliance_settings(),
        "warehouse": True,
    }
    # The console's demo account `manager` gets the organisations of this grant.
    grant = {"group": "medicine-managers", "trust": VPD, "roles": ["manager"], "organisations": [MEDICINE_ID]}
    write_config(folder, [trust_section(VPD, "Example Hospital") | settings], console={"grants": [grant]})

    async def work(bridge: Bridge) -> dict[str, Any]:
        await scenario.run_until(bridge, last_day)
        client, operation = create_local_client(bridge, "demo"), starters.GET_STARTERS.at(VPD)
        await import_earlier_months(client, VPD, scenario.clock.today(), seed)
        periods = [await client.call(operation, first=first, last=last, limit=0) for first, last in STARTER_PERIODS]
        return await collect_report(bridge) | {"starters": periods}

    report = await with_bridge(folder, scenario.clock, work)
    trust = report["trusts"][VPD]
    today = scenario.clock.today()
    print_summary(trust, (today - FIRST_DAY).days + 1, screen)
    print_repairs(trust, scenario.check_correction() if today == THIRD_DAY else None, screen)
    for period in report["starters"]:
        screen.print()
        print_figures(period, screen)
    _print_next_steps(folder, today, screen)
    kept = [file for file in trust["files"] if file["status"] != "discarded"]
    return SUCCESS if all(file["adds_up"] for file in kept) else ATTENTION


def _print_next_steps(folder: Path, today: date, screen: Console) -> None:
    screen.print()
    screen.print(f"Files from ESR:  {folder / VPD / 'from-esr'}")
    screen.print(f"Files to ESR:    {folder / VPD / 'to-esr'}")
    screen.print(f"State and log:   {folder / 'state'}")
    screen.print(f"Next: esrbridge reports outcomes {folder} --now {today}")
    screen.print(f"      esrbridge tasks list {folder} --now {today}")
    screen.print(f"      esrbridge reports starters {folder} --now {today}")
    screen.print(f"      esrbridge reports compliance {folder} --now {today} --pack --output pack.html")
    screen.print(f"      esrbridge demo {folder} --next-night")
