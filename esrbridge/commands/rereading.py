"""``esrbridge files reread``: compare the stored records with ESR's archived files."""

import asyncio
import math
import shlex
from typing import TYPE_CHECKING, Annotated, Final

import typer

from esrbridge.commands.options import (
    JsonOption,
    Now,
    TargetArgument,
    Trust,
    Why,
    create_target,
    print_json,
    returns,
    run_async,
)
from esrbridge.reports.screen import Screen
from shared.common.counts import format_count
from shared.contracts.feeds import ingest as contract

if TYPE_CHECKING:
    from esrbridge.embedded import OnProgress
    from esrbridge.targets.session import Session

POLL_SECONDS: Final = 0.5

Wait = Annotated[
    int, typer.Option("--wait", min=0, help="For running services, the seconds to wait without any progress.")
]


@returns(contract.GET_REREADING, contract.REREAD_FILES)
def reread(
    target: TargetArgument, why: Why, trust: Trust = "", wait: Wait = 60, now: Now = None, json_: JsonOption = False
) -> None:
    """Read ESR's archived files again with the present profile, and show how they differ from what is stored.

    The differences wait as a held file, and no record changes until you release that. The bridge does the same by
    itself after each change of the profile. If the archive does not reach back to a full file, it asks ESR for one.
    """
    from esrbridge.progress import progress_bars

    destination = create_target(target, trust, now)

    async def work(session: "Session") -> contract.Rereading:
        await session.call(contract.REREAD_FILES, who=destination.who, why=why)
        with progress_bars(Screen(stderr=True), shown=not json_) as on_progress:
            return await _wait_for_result(session, on_progress, wait if destination.is_remote else None)

    result = run_async(destination.run_actions(work))
    if json_:
        print_json(contract.GET_REREADING.to_json(result))
        return
    screen = Screen()
    for line in _describe(result, target):
        screen.print(line)


async def _wait_for_result(
    session: "Session", on_progress: "OnProgress | None", wait: int | None
) -> contract.Rereading:
    """Wait for running services, or without ``wait`` do the work in a folder."""
    polling = asyncio.create_task(_poll(session, on_progress, math.inf if wait is None else wait))
    try:
        if wait is not None:
            await polling
        else:
            await session.wait_until_idle()
    finally:
        polling.cancel()
        await asyncio.gather(polling, return_exceptions=True)
    return await session.call(contract.GET_REREADING)


async def _poll(session: "Session", on_progress: "OnProgress | None", wait: float) -> None:
    idle_polls, last_state = 0, None
    while idle_polls * POLL_SECONDS < wait:
        await asyncio.sleep(POLL_SECONDS)
        state = await session.call(contract.GET_REREADING)
        if not state.is_pending:
            return
        idle_polls = idle_polls + 1 if state == last_state else 0
        last_state = state
        if state.stage and on_progress:
            on_progress([(state.vpd, state.stage, state.done, state.total)])


def _describe(result: contract.Rereading, target: str) -> list[str]:
    options = f"{shlex.quote(target)} --trust {result.vpd}"
    if result.is_pending:
        waiting = (
            "The files have not been read yet. That waits for any file that is being applied, and needs the services "
            "people and competency. Any difference will be a held file."
        )
        return [waiting, f"    next: esrbridge files list {options}"]
    verdict = "They differ from the stored records:" if result.correction else "No stored record needs correcting."
    lines = [f"Read {format_count(result.files, 'archived file')} again. {verdict}"]
    lines += [f"  {finding}." for finding in result.findings]
    if result.needs_full_file:
        lines.append(
            "The archive has no full file that this profile can read, so some records were not checked. "
            "They will be when "
            "ESR has sent one. The bridge has requested it if the profile allows that; otherwise order it from ESR."
        )
    if result.correction:
        lines.append("Nothing has changed yet.")
        lines.append(f"    next: esrbridge approvals show {options} file-{result.correction}")
    return lines
