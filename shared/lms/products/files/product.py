"""Declares driver ``files``."""

from typing import TYPE_CHECKING

from shared.lms.driver_state import DriverState
from shared.lms.product import Capability, Driver, Product
from shared.lms.settings import SiteSettings

if TYPE_CHECKING:
    from shared.lms.contexts import WriterContext
    from shared.lms.writer_port import Channel


class FolderDriver(Driver[SiteSettings]):
    """Writes every operation to the trust's ``to-lms`` folder."""

    name = "files"
    capabilities = Capability.ACCOUNTS | Capability.JOBS | Capability.HIERARCHIES | Capability.LEARNING

    async def create_writer(self, context: "WriterContext[SiteSettings]") -> "Channel":
        from shared.lms.products.files.writer import FilesDriver

        storage = context.records.driver_storage(self.name)
        return FilesDriver(context.folder / "to-lms", context.vpd, context.clock, await DriverState.open(storage))


class Files(Product):
    """A generic LMS that imports files by its own means.

    It needs no feed, because ``ingest`` already collects exported files from every LMS.
    """

    name = "files"
    drivers = (FolderDriver(),)
