"""Builds the drivers for a trust's LMS, one for each part of the work, and its directory, from ``bridge.yaml``.

The settings and secrets that they are built with have a fingerprint, so that changing them ends a backoff early.
"""

import asyncio
import hashlib
import secrets
from collections.abc import Awaitable, Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache, partial
from pathlib import Path
from typing import Any, Final, Protocol

from pydantic import BaseModel

from shared.common.clock import Clock
from shared.config import TrustConfig
from shared.config.secret_file import create_secret_reader
from shared.lms.contexts import WriterContext, WriterRecords
from shared.lms.registry import get_driver
from shared.lms.throttle import RateLimitedTransport
from shared.lms.writer_port import Accounts, Channel, Jobs, Learning, PluginDescriber, PluginDescription
from shared.network.http_client import create_external_transport

PBKDF2_ITERATIONS: Final = 200_000
"""Slows brute-force attacks on a weak password by anyone who can read the stored hash."""


@dataclass(frozen=True, slots=True)
class LmsDrivers:
    """The drivers of one trust's LMS. One driver may serve several parts."""

    accounts: Accounts
    jobs: Jobs | None
    learning: Learning | None
    transport: RateLimitedTransport | None = None
    """The rate-limited transport shared by all drivers."""

    @property
    def channels(self) -> Sequence[Channel]:
        """The distinct drivers."""
        parts: list[Channel] = [part for part in (self.accounts, self.jobs, self.learning) if part is not None]
        return list({id(part): part for part in parts}.values())

    async def close(self) -> None:
        """Close the drivers' connections."""
        for channel in self.channels:
            await channel.close()


DriverFactory = Callable[[TrustConfig, Path, Clock, WriterRecords], Awaitable[LmsDrivers]]


async def create_drivers(trust: TrustConfig, files: Path, clock: Clock, records: WriterRecords) -> LmsDrivers:
    """Create a trust's configured drivers. Raises ConfigurationError if a secret cannot be read."""
    lms = trust.lms
    transport = RateLimitedTransport(create_external_transport(), lms.calls_per_minute) if lms.url else None
    context = WriterContext(
        vpd=trust.vpd,
        settings=lms,
        routing=lms.routing,
        fields=trust.accounts.fields,
        link=trust.accounts.link,
        folder=files / trust.vpd,
        clock=clock,
        records=records,
        open_secret=partial(_open_checked_secret, trust.vpd),
        transport=transport,
        syncs_jobs=trust.syncs_jobs,
    )
    # Settings validation has already checked that each driver supports its assigned role.
    writers: dict[str, Any] = {name: await get_driver(name).create_writer(context) for name in sorted(lms.drivers)}
    jobs = writers[lms.jobs_driver] if lms.jobs_driver is not None else None
    return LmsDrivers(writers[lms.accounts_driver], jobs, writers[lms.learning_driver], transport)


def _open_checked_secret(vpd: str, path: Path | None) -> Callable[[], str]:
    """Return a function that reads a secret, after reading it once so that a bad file is reported early."""
    read = create_secret_reader(vpd, path)
    read()
    return read


async def describe_plugins(channels: Sequence[Channel]) -> list[PluginDescription]:
    """Return each plugin's description."""
    return [await channel.describe_plugin() for channel in channels if isinstance(channel, PluginDescriber)]


class Directory(Protocol):
    """Finds user names."""

    async def find_usernames(self, employee_numbers: Sequence[str]) -> dict[str, str]:
        """Return user names by employee number. Raises DirectoryUnavailableError."""
        ...


def make_directory(trust: TrustConfig) -> Directory | None:
    """Create a trust's LDAP directory client, or return None if it has none. Raises ConfigurationError."""
    settings = trust.accounts.directory
    if not settings.url:
        return None
    from services.outbound.lms.ldap_directory import LdapDirectory  # noqa: PLC0415 - few trusts have one

    return LdapDirectory(settings, _open_checked_secret(trust.vpd, settings.password_file))


async def read_credentials(trust: TrustConfig) -> bytes:
    """Return a fingerprint of the settings of a trust's LMS and directory, and of the secret files they name.

    It is unsalted, so it must stay in this process and never be stored.
    """
    return await asyncio.to_thread(_fingerprint, trust.lms, trust.accounts.directory)


async def hash_credentials(credentials: bytes) -> str:
    """Return a salted hash of the fingerprint that is safe to store."""
    return await asyncio.to_thread(_salted_hash, credentials, secrets.token_hex(16))


async def verify_credentials(credentials: bytes, stored_hash: str) -> bool:
    """Whether a stored hash matches these credentials."""
    salt = stored_hash.partition("$")[0]
    return bool(stored_hash) and await asyncio.to_thread(_salted_hash, credentials, salt) == stored_hash


def _fingerprint(*sections: BaseModel) -> bytes:
    digest = hashlib.sha256()
    for section in sections:
        digest.update(section.model_dump_json().encode())
        for path in _secret_paths(section):
            digest.update(_file_digest(path))
    return digest.digest()


@lru_cache(maxsize=1024)
def _salted_hash(credentials: bytes, salt: str) -> str:
    return f"{salt}${hashlib.pbkdf2_hmac('sha256', credentials, salt.encode(), PBKDF2_ITERATIONS).hex()}"


def _secret_paths(section: BaseModel) -> Iterator[Path]:
    for _, value in section:
        if isinstance(value, BaseModel):
            yield from _secret_paths(value)
        elif isinstance(value, Path):
            yield value


def _file_digest(path: Path) -> bytes:
    """Return a file's digest, or its read error, since that can change too."""
    try:
        return hashlib.sha256(path.read_bytes()).digest()
    except OSError as error:
        return str(error.strerror).encode()
