"""Checks a trust's requirements each day, and after each file or change of rules."""

import asyncio
from datetime import date

import msgspec

from services.competency.reporting.compliance.requirement_versions import load_version
from services.competency.reporting.requirement_changes import store
from services.competency.reporting.requirement_changes.census import (
    Census,
    compute_checksum,
    note_handovers,
    take_census,
)
from services.competency.reporting.requirement_changes.empty_files import find_empty_files
from services.competency.reporting.requirement_changes.findings import allow_for_starters, update_findings
from services.competency.versioning.store import REQUIREMENTS
from shared.config import BridgeConfig, TrustConfig
from shared.db.engine import Connection, autocommit
from shared.db.unit_of_work import UnitOfWorkFactory


class RequirementWatcher:
    """Checks the requirements and stores its findings, so that a status report counts nothing."""

    def __init__(self, work: UnitOfWorkFactory, config: BridgeConfig) -> None:
        self._work = work
        self._config = config
        self._trusts = {trust.vpd: trust for trust in config.trusts}
        self._checksums = {trust.vpd: compute_checksum(trust.compliance.to_json()) for trust in config.trusts}

    def get_condition(self) -> str:
        """Return the SQL condition under which ``run`` has something to do."""
        return store.build_due_condition(self._checksums)

    async def run(self) -> int:
        """Check the first trust that is due and not loading a file. Return 1 if there was one."""
        today = self._work.clock.today()
        async with self._work.reading() as connection:
            due = await store.list_due(connection, self._checksums, today)
        for vpd in due:
            if await self._check(self._trusts[vpd], today):
                return 1
        return 0

    async def _check(self, trust: TrustConfig, today: date) -> bool:
        vpd = trust.vpd
        async with self._work.engine.connect() as connection:
            # One snapshot, so that a file which starts to load meanwhile is not partly counted.
            await connection.execution_options(isolation_level="REPEATABLE READ")
            state = await store.load_state(connection, vpd)
            if state is None or state.is_loading:
                return False
            version = await REQUIREMENTS.find_coming_version(connection, vpd, today)
            census = unapproved = await self._count(connection, trust, state, version, today)
            if state.census and state.census.version != version:
                unapproved = await self._count(connection, trust, state, state.census.version, today)
        inputs = f"{state.data_version}{self._checksums[vpd]}/{today}"
        now = self._work.clock.now().replace(microsecond=0)
        before = state.census
        if before:
            before = allow_for_starters(before, unapproved)
        if not (state.has_findings or update_findings([], before, unapproved, census, now)):
            async with autocommit(self._work.engine) as connection:
                await store.save_census(connection, vpd, state, inputs, census)
            return True
        async with self._work.engine.begin() as connection:
            if await store.save_census(connection, vpd, state, inputs, census):
                findings = await store.load_findings(connection, vpd)
                updated = update_findings(findings, before, unapproved, census, now)
                if updated != findings:
                    await store.replace_findings(connection, vpd, updated)
        return True

    async def _count(
        self, connection: Connection, trust: TrustConfig, state: store.WatchState, version: int, today: date
    ) -> Census:
        from services.competency.reporting.compliance import loading  # noqa: PLC0415 - a run with no check due skips it

        settings = await load_version(connection, trust.vpd, self._config, version)
        requirements = await loading.build_requirements(connection, trust.vpd, settings, today)
        individuals = await loading.load_started(connection, trust.vpd, today, details=False)
        census = await asyncio.to_thread(take_census, requirements, individuals, today, state.census)
        census = note_handovers(census, state.census, requirements, state.handed_over)
        earlier_titles = state.census.titles if state.census else {}  # for a subject that nobody needs any more
        return msgspec.structs.replace(
            census,
            titles=earlier_titles | census.titles,
            day=min(today, state.feed_day),
            version=version,
            empty_files=await find_empty_files(connection, trust, today) if requirements.from_esr else {},
        )
