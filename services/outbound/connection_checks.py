"""Tests a trust's LMS and directory. Nothing is changed, and no stored state is used."""

import tempfile
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Final

from services.outbound.accounts.directory import make_directory
from services.outbound.lms.drivers import DriverFactory
from services.outbound.lms.health import describe_plugins
from shared.common.clock import Clock
from shared.config import TrustConfig
from shared.contracts.connections import ConnectionCheck
from shared.lms.driver_state import DriverStateStorage, StateEntries
from shared.lms.writer_port import Account, PluginDescription
from shared.platform.connection_checks import (
    LMS_REMEDY,
    Probe,
    report_failure,
    report_success,
    report_warning,
    run_probes,
)

_NOBODY: Final = "00000000"
"""An employee number that ESR does not issue."""


class _EmptyRecords:
    """Stands in for the stored records, so that a driver's check can neither read nor change them."""

    async def get_account(self, idnumber: str) -> Account | None:
        return None

    async def list_idnumbers(self) -> Sequence[str]:
        return ()

    async def list_certifications(self) -> Sequence[str]:
        return ()

    def driver_storage(self, driver: str) -> DriverStateStorage:
        return self

    async def load(self) -> StateEntries:
        return {}

    async def save(self, changed: StateEntries) -> None:
        """Discard the entries."""


async def check_connections(
    create_drivers: DriverFactory, files: Path, clock: Clock, trust: TrustConfig
) -> list[ConnectionCheck]:
    """Test the trust's LMS and, if it has one, its directory."""
    probes: dict[str, Probe] = {"lms": partial(_check_lms, create_drivers, files, clock, trust)}
    if trust.accounts.directory.url:
        probes["accounts.directory"] = partial(_check_directory, trust)
    return await run_probes(probes)


async def _check_lms(
    create_drivers: DriverFactory, files: Path, clock: Clock, trust: TrustConfig
) -> list[ConnectionCheck]:
    with tempfile.TemporaryDirectory() as scratch:
        # File drivers create their folders. Only the sandbox's address is a path within ``files``.
        is_in_files = bool(trust.lms.url) and "://" not in trust.lms.url
        drivers = await create_drivers(trust, files if is_in_files else Path(scratch), clock, _EmptyRecords())
        try:
            findings = dict.fromkeys([finding for channel in drivers.channels for finding in await channel.check()])
            if findings:
                return [report_failure("lms", item.code, item.sentence, LMS_REMEDY) for item in findings]
            summary = f"{', '.join(sorted(trust.lms.drivers))} {trust.lms.url}".strip()
            plugins = await describe_plugins(drivers.channels, trust)
            return [report_success("lms", summary), *(check for item in plugins for check in _report_plugin(item))]
        finally:
            await drivers.close()


def _report_plugin(plugin: PluginDescription) -> Iterator[ConnectionCheck]:
    if plugin.limits:
        remedy = "Install the plugin from this release."
        yield report_warning("lms.plugin", f"{plugin.version}, {plugin.limits}", remedy)
    else:
        yield report_success("lms.plugin", plugin.version)
    for problem in plugin.problems:
        yield report_failure("lms.health", problem.code, problem.sentence, "docs/lms-codes.md lists the code.")


async def _check_directory(trust: TrustConfig) -> str:
    directory = make_directory(trust)
    if directory is not None:
        await directory.find_usernames([_NOBODY])
    return f"{trust.accounts.directory.url}: signed in and searched"
