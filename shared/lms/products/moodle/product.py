"""Declares Moodle's drivers and feeds."""

from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING
from zoneinfo import ZoneInfo

from shared.lms.product import Capability, Driver, Feed, FeedContent, Product, ReadLock
from shared.lms.products.moodle.settings import MoodleSiteSettings
from shared.lms.settings import Routing

if TYPE_CHECKING:
    from shared.lms.contexts import ReaderContext, WriterContext
    from shared.lms.products.moodle.plugin.client import PluginClient
    from shared.lms.reader_port import Reader
    from shared.lms.writer_port import Channel


class _TokenDriver(Driver[MoodleSiteSettings]):
    """Writes through web services. Moodle has no job assignments."""

    capabilities = Capability.ACCOUNTS | Capability.NEEDS_URL | Capability.NEEDS_TLS | Capability.VALIDATES_ACCOUNTS

    def validate(self, settings: MoodleSiteSettings) -> None:
        if settings.token_file is None:
            raise ValueError(f"driver '{self.name}' needs 'token_file'")

    def list_secret_files(self, settings: MoodleSiteSettings) -> Mapping[str, Path | None]:
        return {"token_file": settings.token_file}


class RestDriver(_TokenDriver):
    """Uses Moodle's own functions, which have no record of training that lapses or can be withdrawn."""

    name = "moodle-rest"

    async def create_writer(self, context: "WriterContext[MoodleSiteSettings]") -> "Channel":
        from shared.lms.products.moodle.writer import MoodleRest

        token = context.open_secret(context.settings.token_file)
        return MoodleRest(context.settings, context.fields, token, transport=context.transport, records=context.records)


class PluginDriver(_TokenDriver):
    """Uses the ESR Bridge plugin, which records course completions and stores links."""

    name = "moodle-plugin"
    capabilities = _TokenDriver.capabilities | Capability.LEARNING | Capability.LINKS | Capability.REWRITES_TRAINING

    async def create_writer(self, context: "WriterContext[MoodleSiteSettings]") -> "Channel":
        from shared.lms.products.moodle.plugin.writer import MoodlePluginWriter

        fields = context.fields if context.routing.accounts == self.name else ()
        return MoodlePluginWriter(
            _create_plugin_client(context), fields, context.settings.time_zone, context.records.load_links
        )

    def validate(self, settings: MoodleSiteSettings) -> None:
        super().validate(settings)
        try:
            ZoneInfo(settings.time_zone)
        except (KeyError, ValueError, OSError):
            raise ValueError("'time_zone' must be the name of a time zone, such as Europe/London") from None

    def get_batch_size(self, settings: MoodleSiteSettings) -> int:
        return 500


class StatusFeed(Feed[MoodleSiteSettings]):
    """Reads course completions, with their corrections, and the list of courses from the plugin."""

    name = "moodle-statuses"
    reads = FeedContent.STATUSES | FeedContent.CERTIFICATIONS
    file_prefix = "api-moodle-"

    def is_enabled(self, settings: MoodleSiteSettings, routing: Routing) -> bool:
        return routing.learning == PluginDriver.name

    def create_reader(self, context: "ReaderContext[MoodleSiteSettings]") -> "Reader":
        from shared.lms.products.moodle.plugin.reader import StatusReader

        return StatusReader(_create_plugin_client(context), context.vpd, context.store, assignments=context.assignments)

    def get_interval_seconds(self, settings: MoodleSiteSettings) -> float:
        return settings.moodle.completions.every_minutes * 60.0


class CompletionFeed(Feed[MoodleSiteSettings]):
    """Reads course completions from a custom report, unless the plugin supplies them."""

    name = "moodle-completions"
    reads = FeedContent.COMPLETIONS
    file_prefix = "moodle-"  # archived files and an index depend on it

    def is_enabled(self, settings: MoodleSiteSettings, routing: Routing) -> bool:
        return settings.moodle.completions.report is not None and routing.learning != PluginDriver.name

    def create_reader(self, context: "ReaderContext[MoodleSiteSettings]") -> "Reader":
        from shared.lms.products.moodle.reader import CompletionReader

        return CompletionReader(context)

    def get_interval_seconds(self, settings: MoodleSiteSettings) -> float:
        return settings.moodle.completions.every_minutes * 60.0

    def get_lock(self, vpd: str, settings: MoodleSiteSettings) -> ReadLock:
        """Return a lock shared by all trusts that use the report.

        Moodle stores only one filter per token and report, so they cannot poll concurrently.
        """
        return ReadLock("", f"moodle:{settings.url}:{settings.moodle.completions.report}")

    def list_secret_files(self, settings: MoodleSiteSettings) -> Mapping[str, Path | None]:
        return {"token_file": settings.token_file}


class Moodle(Product):
    """Moodle."""

    name = "moodle"
    settings = MoodleSiteSettings
    drivers = (RestDriver(), PluginDriver())
    feeds = (CompletionFeed(), StatusFeed())

    def validate(self, settings: MoodleSiteSettings, routing: Routing) -> None:
        if settings.moodle.completions.report and not (settings.has_private_url and settings.token_file):
            raise ValueError("'moodle.completions' needs 'token_file' and a 'url' that starts with https:")


def _create_plugin_client(
    context: "WriterContext[MoodleSiteSettings] | ReaderContext[MoodleSiteSettings]",
) -> "PluginClient":
    from shared.lms.products.moodle.plugin.client import PluginClient
    from shared.lms.web_services.client import MoodleClient

    settings = context.settings
    token, variables = context.open_secret(settings.token_file), settings.moodle.variables
    return PluginClient(
        MoodleClient(
            settings.url, token, timeout=settings.timeout_seconds, variables=variables, transport=context.transport
        )
    )
