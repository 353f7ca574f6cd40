"""Tests the connections of a folder or of running services, and describes the results."""

import asyncio
import os
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final

from esrbridge.folder import CONFIG, STATE, archive_of, clock_at, select_trusts
from esrbridge.targets.session import Session
from shared.common.counts import format_count
from shared.config import load_config
from shared.contracts.administration import connections as contract
from shared.contracts.administration import console as console_contract
from shared.contracts.administration.connections import ConnectionCheck
from shared.errors import ConfigurationError

Results = Mapping[str, Sequence[ConnectionCheck]]
"""The results by VPD."""

_SHARED: Final = ("console.", "database.", "settings")
_LABELS: Final = {"ok": "ok", "warning": "warning", "failed": "FAILED"}


async def check_folder(folder: Path, vpd: str) -> Results:
    """Test a folder's connections without opening its database, so that it works beside a running command."""
    from esrbridge.lms import embedded_site  # noqa: PLC0415 - slow, and not needed for a URL
    from esrbridge.settings.validation import validate_settings  # noqa: PLC0415
    from services.console.web import connection_checks as console  # noqa: PLC0415
    from services.ingest import connection_checks as ingest  # noqa: PLC0415
    from services.outbound import connection_checks as outbound  # noqa: PLC0415
    from shared.platform.connection_checks import report_failure  # noqa: PLC0415

    file = folder if folder.suffix in (".yaml", ".yml") else folder / CONFIG
    config, folder = load_config(file), file.parent
    trusts, results = select_trusts(config, vpd), {}
    shared = await console.check_connections(config)
    if not (folder / STATE).exists():
        shared += await _check_hosts_database()
    if errors := validate_settings(file, secrets=True)[1]:
        detail = f"{format_count(len(errors), 'error')}, such as {errors[0].place}: {errors[0].text}"
        shared.append(
            report_failure("settings", ConfigurationError.code, detail, "`esrbridge check` has the remedies.")
        )
    for trust in trusts:
        files, lms = await asyncio.gather(
            ingest.check_connections(folder, archive_of(folder), trust),
            outbound.check_connections(embedded_site, folder, clock_at(None), trust),
        )
        results[trust.vpd] = [*files, *lms, *shared]
    return results


async def _check_hosts_database() -> list[ConnectionCheck]:
    """Test the administrator's URL, if there is one. This works while the services refuse to start."""
    from esrbridge.settings.passwords import administrators_url  # noqa: PLC0415 - slow, and not needed for a URL
    from shared.db.engine import make_engine  # noqa: PLC0415
    from shared.platform.service.database_check import check_database  # noqa: PLC0415

    try:
        url = administrators_url(os.environ)
    except ConfigurationError:
        return []
    engine = make_engine(url, name="esrbridge-doctor", pool=1)
    try:
        return [await check_database(engine, "admin")]
    finally:
        await engine.dispose()


async def check_services(session: Session) -> Results:
    """Have the running services test the connections of one trust, or of all."""
    vpds = [session.trust] if session.trust else await session.call(console_contract.GET_ALL_ATTENTION)
    return {vpd: await session.call_for(vpd, contract.CHECK_ALL_CONNECTIONS) for vpd in vpds}


def count_failures(results: Results) -> int:
    """Return the number of failed tests."""
    return sum(check.status == "failed" for checks in _group_results(results).values() for check in checks)


def _group_results(results: Results) -> dict[str, list[ConnectionCheck]]:
    """Return the results under headings, with those that all trusts share only once."""
    groups: dict[str, list[ConnectionCheck]] = {f"Trust {vpd}": [] for vpd in results}
    shared: list[ConnectionCheck] = []
    for own, checks in zip(groups.values(), results.values(), strict=True):
        own += [check for check in checks if not check.name.startswith(_SHARED)]
        shared += [check for check in checks if check.name.startswith(_SHARED) and check not in shared]
    return {heading: checks for heading, checks in (groups | {"All trusts": shared}).items() if checks}


def describe_results(results: Results) -> Iterator[str]:
    """Yield the lines to print."""
    for heading, checks in _group_results(results).items():
        yield heading
        width = max(len(check.name) for check in checks)
        for check in checks:
            code = f" ({check.code})" if check.code else ""
            yield f"  {_LABELS[check.status]:<7}  {check.name:<{width}}  {check.detail}{code}"
            if check.remedy:
                yield f"  {'':<7}  {'':<{width}}  {check.remedy}"
    failures = count_failures(results)
    yield f"Failed: {failures}. Nothing was changed." if failures else "Every connection works. Nothing was changed."
