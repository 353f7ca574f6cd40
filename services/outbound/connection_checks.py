"""Tests a trust's LMS and directory. Nothing is changed, and no stored state is used."""

import tempfile
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final

from services.outbound.lms.directory import make_directory
from services.outbound.lms.drivers import DriverFactory, describe_plugins
from shared.common.clock import Clock
from shared.config import TrustConfig
from shared.contracts.administration.connections import ConnectionCheck
from shared.errors import BridgeError, LmsMisconfiguredError
from shared.events import CertificationLink
from shared.lms.driver_state import DriverStateStorage, StateEntries
from shared.lms.settings import IN_PROCESS
from shared.lms.writer_port import Account, Channel, Finding, PluginDescription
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

_MAX_NAMED: Final = 10
_HEALTH_REMEDY: Final = "Correct this in the LMS. docs/reference/lms-codes.md, under Health, leads to the code."


class _EmptyRecords:
    """Stands in for the stored records, so that a driver's check can neither read nor change them."""

    async def get_account(self, idnumber: str) -> Account | None:
        return None

    async def list_idnumbers(self) -> Sequence[str]:
        return ()

    async def load_links(self) -> Sequence[CertificationLink]:
        return ()

    def driver_storage(self, driver: str) -> DriverStateStorage:
        return self

    async def load(self) -> StateEntries:
        return {}

    async def save(self, changed: StateEntries) -> None:
        """Discard the entries."""


NO_RECORDS: Final = _EmptyRecords()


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
        # File drivers create their folders. Only a simulated site's address is a path within ``files``.
        is_in_files = trust.lms.url.startswith(IN_PROCESS)
        drivers = await create_drivers(trust, files if is_in_files else Path(scratch), clock, NO_RECORDS)
        try:
            findings = dict.fromkeys([finding for channel in drivers.channels for finding in await _check(channel)])
            summary = f"{', '.join(sorted(trust.lms.drivers))} {trust.lms.url}".strip()
            failures = [report_failure("lms", item.code, item.sentence, LMS_REMEDY) for item in findings]
            checks = failures or [report_success("lms", summary)]
            # Despite a finding, the plugin may be able to name every missing capability at once.
            with suppress(*([BridgeError] if findings else [])):
                for plugin in await describe_plugins(drivers.channels):
                    checks += _report_plugin(plugin, {mapping.certification for mapping in trust.mappings})
            return checks
        finally:
            await drivers.close()


async def _check(channel: Channel) -> Sequence[Finding]:
    """One driver's refusal must not hide what the others would find."""
    try:
        return await channel.check()
    except LmsMisconfiguredError as error:
        return [Finding(error.finding, error.sentence)]


def _report_plugin(plugin: PluginDescription, mapped: set[str]) -> Iterator[ConnectionCheck]:
    """``mapped`` is from bridge.yaml. An applied version of the mappings is stored state, and may name others."""
    yield report_success("lms.plugin", plugin.version)
    for warning in plugin.warnings:
        yield report_warning(f"lms.{warning.name}", warning.sentence, warning.remedy)
    for problem in plugin.problems:
        if problem.certification in {"", *mapped}:
            yield report_failure("lms.health", problem.code, problem.sentence, _HEALTH_REMEDY)
    for name in sorted(mapped - plugin.certifications) if plugin.certifications is not None else ():
        detail = f"bridge.yaml maps '{name}', but nothing in the LMS has that ID number."
        remedy = (
            "Correct the LMS or the mapping. If the ID number was edited, give the mapping the new one. If an applied "
            "version has replaced these mappings, delete them."
        )
        yield report_failure("lms.health", "certification-missing", detail, remedy)
    others = [
        f"{item.certification} ({item.code})" for item in plugin.problems if item.certification not in {"", *mapped}
    ]
    if others:
        more = f" and {len(others) - _MAX_NAMED} more" if len(others) > _MAX_NAMED else ""
        detail = f"These would not work if they were mapped: {', '.join(others[:_MAX_NAMED])}{more}"
        yield report_warning("lms.unmapped", detail, "`esrbridge mappings show` has the mappings that are active.")


async def _check_directory(trust: TrustConfig) -> str:
    directory = make_directory(trust)
    if directory is not None:
        await directory.find_usernames([_NOBODY])
    return f"{trust.accounts.directory.url}: signed in and searched"
