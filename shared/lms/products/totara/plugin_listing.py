"""Reads a trust's accounts and training in bulk through the Totara plugin."""

from collections.abc import AsyncIterator, Mapping, Sequence
from dataclasses import replace
from itertools import starmap
from typing import Any, Final, Literal
from zoneinfo import ZoneInfo

import msgspec

from shared.errors import LmsUnavailableError
from shared.lms.assignment_port import OwnAssignment, RemovalEffect
from shared.lms.products.totara.plugin_client import MAX_ROWS_PER_CALL, PluginClient, PluginResponse
from shared.lms.products.totara.users import read_user
from shared.lms.writer_port import NO_EXPIRY, Candidate, LostBooking, ObservedTraining

_RECORDS_DECODER: Final = msgspec.json.Decoder(
    list[tuple[str, Literal["certification", "evidence"], str, str, str, Literal["bridge", "lms", ""], bool, str]]
)
"""The plugin lists each record's values in the order of ``ObservedTraining``'s fields."""

_ASSIGNMENTS_DECODER: Final = msgspec.json.Decoder(list[tuple[str, str, str, RemovalEffect, bool, bool]])


async def list_accounts(plugin: PluginClient, prefix: str, zone: ZoneInfo) -> AsyncIterator[Sequence[Candidate]]:
    """Yield pages of the accounts whose idnumber starts with ``prefix``."""
    # The listing also links the accounts that are known by their idnumber alone, such as those that HR Import created.
    async for page in _fetch_pages(plugin, "account_list", {"prefix": prefix, "link": True}):
        yield [read_account(account, zone) for account in page["items"]]


async def list_site_accounts(plugin: PluginClient, zone: ZoneInfo) -> AsyncIterator[Sequence[Candidate]]:
    """Yield pages of all accounts except the built-in ones."""
    async for page in _fetch_pages(plugin, "site_accounts", {}):
        yield [read_account(account, zone) for account in page["items"]]


def read_account(account: Mapping[str, Any], zone: ZoneInfo) -> Candidate:
    """Convert an account in a response. Only the listing of a trust's accounts has bookings."""
    own_idnumber = account["own_idnumber"]
    bookings = account.get("lost_bookings", ())
    return replace(
        read_user(account, account["fields"], zone),
        own_idnumber=None if own_idnumber == account["idnumber"] else own_idnumber,
        is_imported=account["hr_import"],
        last_login=account["last_login"],
        learning_records=account["learning_records"],
        lost_bookings=tuple(LostBooking(item["id"], item["seminar"], item["day"]) for item in bookings),
    )


async def list_training(
    plugin: PluginClient, prefix: str, idnumbers: Sequence[str]
) -> AsyncIterator[Sequence[ObservedTraining]]:
    """Yield pages of training records and removal markers."""
    unique = sorted(set(idnumbers))
    selections: list[Mapping[str, Any]] = [
        {"idnumbers": unique[start : start + MAX_ROWS_PER_CALL]} for start in range(0, len(unique), MAX_ROWS_PER_CALL)
    ]
    for selection in selections or [{"prefix": prefix}]:
        async for page in _fetch_pages(plugin, "training_list", selection):
            try:
                records = _RECORDS_DECODER.decode(page["records"])
            except msgspec.DecodeError:
                raise LmsUnavailableError("the plugin's list of training cannot be read") from None
            yield [_interpret_expiry(ObservedTraining(*record)) for record in records]


def _interpret_expiry(record: ObservedTraining) -> ObservedTraining:
    """Totara's import takes no expiry, so that of the bridge's certifications is always Totara's own."""
    if record.origin != "bridge" or record.is_removed:
        return record
    if record.kind == "certification":
        return replace(record, expires_on="")
    return record if record.expires_on else replace(record, lasts_until=NO_EXPIRY)


async def list_own_assignments(plugin: PluginClient, prefix: str) -> list[OwnAssignment]:
    """Return the assignments that the bridge made."""
    assignments: list[OwnAssignment] = []
    async for page in _fetch_pages(plugin, "assignment_list", {"prefix": prefix}):
        try:
            records = _ASSIGNMENTS_DECODER.decode(page["records"])
        except msgspec.DecodeError:
            raise LmsUnavailableError("the plugin's list of assignments cannot be read") from None
        assignments += starmap(OwnAssignment, records)
    return assignments


async def _fetch_pages(
    plugin: PluginClient, operation: str, selection: Mapping[str, Any]
) -> AsyncIterator[PluginResponse]:
    cursor, has_more = "", True
    while has_more:
        page = await plugin.request(operation, {**selection, "cursor": cursor})
        cursor, has_more = page["cursor"], page["more"]
        yield page
