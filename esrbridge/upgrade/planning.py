"""Makes each trust's plan in the copy. A plan reads the LMS and writes nothing to it."""

import os
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from sqlalchemy.ext.asyncio import AsyncEngine

from esrbridge.folder import STATE, log_file, select_trusts
from esrbridge.folder_lock import lock_folder
from esrbridge.lms import embedded_site
from esrbridge.local.cluster import running_cluster
from esrbridge.settings.passwords import administrators_url
from esrbridge.upgrade.copying import open_migrated_copy
from esrbridge.upgrade.deriving import derive_everything
from esrbridge.upgrade.report import TrustPlan
from services.outbound.api.plans import describe_plan, list_masked_items
from services.outbound.holds.trust_holds import TrustHolds
from services.outbound.lms.directory import make_directory
from services.outbound.model.mergers import find_partners
from services.outbound.modes.plan import Planner
from services.outbound.store import desired_store
from services.outbound.store.go_live import plan_store
from services.outbound.store.to_lms.site_store import DriverStore
from services.outbound.sync.context import SyncContext
from shared.common.clock import Clock
from shared.config import BridgeConfig, TrustConfig, load_config
from shared.contracts.choices import MAX_ROWS
from shared.contracts.lms.plan import PlanItem, PlanItemQuery
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import BridgeError, ConfigurationError, LmsMisconfiguredError
from shared.lms.settings import IN_PROCESS
from shared.messaging.memory import MemoryBroker
from shared.settings import live_trusts


async def plan_upgrade(settings: Path, vpd: str, clock: Clock) -> list[TrustPlan]:
    """Return the plan of one trust, or of all. Raises ConfigurationError if the database cannot be copied."""
    config = load_config(settings)
    chosen = select_trusts(config, vpd)
    partners = {agreement.trust for trust in chosen for agreement in trust.agreements}
    copied = tuple(trust for trust in config.trusts if trust in chosen or trust.vpd in partners)
    config = config.model_copy(update={"trusts": copied})
    with _open_original(settings.parent) as url, _create_empty_folder() as empty, log_file(empty):
        async with open_migrated_copy(url, [trust.vpd for trust in copied]) as database:
            async with database.begin() as connection:
                config = await live_trusts.apply_to(connection, config)
            await derive_everything(database, config, empty, clock)
            planner = _CopyPlanner(database, config, clock, settings.parent, empty)
            return [await planner.try_planning(trust) for trust in select_trusts(config, vpd)]


@contextmanager
def _open_original(folder: Path) -> Iterator[str]:
    """Yield the URL of a folder's database, without migrating it, or else that of the services'."""
    cluster = folder / STATE / "postgres"
    if not cluster.is_dir():
        yield _find_services_database(folder)
        return
    with lock_folder(folder), running_cluster(cluster) as url:
        yield url


def _find_services_database(folder: Path) -> str:
    try:
        return administrators_url(os.environ)
    except ConfigurationError as error:
        raise ConfigurationError(
            f"{folder} has no data to upgrade. For the services, their database is {error.sentence}"
        ) from None


@contextmanager
def _create_empty_folder() -> Iterator[Path]:
    with tempfile.TemporaryDirectory() as name:
        (Path(name) / STATE).mkdir()
        yield Path(name)


class _CopyPlanner:
    def __init__(self, database: AsyncEngine, config: BridgeConfig, clock: Clock, folder: Path, empty: Path) -> None:
        self._config = config
        self._folder = folder
        self._empty = empty
        self._broker = MemoryBroker()
        self._work = UnitOfWorkFactory("outbound", database, self._broker, clock)

    async def try_planning(self, trust: TrustConfig) -> TrustPlan:
        """One trust's LMS must not cost the others their plans."""
        await self._broker.start()
        try:
            number = await self._make_plan(trust)
        except BridgeError as error:
            return TrustPlan(trust.vpd, problem=error.sentence)
        return await self._read_plan(trust, number)

    async def _make_plan(self, trust: TrustConfig) -> int:
        work = self._work
        await desired_store.apply_policy_changes(work.engine, trust, work.clock.now())
        planning = trust.model_copy(update={"mode": "plan"})
        # A driver may keep files of its own. Only a simulated LMS needs the real folder.
        files = self._folder if trust.lms.url.startswith(IN_PROCESS) else self._empty
        site = await embedded_site(planning, files, work.clock, DriverStore(work.engine, trust.vpd))
        try:
            for channel in site.channels:
                for finding in await channel.check():
                    raise LmsMisconfiguredError(finding.sentence, finding.code)
            async with work.engine.begin() as connection:
                number = await plan_store.request(connection, trust.vpd, work.clock.now())
            partners = find_partners(self._config, trust.vpd)
            planner = Planner(SyncContext(work, planning, site, make_directory(trust), partners))
            while await planner.run_next():
                pass
        finally:
            await site.close()
        return number

    async def _read_plan(self, trust: TrustConfig, number: int) -> TrustPlan:
        vpd = trust.vpd
        async with self._work.reading() as connection:
            stored = await plan_store.get(connection, vpd, number)
            assert stored is not None  # noqa: S101 - it has just been made
            plan = await describe_plan(connection, vpd, stored, None)
            items: list[PlanItem] = []
            query = PlanItemQuery(limit=MAX_ROWS)
            while page := await list_masked_items(connection, vpd, number, query):
                items += page
                query = query.model_copy(update={"after": page[-1].position})
        holds = [hold for hold in await TrustHolds(self._work, trust).show_all() if hold.undecided]
        return TrustPlan(vpd, plan, items, is_live=not trust.is_planning, holds=holds)
