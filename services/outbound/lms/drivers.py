"""Builds the drivers for a trust's LMS, one for each part of the work, from ``bridge.yaml``."""

from collections.abc import Awaitable, Callable, Collection, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any, Protocol

import httpx2

from shared.common.clock import Clock
from shared.config import TrustConfig
from shared.config.secret_file import create_secret_reader
from shared.lms.contexts import WriterContext, WriterRecords
from shared.lms.linking_port import SupportsLoginMessages
from shared.lms.registry import get_driver
from shared.lms.throttle import RateLimitedTransport
from shared.lms.writer_port import (
    Accounts,
    Candidate,
    Channel,
    Jobs,
    Learning,
    PluginDescriber,
    PluginDescription,
    ReadsAccounts,
    SupportsWithdrawal,
)
from shared.network.http_client import create_external_transport


@dataclass(frozen=True, slots=True)
class LmsDrivers:
    """The drivers of one trust's LMS. One driver may serve several parts."""

    accounts: Accounts
    jobs: Jobs | None
    learning: Learning | None
    transport: RateLimitedTransport | None = None
    """The rate-limited transport shared by all drivers."""
    fixed_accounts: Collection[Candidate] | None = None
    """The accounts of a copy of a site. They cannot change, so a plan need not match everyone a second time."""

    @property
    def channels(self) -> Sequence[Channel]:
        """The distinct drivers."""
        parts: list[Channel] = [part for part in (self.accounts, self.jobs, self.learning) if part is not None]
        return list({id(part): part for part in parts}.values())

    @property
    def can_withdraw(self) -> bool:
        """Whether training can be withdrawn."""
        return isinstance(self.learning, SupportsWithdrawal)

    @property
    def can_send_messages(self) -> bool:
        """Whether the accounts driver has login messages."""
        return isinstance(self.accounts, SupportsLoginMessages)

    async def close(self) -> None:
        """Close the drivers' connections."""
        for channel in self.channels:
            await channel.close()


class LmsReaders(Protocol):
    """``LmsDrivers`` as all code outside ``execute`` sees them, so that the type checker refuses a write."""

    @property
    def accounts(self) -> ReadsAccounts:
        """The driver for accounts."""

    @property
    def jobs(self) -> Channel | None:
        """The driver for jobs and hierarchies."""

    @property
    def learning(self) -> Channel | None:
        """The driver for training."""

    @property
    def channels(self) -> Sequence[Channel]:
        """The distinct drivers."""

    @property
    def transport(self) -> RateLimitedTransport | None:
        """The transport that they share."""

    @property
    def fixed_accounts(self) -> Collection[Candidate] | None:
        """The accounts of a copy of a site."""

    @property
    def can_withdraw(self) -> bool:
        """Whether training can be withdrawn."""

    @property
    def can_send_messages(self) -> bool:
        """Whether the accounts driver has login messages."""

    async def close(self) -> None:
        """Close the drivers' connections."""


DriverFactory = Callable[[TrustConfig, Path, Clock, WriterRecords], Awaitable[LmsDrivers]]


async def create_drivers(
    trust: TrustConfig, files: Path, clock: Clock, records: WriterRecords, site: httpx2.AsyncBaseTransport | None = None
) -> LmsDrivers:
    """Create a trust's configured drivers. ``site`` replaces the network.

    Raises ConfigurationError if a secret cannot be read.
    """
    lms = trust.lms
    transport = RateLimitedTransport(site or create_external_transport(), lms.calls_per_minute) if lms.url else None
    context = WriterContext(
        vpd=trust.vpd,
        settings=lms,
        routing=lms.routing,
        fields=trust.accounts.fields,
        link=trust.accounts.link,
        folder=files / trust.vpd,
        clock=clock,
        records=records,
        open_secret=partial(open_checked_secret, trust.vpd),
        transport=transport,
        syncs_jobs=trust.syncs_jobs,
    )
    # Settings validation has already checked that each driver supports its assigned role.
    writers: dict[str, Any] = {name: await get_driver(name).create_writer(context) for name in sorted(lms.drivers)}
    jobs = writers[lms.jobs_driver] if lms.jobs_driver is not None else None
    return LmsDrivers(writers[lms.accounts_driver], jobs, writers[lms.learning_driver], transport)


def open_checked_secret(vpd: str, path: Path | None) -> Callable[[], str]:
    """Return a function that reads a secret, after reading it once so that a bad file is reported early."""
    read = create_secret_reader(vpd, path)
    read()
    return read


async def describe_plugins(channels: Sequence[Channel]) -> list[PluginDescription]:
    """Return each plugin's description."""
    return [await channel.describe_plugin() for channel in channels if isinstance(channel, PluginDescriber)]
