"""``esrbridge demo``: three nights of a fictional trust, from the full file to ESR's confirmations.

Only the two ends are simulated: the sandbox ESR writes and confirms files, and the sandbox LMS stores accounts and
certifications and simulates learners. Both persist their state, so a second run changes nothing.
"""

from datetime import date, datetime, time, timedelta
from pathlib import Path
from typing import Any, Final

import msgspec
from rich.console import Console
from rich.table import Table

from esrbridge.documents.codes import advice
from esrbridge.embedded import Bridge
from esrbridge.exit_codes import ATTENTION, SUCCESS
from esrbridge.lms import IN_PROCESS
from esrbridge.once import with_bridge
from esrbridge.progress import progress_bars
from esrbridge.reports.report import collect_report
from esrbridge.simulation import trust_section, write_config
from sandbox.catalogue import COMPETENCES
from sandbox.esr.system import SandboxEsr
from sandbox.lms.site import SandboxLms
from services.ingest.lms.certification_list import publish_json_if_changed
from shared.accounting import GROUPS, WORDS
from shared.common.clock import FixedClock
from shared.events import ListedCertification

VPD: Final = "999"
FIRST_DAY: Final = date(2026, 3, 2)
ENDED_COMPETENCE: Final = "3100002"
"""ID of the competence that ESR ends during the demo."""

LMS_STATE: Final = "sandbox-lms.sqlite"


async def run_demo(folder: Path, people: int, seed: int, screen: Console) -> int:
    """Run the demo in ``folder``, print a summary and return an exit code.

    Raises ConfigurationError.
    """
    lms_address = {"driver": "sandbox", "url": f"{IN_PROCESS}{LMS_STATE}"}
    write_config(folder, [trust_section(VPD, "Example Hospital") | {"lms": lms_address}])
    scenario = _Scenario(folder, people, seed, screen)
    report = await with_bridge(folder, scenario.clock, scenario.run)
    _print_summary(report["trusts"][VPD], screen)
    screen.print(f"\nFiles from ESR:  {folder / VPD / 'from-esr'}\nFiles to ESR:    {folder / VPD / 'to-esr'}")
    screen.print(f"From the LMS:    {folder / VPD / 'from-lms'}\nState and log:   {folder / 'state'}")
    screen.print(f"Next: esrbridge status {folder}   esrbridge dead list {folder}")
    return SUCCESS if all(file["adds_up"] for file in report["trusts"][VPD]["files"]) else ATTENTION


class _Scenario:
    """The demo's events, day by day."""

    def __init__(self, folder: Path, people: int, seed: int, screen: Console) -> None:
        self._trust = folder / VPD
        self._people = people
        self._screen = screen
        self._esr = SandboxEsr(folder / "sandbox-esr.sqlite", VPD, seed=seed)
        self._lms = SandboxLms(folder / LMS_STATE, VPD)
        self.clock = FixedClock(datetime.combine(FIRST_DAY, time(6, 0)))

    async def run(self, bridge: Bridge) -> dict[str, Any]:
        from_esr, to_esr, from_lms = (self._trust / name for name in ("from-esr", "to-esr", "from-lms"))
        second, third = FIRST_DAY + timedelta(days=1), FIRST_DAY + timedelta(days=2)
        with progress_bars(self._screen, shown=True) as bars:
            self._announce("ESR sends a full file: people, assignments and competences")
            self._esr.populate(self._people, FIRST_DAY)
            self._esr.write_full(from_esr, FIRST_DAY)
            await _list_certifications(bridge)
            await bridge.until_idle(bars)
            self._announce("Night 1: ESR sends changes")
            self.clock.set(datetime.combine(second, time(6, 0)))
            # ESR ends the competence with no successor, so it will reject later completions of it.
            self._esr.end_competence(ENDED_COMPETENCE, FIRST_DAY)
            self._esr.write_changes(from_esr, second)
            await bridge.until_idle(bars)
            self._announce("Daytime: learners complete certifications, which are sent to ESR at the cut-off")
            self._lms.simulate_day(second)
            self._lms.export_completions(from_lms, datetime.combine(second, time(17, 30)))
            self.clock.set(datetime.combine(second, time(18, 0)))
            await bridge.until_idle(bars)
            self._announce("Night 2: ESR sends confirmations and more changes")
            self.clock.set(datetime.combine(third, time(6, 30)))
            self._esr.confirm_completions(to_esr, from_esr, datetime.combine(third, time(6, 12)))
            self._esr.write_changes(from_esr, third)
            await bridge.until_idle(bars)
        return await collect_report(bridge)

    def _announce(self, heading: str) -> None:
        self._screen.print(f"[bold]{heading}[/bold]")


async def _list_certifications(bridge: Bridge) -> None:
    """Publish the LMS's list of certifications, as Totara does through ESR Bridge's plugin."""
    listed = [
        ListedCertification(item.certification, item.title, "completion", f"{item.months // 12} year", "3 month")
        for item in COMPETENCES
        if item.certification
    ]
    async with bridge.components["ingest"].work.unit() as uow:
        await publish_json_if_changed(uow, VPD, [msgspec.to_builtins(item) for item in listed])


def _print_summary(trust: dict[str, Any], screen: Console) -> None:
    """Print a summary for a trust manager."""
    table = Table(title=f"Trust {VPD}, {trust['name']}, after 3 nights", title_justify="left", show_header=False)
    table.add_column("what", style="bold")
    table.add_column("count", justify="right")
    table.add_column("meaning", style="dim")
    people, accounts, completions = trust["people"], trust["accounts"], trust["completions"]
    _add_count_rows(table, "People", people, {
        "employee": "current employees", "applicant": "applicants with an offer", "leaver": "leavers",
        "out_of_scope": "applicants with no offer yet",
    })  # fmt: skip
    _add_count_rows(
        table,
        "Accounts",
        accounts,
        {
            "permanent": "employees",
            "temporary": "applicants with an offer",
            "suspended": "leavers and withdrawn applicants",
            "none": "no account needed",
            "refused": "rejected by the LMS",
        },
    )
    table.add_row(
        "Certifications in the LMS", f"{trust['certifications'].get('delivered', 0):,}", "from ESR competences"
    )
    table.add_row("Evidence in the LMS", f"{trust['evidence'].get('delivered', 0):,}", "from unmapped competences")
    table.add_section()
    sent = sum(completions.get(state, 0) for state in ("sent", "confirmed", "rejected"))
    table.add_row("Completions sent to ESR", f"{sent:,}", "")
    table.add_row("  confirmed", f"{completions.get('confirmed', 0):,}", "recorded in ESR")
    table.add_row("  failed", f"{completions.get('rejected', 0):,}", "rejected by ESR")
    table.add_row("  open", f"{completions.get('sent', 0):,}", "awaiting confirmation")
    table.add_section()
    sums = {group: sum(file["accounted"].get(group, 0) for file in trust["files"]) for group in GROUPS[1:]}
    lines = sum(file["records"] for file in trust["files"])
    table.add_row("Lines received", f"{lines:,}", f"in {len(trust['files'])} files")
    for group, number in sums.items():
        table.add_row(f"  {WORDS[group]}", f"{number:,}", "")
    table.add_row("  accounted for", f"{sum(sums.values()):,}", "all" if sum(sums.values()) == lines else "MISSING")
    screen.print(table)
    for code, number in trust["refused_by_esr"].items():
        screen.print(f"rejected by ESR: {number} with {code}: {advice(code)}")
    for dead_letter in trust["dead_letter_list"]:
        screen.print(
            f"failed record: {dead_letter['file']} line {dead_letter['line']}: {dead_letter['code']}: "
            f"{dead_letter['reason']}"
        )


def _add_count_rows(table: Table, title: str, counts: dict[str, int], meanings: dict[str, str]) -> None:
    table.add_row(title, f"{sum(counts.values()):,}", "")
    for state, meaning in meanings.items():
        if counts.get(state):
            table.add_row(f"  {state.replace('_', ' ')}", f"{counts[state]:,}", meaning)
    table.add_section()
