"""Declares driver ``sandbox``."""

from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING

from shared.lms.product import Capability, Driver, Product
from shared.lms.settings import SiteSettings

if TYPE_CHECKING:
    from shared.lms.contexts import WriterContext
    from shared.lms.writer_port import Channel


class SandboxApiDriver(Driver[SiteSettings]):
    """Sends every operation to the sandbox LMS over HTTP."""

    name = "sandbox"
    capabilities = (
        Capability.ACCOUNTS
        | Capability.JOBS
        | Capability.HIERARCHIES
        | Capability.LEARNING
        | Capability.NEEDS_URL
        | Capability.NO_REQUIREMENTS
    )

    async def create_writer(self, context: "WriterContext[SiteSettings]") -> "Channel":
        from shared.lms.products.sandbox.writer import SandboxDriver

        token = context.open_secret(context.settings.token_file)()
        return SandboxDriver(context.settings.url, token, transport=context.transport)

    def list_secret_files(self, settings: SiteSettings) -> Mapping[str, Path | None]:
        return {"token_file": settings.token_file}


class Sandbox(Product):
    """The sandbox LMS. It has no feed: it exports its completions as files."""

    name = "sandbox"
    drivers = (SandboxApiDriver(),)
