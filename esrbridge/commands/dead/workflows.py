"""Multi-request ``dead`` workflows: pagination, ID expansion and waiting for local replays."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from shared.common.json_types import Json
from shared.contracts.administration import dead_letter_runs as runs
from shared.contracts.administration import dead_letters as contract
from shared.contracts.choices import MAX_ROWS
from shared.contracts.operation import AnyOperation
from shared.errors import ConfigurationError, NoSuchPersonError

if TYPE_CHECKING:
    from esrbridge.targets.session import Session
    from esrbridge.targets.target import Target

POLL_SECONDS: Final = 0.5
FULL_ID_LENGTH: Final = 32
ACTIVE_RUN_STATES: Final = ("collecting", "running")


@dataclass(frozen=True, slots=True)
class LetterKey:
    """A dead letter's trust and ID."""

    vpd: str
    id: str


async def list_letters(target: Target, filters: Json, limit: int) -> list[Json]:
    """Return matching dead letters, searching every trust in a folder unless one is specified."""
    letters = await target.run_reads(lambda session: _list_pages(session, filters, limit))
    return [letter.to_json() for letter in letters]


async def show_letter(target: Target, prefix: str, *, edits: bool, reveal: bool) -> Any:  # noqa: ANN401 - JSON
    """Return a dead letter's details or its edit history."""
    if reveal and target.is_remote:
        raise ConfigurationError("--reveal only works with a one-shot folder, not a running console")
    operation: AnyOperation = contract.LIST_EDITS if edits else contract.GET_LETTER
    if reveal:
        from esrbridge.targets.reveal import REVEAL_EDITS, REVEAL_LETTER

        operation = REVEAL_EDITS if edits else REVEAL_LETTER

    async def work(session: Session) -> object:
        key = await _find_letter(target, session, prefix)
        return operation.to_json(await session.call_for(key.vpd, operation.at(key.id)))

    return await target.run_reads(work)


async def change_letter(target: Target, operation: AnyOperation, prefix: str, why: str, **fields: object) -> Json:
    """Edit, discard or reopen a dead letter.

    For a folder target, edit-and-replay also returns the outcome of the replay.
    """

    async def work(session: Session) -> Json:
        key = await _find_letter(target, session, prefix)
        response = await session.call_for(key.vpd, operation.at(key.id), who=target.who, why=why, **fields)
        result: Json = operation.to_json(response)
        if target.is_remote or operation is not contract.EDIT_AND_REPLAY_LETTER:
            return result
        await session.wait_until_idle()
        letter = await session.call_for(key.vpd, contract.GET_LETTER.at(key.id))
        return result | {"state": letter.state, "outcome": letter.outcome}

    return await target.run_actions(work)


async def replay_letters(target: Target, prefixes: Sequence[str], filters: Json | None, why: str) -> list[Json]:
    """Replay the specified or matching dead letters one at a time.

    For a folder target, the result contains their state after the replay.
    """
    from services.console.limits import DeadLetterLimits

    limit = DeadLetterLimits().replays_alone

    async def work(session: Session) -> list[Json]:
        keys = [await _find_letter(target, session, prefix) for prefix in prefixes]
        if filters is not None:
            keys += [LetterKey(letter.vpd, letter.id) for letter in await _list_pages(session, filters, limit + 1)]
        if len(keys) > limit:
            raise ConfigurationError(
                f"more than {limit} dead letters selected. Create a plan with 'esrbridge dead plan'"
            )
        results = [
            await session.call_for(key.vpd, contract.REPLAY_LETTER.at(key.id), who=target.who, why=why) for key in keys
        ]
        if target.is_remote:
            return [result.to_json() | {"code": ""} for result in results]
        await session.wait_until_idle()
        letters = [await session.call_for(key.vpd, contract.GET_LETTER.at(key.id)) for key in keys]
        return [letter.model_dump(mode="json", exclude={"columns", "faults"}) for letter in letters]

    return await target.run_actions(work)


async def change_selection(
    target: Target, operation: AnyOperation, prefixes: Sequence[str], filters: Json | None, why: str, **fields: object
) -> Any:  # noqa: ANN401 - JSON
    """Apply an operation to a selection of dead letters.

    For a folder target, the first ID determines the trust.
    """

    async def expand_id(session: Session, prefix: str) -> str:
        if not target.is_remote:
            return (await _find_letter(target, session, prefix)).id
        return prefix if len(prefix) >= FULL_ID_LENGTH else (await session.call(contract.GET_LETTER.at(prefix))).id

    async def work(session: Session) -> object:
        if prefixes and not session.trust:
            session.trust = (await _find_letter(target, session, prefixes[0])).vpd
        vpd = session.vpd
        ids = [await expand_id(session, prefix) for prefix in prefixes]
        result = await session.call_for(vpd, operation, who=target.who, why=why, ids=ids, match=filters, **fields)
        return operation.to_json(result)

    return await target.run_actions(work)


async def control_run(target: Target, operation: AnyOperation, number: int, why: str) -> Json:
    """Start, pause, resume, stop or undo a run.

    For a folder target, keep processing until the run is no longer active.
    """

    async def work(session: Session) -> Json:
        run: runs.RunDetail = await session.call(operation.at(number), who=target.who, why=why)
        while not target.is_remote and run.state in ACTIVE_RUN_STATES:
            await session.wait_until_idle()
            run = await session.call(runs.GET_RUN.at(number))
            if run.state in ACTIVE_RUN_STATES:
                await asyncio.sleep(POLL_SECONDS)
        return run.to_json()

    return await target.run_actions(work)


async def _list_pages(session: Session, filters: Json, limit: int) -> list[contract.LetterSummary]:
    """Return the dead letters of every trust. A person in the filters need be known to only one of them."""
    letters: list[contract.LetterSummary] = []
    trusts = session.list_trusts()
    refusals = []
    for vpd in trusts:
        try:
            letters += await _list_trust_pages(session, vpd, filters, limit - len(letters))
        except NoSuchPersonError as error:
            refusals.append(error)
    if refusals and len(refusals) == len(trusts):
        raise refusals[0]
    return letters


async def _list_trust_pages(session: Session, vpd: str, filters: Json, limit: int) -> list[contract.LetterSummary]:
    letters: list[contract.LetterSummary] = []
    while len(letters) < limit:
        size = min(MAX_ROWS, limit - len(letters))
        after = letters[-1].id if letters else ""
        page = await session.call_for(vpd, contract.LIST_LETTERS, after=after, limit=size, **filters)
        letters += page
        if len(page) < size:
            break
    return letters


async def _find_letter(target: Target, session: Session, prefix: str) -> LetterKey:
    """Resolve an ID prefix across all trusts in a folder.

    For a remote target, the prefix is passed through and the console resolves it.
    """
    if target.is_remote:
        return LetterKey(session.vpd, prefix)
    from esrbridge.targets.local import FolderSession
    from services.console import store

    keys: list[LetterKey] = []
    if isinstance(session, FolderSession):
        for vpd in session.list_trusts():
            async with session.source.readers["console"].trust(vpd) as connection:
                keys += [LetterKey(vpd, row.id) for row in await store.find_by_prefix(connection, vpd, prefix)]
    if not keys:
        raise ConfigurationError(f"no dead letter ID starts with '{prefix}'. Run 'esrbridge dead list' to see the IDs")
    if len(keys) > 1:
        raise ConfigurationError(f"{len(keys)} dead letter IDs start with '{prefix}'. Enter more of the ID")
    return keys[0]
