"""The read-only API of ``confirmations``: items, the ledger, files, nights, refusals and anomalies."""

from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from typing import Final

from fastapi import APIRouter, HTTPException
from pydantic import ValidationError
from sqlalchemy.ext.asyncio import AsyncConnection

from services.confirmations import stats, store, texts
from services.confirmations.ledger import completions as ledger
from shared.config import BridgeConfig
from shared.contracts.attention import answers
from shared.contracts.base import Counts, RevealQuery
from shared.contracts.completions import confirmations as contract
from shared.db.engine import TrustReader
from shared.network.service_client import ServiceClient, ServiceError
from shared.platform.service.person_fields import get_person
from shared.platform.service.routing import Vpd, handle

_FILTER_COLUMNS: Final = {
    "state": "state", "file": "sent_file", "reference": "reference", "person_id": "person_id", "key": "key",
    "code": "code",
}  # fmt: skip


def make_router(reader: TrustReader, config: BridgeConfig, client: ServiceClient) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["confirmations"])
    _add_items(router, reader, config, client)
    _add_totals(router, reader, client)
    return router


def _add_items(router: APIRouter, reader: TrustReader, config: BridgeConfig, client: ServiceClient) -> None:
    @handle(router, contract.COUNT_ITEMS)
    async def count_items(vpd: Vpd) -> Counts:
        """Count the items that are open, confirmed and rejected."""
        async with reader.trust(vpd) as connection:
            return await stats.count_by_state(connection, vpd)

    @handle(router, contract.LIST_ITEMS)
    async def list_items(vpd: Vpd, query: contract.ItemQuery) -> list[contract.Item]:
        """List the items sent to ESR.

        To get the next page, set ``after`` to the last item's ``<file>~<position>``. Set ``overdue`` to list only items
        that ESR should have confirmed by now and that have not been resent.
        """
        async with _open_connection(reader, vpd) as connection:
            return await store.list_items(
                connection,
                vpd,
                _get_filters(query),
                query.after,
                query.limit,
                overdue=query.overdue,
                reveal=query.reveal,
            )

    @handle(router, contract.GET_LEDGER)
    async def get_ledger(vpd: Vpd, query: contract.LedgerQuery) -> contract.LedgerPage:
        """List completions with their full history, including every item and confirmation."""
        trust = config.last_said_of(vpd)
        async with _open_connection(reader, vpd) as connection:
            page = await ledger.load_ledger(
                connection, vpd, _get_filters(query), trust, query.after, query.limit, reveal=query.reveal
            )
        await _add_statuses(client, vpd, page.completions)
        return page

    @handle(router, contract.GET_TEXT)
    async def get_text(vpd: Vpd, query: contract.TextQuery) -> contract.AnswerText:
        """Return ESR's text for one answer."""
        async with reader.trust(vpd) as connection:
            answer = await texts.load_text(connection, vpd, query)
        if answer is None:
            raise HTTPException(404, "no confirmation is stored for this file and line")
        return answer


def _add_totals(router: APIRouter, reader: TrustReader, client: ServiceClient) -> None:
    @handle(router, contract.LIST_SENT_FILES)
    async def list_sent_files(vpd: Vpd, query: contract.SentFileQuery) -> contract.SentFilePage:
        """List completion files with their totals and open references, newest first."""
        async with _open_connection(reader, vpd) as connection:
            return await store.list_sent_files(
                connection, vpd, query.after, query.limit, only=query.file or "", reveal=query.reveal
            )

    @handle(router, contract.LIST_NIGHTS)
    async def list_nights(vpd: Vpd, query: contract.DayRange) -> list[contract.NightTotals]:
        """List the totals of each day's completion files, newest first."""
        async with _open_connection(reader, vpd) as connection:
            return await store.daily_totals(connection, vpd, since=query.since, until=query.until)

    @handle(router, contract.LIST_REFUSALS)
    async def list_refusals(vpd: Vpd, query: RevealQuery) -> list[contract.RefusalGroup]:
        """Count rejections by ESR code, with each code's meaning, recommended action and automatic handling."""
        async with reader.trust(vpd) as connection:
            if not await stats.count_refused(connection, vpd):
                return []
        try:
            stopped = await client.call(answers.GET_STOPPED_COMPLETIONS.at(vpd))
        except ServiceError:
            raise HTTPException(503, "outbound did not respond, so it is not known which are resolved") from None
        async with _open_connection(reader, vpd) as connection:
            return await store.summarise_refusals(connection, vpd, stopped.rejected, reveal=query.reveal)

    @handle(router, contract.LIST_ANOMALIES)
    async def list_anomalies(vpd: Vpd, query: contract.PageQuery) -> contract.AnomalyPage:
        """List confirmations that match no item or contradict another confirmation."""
        async with _open_connection(reader, vpd) as connection:
            return await store.list_anomalies(connection, vpd, query.after, query.limit, reveal=query.reveal)


async def _add_statuses(client: ServiceClient, vpd: str, completions: Sequence[contract.CompletionHistory]) -> None:
    """Ask ``outbound`` where each completion is. The history is worth showing even if it does not respond."""
    person_ids = sorted({completion.person_id for completion in completions})
    if not person_ids:
        return
    with suppress(ServiceError):
        statuses = await client.call(answers.LIST_COMPLETION_STATUSES.at(vpd), person_ids=person_ids)
        for completion in completions:
            completion.now = statuses.get(completion.person_id, {}).get(completion.key, completion.now)


def _get_filters(query: contract.CompletionFilter) -> dict[str, Sequence[str]]:
    """Return the values that each column may have. A person stands for all of their merged records."""
    given = {_FILTER_COLUMNS[name]: value for name, value in query if name in _FILTER_COLUMNS and value is not None}
    return {name: get_person(value).person_ids if name == "person_id" else [value] for name, value in given.items()}


@asynccontextmanager
async def _open_connection(reader: TrustReader, vpd: str) -> AsyncIterator[AsyncConnection]:
    try:
        async with reader.trust(vpd) as connection:
            yield connection
    except ValidationError:  # also a ValueError, but not the caller's mistake
        raise
    except ValueError as error:
        raise HTTPException(422, "'after' is not a valid page cursor") from error
