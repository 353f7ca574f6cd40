"""Lets a plugin's writer take and return certifications' keys, while the LMS knows only their ID numbers.

The stored links are as old as ``ingest``'s last poll, so each call first brings them up to date with the LMS.
"""

from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import Final, TypeVar

from shared.errors import LmsBusyError
from shared.events import CertificationLink
from shared.lms.assignment_port import OwnAssignment
from shared.lms.catalogue_links import CatalogueKeys, have_idnumbers_moved, link_entries
from shared.lms.contexts import LoadLinks
from shared.lms.linking_port import CompletionPreview
from shared.lms.reset_port import DueReset
from shared.lms.writer_port import Certification, ObservedTraining, OperationResult, PluginDescription

ItemT = TypeVar("ItemT", Certification, OwnAssignment, DueReset)
ResultT = TypeVar("ResultT")

Entries = Sequence[CertificationLink]
"""The LMS's certifications without keys."""

TrainingPages = AsyncIterator[Sequence[ObservedTraining]]

_UNKNOWN: Final = "certification-unknown"
REJECTED: Final = OperationResult("rejected", _UNKNOWN)
REFUSED_PREVIEW: Final = CompletionPreview("refused", _UNKNOWN)


class CatalogueChangedError(LmsBusyError):
    """The LMS's ID numbers are no longer those that a call was translated with. Every such call can be repeated."""

    def __init__(self) -> None:
        super().__init__("an ID number in the LMS has just changed")


class KeyTranslator:
    """Translates for one writer.

    With ``is_guarded``, the LMS itself raises CatalogueChangedError unless the entries last fetched are still right.
    Otherwise ``fetch_entries`` must ask it every time, and a read is checked afterwards.
    """

    def __init__(
        self, fetch_entries: Callable[[], Awaitable[Entries]], load_links: LoadLinks, *, is_guarded: bool = False
    ) -> None:
        self._fetch_entries = fetch_entries
        self._load_links = load_links
        self._is_guarded = is_guarded

    async def send(
        self, items: Sequence[ItemT], call: Callable[[Sequence[ItemT]], Awaitable[list[ResultT]]], refusal: ResultT
    ) -> list[ResultT]:
        """Make a call with the present ID numbers. An item gets ``refusal`` if it would reach another certification."""
        if not items:
            return []
        return await _retry_once(partial(self._send, items, call, refusal))

    async def read(self, call: Callable[[], Awaitable[list[ItemT]]]) -> list[ItemT]:
        """Return a call's items under their keys."""
        return await _retry_once(partial(self._read, call))

    async def read_training(self, list_pages: Callable[[], TrainingPages]) -> TrainingPages:
        """Yield a listing under keys. It ends with CatalogueChangedError if an ID number changes after it has begun."""
        has_begun = False
        try:
            async for page in self._read_training(list_pages):
                has_begun = True
                yield page
        except CatalogueChangedError:
            if has_begun:
                raise
            async for page in self._read_training(list_pages):
                yield page

    async def describe(self, plugin: PluginDescription) -> PluginDescription:
        """Return a description whose problems are under keys. Their sentences keep what the LMS shows."""
        if not any(problem.certification or problem.unrenewable for problem in plugin.problems):
            return plugin
        keys = await self._load_keys(await self._fetch_entries())
        problems = [
            replace(it, certification=keys.to_key(it.certification), unrenewable=keys.to_key(it.unrenewable))
            for it in plugin.problems
        ]
        return replace(plugin, problems=problems)

    async def _send(
        self, items: Sequence[ItemT], call: Callable[[Sequence[ItemT]], Awaitable[list[ResultT]]], refusal: ResultT
    ) -> list[ResultT]:
        keys = await self._load_keys(await self._fetch_entries())
        sent = {index: item for index, item in enumerate(items) if keys.can_write(item.certification)}
        results = await call([_rename(item, keys.to_idnumber) for item in sent.values()])
        by_index = dict(zip(sent, results, strict=True))
        return [by_index.get(index, refusal) for index in range(len(items))]

    async def _read(self, call: Callable[[], Awaitable[list[ItemT]]]) -> list[ItemT]:
        entries = await self._fetch_entries()
        items = await call()
        if not items:
            return items
        await self._require_unchanged(entries)
        keys = await self._load_keys(entries)
        return [_rename(item, keys.to_key) for item in items]

    async def _read_training(self, list_pages: Callable[[], TrainingPages]) -> TrainingPages:
        entries = await self._fetch_entries()
        keys = None
        async for page in list_pages():
            if page and keys is None:
                keys = await self._load_keys(entries)
            yield [_rename_record(record, keys) for record in page] if keys else page
        if keys:
            await self._require_unchanged(entries)

    async def _load_keys(self, entries: Entries) -> CatalogueKeys:
        known = await self._load_links()
        return CatalogueKeys(link_entries(known, entries) if known else known)

    async def _require_unchanged(self, entries: Entries) -> None:
        if entries and not self._is_guarded and have_idnumbers_moved(entries, await self._fetch_entries()):
            raise CatalogueChangedError


async def _retry_once(call: Callable[[], Awaitable[ResultT]]) -> ResultT:
    try:
        return await call()
    except CatalogueChangedError:
        return await call()


def _rename(item: ItemT, translate: Callable[[str], str]) -> ItemT:
    name = translate(item.certification)
    return item if name == item.certification else replace(item, certification=name)


def _rename_record(record: ObservedTraining, keys: CatalogueKeys) -> ObservedTraining:
    key = keys.to_key(record.reference)
    return record if key == record.reference or record.kind != "certification" else replace(record, reference=key)
