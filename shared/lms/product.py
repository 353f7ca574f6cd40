"""The declaration of an LMS product: its settings, drivers and readers.

Declarations are loaded with ``bridge.yaml``, by every command. They import their clients, writers and readers only
inside ``create_writer`` and ``create_reader``, so that commands start quickly.
"""

from abc import ABC, abstractmethod
from collections.abc import Mapping
from dataclasses import dataclass
from enum import Flag, auto
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, Generic, TypeVar

from shared.common.config_types.connections import Connection
from shared.lms.settings import Routing, SiteSettings

if TYPE_CHECKING:
    from shared.lms.contexts import ReaderContext, WriterContext
    from shared.lms.reader_port import Reader
    from shared.lms.writer_port import Channel

SettingsT = TypeVar("SettingsT", bound=SiteSettings)

DEFAULT_BATCH_SIZE: Final = 200


class Capability(Flag):
    """A driver's features and requirements. Code outside the products checks these, never a driver's name."""

    ACCOUNTS = auto()
    """Its writer implements ``Accounts``."""
    JOBS = auto()
    """Its writer implements ``Jobs``."""
    LEARNING = auto()
    """Its writer implements ``Learning``."""
    NEEDS_URL = auto()
    """It calls the site at ``lms.url``."""
    NEEDS_TLS = auto()
    """It sends real people's data to ``lms.url``, which must therefore be private."""
    VALIDATES_ACCOUNTS = auto()
    """Its LMS refuses values outside ``shared.lms.account_limits``, so the bridge sends substitutes for them."""
    MANUAL_UPLOAD = auto()
    """A person uploads its completions, so the bridge checks later that they arrived."""


class FeedContent(Flag):
    """The data that a reader fetches from the LMS. One reader fetches completions or statuses, not both."""

    COMPLETIONS = auto()
    STATUSES = auto()
    """Each person's status in each certification, with its history."""
    CERTIFICATIONS = auto()
    """The list of the site's certifications, which mappings can name."""


class Driver(ABC, Generic[SettingsT]):
    """One way of writing to a product, chosen by its name in ``lms.driver`` or ``lms.routes``."""

    name: str
    capabilities: Capability
    companion: str = ""
    """The driver for accounts and jobs when ``lms.driver`` names this one and it does neither."""

    @abstractmethod
    async def create_writer(self, context: "WriterContext[SettingsT]") -> "Channel":
        """Return the writer for one trust. Raises ConfigurationError when a secret cannot be read."""

    def validate(self, settings: SettingsT) -> None:
        """Raise ValueError if a setting that this driver needs is missing."""

    def is_set_up_for_learning(self, settings: SettingsT) -> bool:
        """Whether completions go to this driver without a route that names it."""
        return Capability.LEARNING in self.capabilities

    def reports_accounts_later(self, settings: SettingsT) -> bool:
        """Whether accounts are created some time after they were sent, and the writer then reports them."""
        return False

    def get_batch_size(self, settings: SettingsT) -> int:
        """Return the operations in one sync pass, for a trust that does not set ``lms.batch``."""
        return DEFAULT_BATCH_SIZE

    def list_secret_files(self, settings: SettingsT) -> Mapping[str, Path | None]:
        """Return the secret files that this driver reads, by their key under ``lms``."""
        return {}

    def list_connections(self, settings: SettingsT) -> Mapping[str, Connection]:
        """Return the file connections that this driver uses, by their key under ``lms``."""
        return {}


@dataclass(frozen=True, slots=True)
class ReadLock:
    """A lock that only one process holds at a time. An empty ``vpd`` makes all trusts share it."""

    vpd: str
    name: str


class Feed(ABC, Generic[SettingsT]):
    """One thing that ``ingest`` polls a product for."""

    name: str
    """The label of its background job in metrics and health reports."""
    reads: FeedContent
    file_prefix: str = ""
    """The start of the names under which its completions or statuses are archived: ``api-<product>-``."""

    @abstractmethod
    def is_enabled(self, settings: SettingsT, routing: Routing) -> bool:
        """Whether a trust with these settings is polled."""

    @abstractmethod
    def create_reader(self, context: "ReaderContext[SettingsT]") -> "Reader":
        """Return the reader for one poll of one trust."""

    def get_interval_seconds(self, settings: SettingsT) -> float:
        """Return the time between polls."""
        return 3600.0

    def get_lock(self, vpd: str, settings: SettingsT) -> ReadLock | None:
        """Return the lock that a poll holds, or None if replicas may poll at the same time."""
        return ReadLock(vpd, self.name)

    def list_secret_files(self, settings: SettingsT) -> Mapping[str, Path | None]:
        """Return the secret files that this feed reads, by their key under ``lms``."""
        return {}


class Product:
    """An LMS product. ``shared.lms.registry`` lists one instance of each."""

    name: str
    settings: type[SiteSettings] = SiteSettings
    """Its fields become keys under ``lms``. Its drivers and feeds receive an instance."""
    drivers: tuple[Driver[Any], ...] = ()
    feeds: tuple[Feed[Any], ...] = ()

    def validate(self, settings: Any, routing: Routing) -> None:  # noqa: ANN401 - an instance of ``self.settings``
        """Raise ValueError if its settings contradict the routing. Runs for every trust, after the drivers' checks."""
