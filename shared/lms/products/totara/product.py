"""Declares Totara's drivers and feed."""

from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Final

from shared.common.config_types.connections import Connection
from shared.lms.product import Capability, Driver, Feed, FeedContent, Product
from shared.lms.products.totara.settings import GRAPHQL_DRIVER, TotaraSiteSettings
from shared.lms.settings import Routing

if TYPE_CHECKING:
    from shared.lms.contexts import ReaderContext, WriterContext
    from shared.lms.reader_port import Reader
    from shared.lms.writer_port import Channel

_HTTPS: Final = Capability.NEEDS_URL | Capability.NEEDS_TLS
_PEOPLE: Final = Capability.ACCOUNTS | Capability.JOBS | Capability.VALIDATES_ACCOUNTS


class GraphqlDriver(Driver[TotaraSiteSettings]):
    """Writes accounts and job assignments through the external API."""

    name = GRAPHQL_DRIVER
    capabilities = _PEOPLE | _HTTPS | Capability.KEEPS_AUTH

    async def create_writer(self, context: "WriterContext[TotaraSiteSettings]") -> "Channel":
        from shared.lms.products.totara.writers import create_graphql_writer

        return create_graphql_writer(context, has_plugin=PluginDriver.name in context.routing.drivers)

    def validate(self, settings: TotaraSiteSettings) -> None:
        if not (settings.graphql.client_id and settings.graphql.client_secret_file):
            raise ValueError(f"driver '{self.name}' needs 'graphql.client_id' and 'graphql.client_secret_file'")

    def list_secret_files(self, settings: TotaraSiteSettings) -> Mapping[str, Path | None]:
        return {"graphql.client_secret_file": settings.graphql.client_secret_file}


class HrImportDriver(Driver[TotaraSiteSettings]):
    """Writes accounts, job assignments and hierarchies as files for HR Import."""

    name = "totara-hr-import"
    capabilities = _PEOPLE | Capability.HIERARCHIES | Capability.IMPORTS

    async def create_writer(self, context: "WriterContext[TotaraSiteSettings]") -> "Channel":
        from shared.lms.products.totara.hr_import.factory import create_hr_import_writer

        storage = context.records.driver_storage(self.name)
        return await create_hr_import_writer(context, storage, has_plugin=PluginDriver.name in context.routing.drivers)

    def can_write_hierarchies(self, settings: TotaraSiteSettings) -> bool:
        return bool(settings.hr_import.organisation_framework or settings.hr_import.position_framework)

    def reports_accounts_later(self, settings: TotaraSiteSettings) -> bool:
        return bool(settings.hr_import.log)

    def get_batch_size(self, settings: TotaraSiteSettings) -> int:
        return 5_000  # HR Import processes one file per night

    def list_connections(self, settings: TotaraSiteSettings) -> Mapping[str, Connection]:
        return {"hr_import.connection": settings.hr_import.connection}


class PluginDriver(Driver[TotaraSiteSettings]):
    """Writes completions and evidence through the ESR Bridge plugin."""

    name = "totara-plugin"
    capabilities = Capability.LEARNING | Capability.OWN_EXPIRY | Capability.LINKS | _HTTPS
    companion = GraphqlDriver.name

    async def create_writer(self, context: "WriterContext[TotaraSiteSettings]") -> "Channel":
        from shared.lms.products.totara.writers import create_plugin_writer

        return create_plugin_writer(context)

    def validate(self, settings: TotaraSiteSettings) -> None:
        if settings.plugin_secret is None:
            raise ValueError(f"driver '{self.name}' needs 'graphql.client_id' with its secret, or 'token_file'")

    def list_secret_files(self, settings: TotaraSiteSettings) -> Mapping[str, Path | None]:
        return {"graphql.client_secret_file" if settings.graphql.client_id else "token_file": settings.plugin_secret}


class CompletionUploadDriver(Driver[TotaraSiteSettings]):
    """Writes completions and evidence to files for an administrator to upload."""

    name = "totara-completion-upload"
    capabilities = Capability.LEARNING | Capability.OWN_EXPIRY | Capability.MANUAL_UPLOAD

    async def create_writer(self, context: "WriterContext[TotaraSiteSettings]") -> "Channel":
        from shared.lms.products.totara.completion_upload.factory import create_upload_writer

        return await create_upload_writer(context, context.records.driver_storage(self.name))

    def get_batch_size(self, settings: TotaraSiteSettings) -> int:
        return settings.completion_upload.rows  # fill each file to minimise manual uploads

    def list_connections(self, settings: TotaraSiteSettings) -> Mapping[str, Connection]:
        return {"completion_upload.connection": settings.completion_upload.connection}


class StatusFeed(Feed[TotaraSiteSettings]):
    """Reads certification statuses and the list of certifications from the plugin."""

    name = "totara-standings"
    reads = FeedContent.STATUSES | FeedContent.CERTIFICATIONS
    file_prefix = "api-totara-"

    def is_enabled(self, settings: TotaraSiteSettings, routing: Routing) -> bool:
        return routing.learning == PluginDriver.name

    def create_reader(self, context: "ReaderContext[TotaraSiteSettings]") -> "Reader":
        from shared.lms.products.totara.reader import StatusReader

        return StatusReader(context)

    def get_interval_seconds(self, settings: TotaraSiteSettings) -> float:
        return settings.plugin.every_minutes * 60.0


class Totara(Product):
    """Totara Learn."""

    name = "totara"
    settings = TotaraSiteSettings
    drivers = (GraphqlDriver(), HrImportDriver(), PluginDriver(), CompletionUploadDriver())
    feeds = (StatusFeed(),)
