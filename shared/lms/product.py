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
    """The driver calls the site at ``lms.url``."""
    NEEDS_TLS = auto()
    """The driver sends personal data to ``lms.url``, so the connection must be secure."""
    VALIDATES_ACCOUNTS = auto()
    """The LMS rejects values outside ``shared.lms.account_limits``, so the bridge sends substitutes."""
    MANUAL_UPLOAD = auto()
    """Completions are uploaded manually, so the bridge checks later that they arrived."""
    LINKS = auto()
    """The site can store links between keys and accounts, whichever driver writes the accounts."""
    HIERARCHIES = auto()
    """The driver can write organisations and positions."""
    IMPORTS = auto()
    """The driver writes through the LMS's own HR import, which updates only accounts that are marked for it."""
    REWRITES_TRAINING = auto()
    """The driver does not see the training that other drivers wrote, so changing to it writes that again."""
    KEEPS_AUTH = auto()
    """The driver sets an account's authentication method only when it creates the account."""
    NO_REQUIREMENTS = auto()
    """The LMS cannot assign training, so a starter is ready without any."""
    OWN_EXPIRY = auto()
    """The LMS calculates when a certification expires, whatever the bridge's date is."""


class FeedContent(Flag):
    """The data that a reader fetches from the LMS. One reader fetches completions or statuses, not both."""

    COMPLETIONS = auto()
    STATUSES = auto()
    """Each person's status in each certification, with its history."""
    CERTIFICATIONS = auto()
    """The list of the site's certifications, for use in mappings."""


class Driver(ABC, Generic[SettingsT]):
    """A method of writing to an LMS product, selected by name in ``lms.driver`` or ``lms.routes``."""

    name: str
    capabilities: Capability
    companion: str = ""
    """The driver to use for accounts and jobs if this one is ``lms.driver`` but supports neither."""

    @abstractmethod
    async def create_writer(self, context: "WriterContext[SettingsT]") -> "Channel":
        """Create the writer for one trust. Raises ConfigurationError if a secret cannot be read."""

    def validate(self, settings: SettingsT) -> None:
        """Raise ValueError if a setting that this driver needs is missing."""

    def can_write_hierarchies(self, settings: SettingsT) -> bool:
        """Return whether organisations or positions reach the LMS with these settings."""
        return Capability.HIERARCHIES in self.capabilities

    def reports_accounts_later(self, settings: SettingsT) -> bool:
        """Return whether accounts are created asynchronously and reported later by the writer."""
        return False

    def get_batch_size(self, settings: SettingsT) -> int:
        """Return the number of operations per sync pass when ``lms.batch`` is not set."""
        return DEFAULT_BATCH_SIZE

    def list_secret_files(self, settings: SettingsT) -> Mapping[str, Path | None]:
        """Return the secret files that this driver reads, keyed by setting name under ``lms``."""
        return {}

    def list_connections(self, settings: SettingsT) -> Mapping[str, Connection]:
        """Return the file connections that this driver uses, keyed by setting name under ``lms``."""
        return {}


@dataclass(frozen=True, slots=True)
class ReadLock:
    """An exclusive cross-process lock. If ``vpd`` is empty, all trusts share it."""

    vpd: str
    name: str


class Feed(ABC, Generic[SettingsT]):
    """A data source in an LMS product that ``ingest`` polls."""

    name: str
    """The label of the feed's background task in metrics and health reports."""
    reads: FeedContent
    file_prefix: str = ""
    """The file name prefix for archived completions or statuses, such as ``api-<product>-``."""

    @abstractmethod
    def is_enabled(self, settings: SettingsT, routing: Routing) -> bool:
        """Return whether to poll this feed for a trust with these settings."""

    @abstractmethod
    def create_reader(self, context: "ReaderContext[SettingsT]") -> "Reader":
        """Return the reader for one poll of one trust."""

    def get_interval_seconds(self, settings: SettingsT) -> float:
        """Return the time between polls."""
        return 3600.0

    def get_lock(self, vpd: str, settings: SettingsT) -> ReadLock | None:
        """Return the lock to hold while polling, or None if replicas may poll concurrently."""
        return ReadLock(vpd, self.name)

    def list_secret_files(self, settings: SettingsT) -> Mapping[str, Path | None]:
        """Return the secret files that this feed reads, keyed by setting name under ``lms``."""
        return {}


class Product:
    """An LMS product. ``shared.lms.registry`` lists one instance of each."""

    name: str
    settings: type[SiteSettings] = SiteSettings
    """The product's settings model. Its fields become keys under ``lms``, and drivers and feeds get an instance."""
    drivers: tuple[Driver[Any], ...] = ()
    feeds: tuple[Feed[Any], ...] = ()

    def validate(self, settings: Any, routing: Routing) -> None:  # noqa: ANN401 - an instance of ``self.settings``
        """Raise ValueError if the settings conflict with the routing.

        Called for every trust, after the drivers have been validated.
        """
