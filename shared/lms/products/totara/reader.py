"""Reads changes in people's certifications from the ESR Bridge plugin in Totara."""

from collections.abc import Mapping, Sequence
from functools import lru_cache, partial

import msgspec
from msgspec.structs import replace

from shared.errors import LmsUnavailableError
from shared.events import CertificationLink, ListedCertification, UnmappableEntry
from shared.lms.contexts import ReaderContext
from shared.lms.mapping_port import MappingList
from shared.lms.products.totara.plugin_client import PluginCall, PluginResponse, create_plugin_client
from shared.lms.products.totara.settings import TotaraSiteSettings
from shared.lms.reader_port import ReadStatus
from shared.lms.requirement_feed import read_assignments
from shared.lms.status_feed import Catalogue, StatusPage, read_status_feed


class StatusReader:
    """Reads all statuses on the first poll and only changes afterwards."""

    def __init__(self, context: ReaderContext[TotaraSiteSettings]) -> None:
        self._vpd = context.vpd
        self._store = context.store
        self._assignments = context.assignments
        self._is_live = context.is_live
        self._get_mapped = context.get_mapped
        secret = context.open_secret(context.settings.plugin_secret)
        self._plugin = create_plugin_client(context.settings, secret, context.transport)
        self._page_count = 0
        self._catalogue: PluginResponse = {}
        self._mappings_digest = ""

    async def read(self) -> bool:
        """Save all changes since the stored cursor, the catalogue and, once a day, the assignments."""
        self._page_count = 0
        await self._plugin.describe_site(refresh=True)
        entries = await self._plugin.fetch_entries()
        fetch_page = partial(self._fetch_page, entries)
        if not await read_status_feed(self._store, fetch_page, self._list_catalogue, entries):
            return True
        if self._assignments:
            await read_assignments(self._assignments, partial(self._plugin.request, "requirement_list"))
        return False

    async def show_mappings(self, mappings: MappingList) -> None:
        """Replace the trust's list in the plugin, if the last read found another."""
        if mappings.must_replace(self._mappings_digest):
            await self._plugin.request("set_mappings", {"prefix": f"{self._vpd}-", "content": mappings.encode()})

    async def close(self) -> None:
        """Close connections."""
        await self._plugin.close()

    async def _fetch_page(self, entries: Sequence[CertificationLink], cursor: str) -> StatusPage:
        params: dict[str, object] = {"cursor": cursor, "prefix": f"{self._vpd}-", "with_basis": True}
        if self._is_live:  # a renewal changes the site's records
            params["renew"] = list(self._get_mapped(entries))
        if self._page_count:
            page = await self._plugin.request("changes", params)
        else:  # most polls have a single page, and this saves them a request
            calls = PluginCall("changes", params), PluginCall("catalogue")
            page, self._catalogue = await self._plugin.request_all(*calls)
        self._page_count += 1
        self._mappings_digest = page["mappings_digest"]
        return StatusPage([_to_status(item) for item in page["items"]], page["cursor"], page["more"], page["restarted"])

    async def _list_catalogue(self) -> Catalogue:
        if self._page_count > 1:  # a later page may name a new certification
            self._catalogue = await self._plugin.request("catalogue")
        try:
            listed = msgspec.json.decode(self._catalogue["records"], type=_ListedCatalogue)
        except msgspec.DecodeError:
            raise LmsUnavailableError("the plugin's catalogue cannot be read") from None
        certifications = [replace(item, counts_early_renewals=True) for item in listed.certifications]
        unmappable = [replace(item, needs_certification=item.kind == "course") for item in listed.unmappable]
        return Catalogue(certifications, unmappable)


class _ListedCatalogue(msgspec.Struct, frozen=True):
    certifications: tuple[ListedCertification, ...]
    unmappable: tuple[UnmappableEntry, ...]


@lru_cache(maxsize=4096)
def _share(text: str) -> str:
    """Return one object for equal texts. A poll holds all of its rows, which repeat a few names and dates."""
    return text


def _to_status(item: Mapping[str, str]) -> ReadStatus:
    return ReadStatus(
        user=_share(item["user"]),
        certification=_share(item["certification"]),
        status=_share(item["status"]),
        completed_at=_share(item["completed_at"]),
        expires_on=_share(item["expires_on"]),
        window_opens_on=_share(item["window_opens_on"]),
        replaces=item["replaces"],
        origin=_share(item["origin"]),
        is_relisted=bool(item["relisted"]),
        basis=_share(item["basis"]),
    )
