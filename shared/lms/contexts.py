"""The dependencies that the services pass to an LMS product to create a writer or a reader."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Generic, Protocol, TypeVar

import httpx2

from shared.common.clock import Clock
from shared.events import CertificationLink
from shared.lms.account_settings import FieldMapping, LinkSettings
from shared.lms.driver_state import DriverStateStorage
from shared.lms.reader_port import ReaderStore
from shared.lms.requirement_feed import AssignmentStore
from shared.lms.settings import Routing, SiteSettings
from shared.lms.writer_port import Account

SettingsT = TypeVar("SettingsT", bound=SiteSettings)

OpenSecret = Callable[[Path | None], Callable[[], str]]
"""Returns a function that rereads a secret file on each call, so that rotation needs no restart."""

LoadLinks = Callable[[], Awaitable[Sequence[CertificationLink]]]


class WriterRecords(Protocol):
    """The storage that ``outbound`` provides for the writers of one trust."""

    async def get_account(self, idnumber: str) -> Account | None:
        """Return the last version of this account that the LMS accepted, or None."""
        ...

    async def list_idnumbers(self) -> Sequence[str]:
        """Return the idnumbers of all accounts that the LMS has accepted, for a site that cannot list its own."""
        ...

    async def load_links(self) -> Sequence[CertificationLink]:
        """Return the certifications' keys as of ``ingest``'s last poll."""
        ...

    def driver_storage(self, driver: str) -> DriverStateStorage:
        """Return persistent storage for a driver's state."""
        ...


@dataclass(frozen=True, slots=True)
class WriterContext(Generic[SettingsT]):
    """The dependencies of one trust's writer."""

    vpd: str
    settings: SettingsT
    routing: Routing
    fields: Sequence[FieldMapping]
    link: LinkSettings
    folder: Path
    """The trust's local folder."""
    clock: Clock
    records: WriterRecords
    open_secret: OpenSecret
    """Raises ConfigurationError immediately if the file is unreadable."""
    transport: httpx2.AsyncBaseTransport | None
    """Applies the site's rate limit across all of the trust's writers. None if ``lms.url`` is not set."""
    syncs_jobs: bool = False
    """Whether the trust has job assignments written, which a driver may need more rights for."""
    clients: dict[str, object] = field(default_factory=dict)
    """The clients that the trust's writers share, under names that their product chooses."""


@dataclass(frozen=True, slots=True)
class ReaderContext(Generic[SettingsT]):
    """The dependencies of one trust's reader."""

    vpd: str
    settings: SettingsT
    clock: Clock
    store: ReaderStore
    open_secret: OpenSecret
    transport: httpx2.AsyncBaseTransport
    """Applies the site's rate limit."""
    is_live: bool = True
    """False while the trust only plans, when the LMS has none of its accounts yet."""
    assignments: AssignmentStore | None = None
    """None if assignments are not to be read."""
    get_mapped: Callable[[Sequence[CertificationLink]], Sequence[str]] = lambda _: ()
    """Returns the ID numbers of the mapped certifications, once the cursor has been loaded.

    It takes the LMS's present entries.
    """
