"""A trust's LMS as outbound sees it: a driver for each part of the work, made from ``bridge.yaml``."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Protocol

from shared.clock import Clock
from shared.config import TrustConfig
from shared.config.lms import Driver
from shared.config.secret_file import secret
from shared.lms.driver_state import Storage
from shared.lms.products.files.writer import FilesDriver
from shared.lms.products.moodle.writer import MoodleRest
from shared.lms.products.sandbox.writer import SandboxDriver
from shared.lms.products.totara.completion_upload import state as uploads
from shared.lms.products.totara.completion_upload.writer import CompletionUpload
from shared.lms.products.totara.drop_folder import make_slot
from shared.lms.products.totara.graphql.writer import TotaraGraphql
from shared.lms.products.totara.hr_import import state as imports
from shared.lms.products.totara.hr_import.writer import HrImport
from shared.lms.products.totara.plugin_client import Plugin, plugin_of
from shared.lms.products.totara.plugin_writer import TotaraPlugin
from shared.lms.throttle import Throttled
from shared.lms.writer_port import Account, Accounts, Channel, Jobs, Learning
from shared.network.http_client import create_external_transport


@dataclass(frozen=True, slots=True)
class Site:
    """The drivers of one trust's LMS. One that does several parts stands in each of them."""

    accounts: Accounts
    jobs: Jobs | None
    learning: Learning | None
    way: Throttled | None = None
    """What the calls of all drivers go through."""

    @property
    def channels(self) -> Sequence[Channel]:
        """Every driver once."""
        parts: list[Channel] = [part for part in (self.accounts, self.jobs, self.learning) if part is not None]
        return list({id(part): part for part in parts}.values())

    async def close(self) -> None:
        """Let go of connections."""
        for channel in self.channels:
            await channel.close()


class Records(Protocol):
    """What the bridge holds for the drivers of one trust."""

    async def held(self, idnumber: str) -> Account | None:
        """Return the account with an idnumber as the LMS last accepted it, or None."""
        ...

    def notebook(self, driver: str) -> Storage:
        """Return where a driver keeps what has to outlive its process."""
        ...


MakeSite = Callable[[TrustConfig, Path, Clock, Records], Awaitable[Site]]


async def make_site(trust: TrustConfig, files: Path, clock: Clock, records: Records) -> Site:
    """Return the drivers a trust has chosen. Raises ConfigurationError when a secret cannot be read."""
    lms = trust.lms
    way = Throttled(create_external_transport(), lms.calls_per_minute) if lms.url else None
    maker = _Maker(trust, files / trust.vpd, clock, records, way)
    made = {name: await maker.make(name) for name in sorted(lms.drivers)}
    jobs = made[lms.jobs_driver] if lms.jobs_driver is not None else None
    return Site(made[lms.accounts_driver], jobs, made[lms.learning_driver], way)


@dataclass(frozen=True, slots=True)
class _Maker:
    """Makes the drivers of one trust."""

    trust: TrustConfig
    files: Path
    clock: Clock
    records: Records
    way: Throttled | None

    async def make(self, driver: Driver) -> Any:  # noqa: ANN401 - whichever parts it does
        lms = self.trust.lms
        made: Any
        match driver:
            case "files":
                made = FilesDriver(self.files / "to-lms", self.trust.vpd, self.clock)
            case "sandbox":
                made = SandboxDriver(lms.url, self._known(lms.token_file)(), transport=self.way)
            case "moodle-rest":
                made = MoodleRest(lms, self.trust.accounts.fields, self._known(lms.token_file), transport=self.way)
            case "totara-graphql":
                made = TotaraGraphql(
                    lms,
                    self._known(lms.graphql.client_secret_file),
                    transport=self.way,
                    plugin=self._plugin() if "totara-plugin" in lms.drivers else None,
                    link=self.trust.accounts.link,
                )
            case "totara-plugin":
                made = TotaraPlugin(self._plugin(), lms.time_zone)
            case "totara-hr-import":
                made = await self._hr_import(self.files / "hr-import")
            case "totara-completion-upload":
                made = await self._upload(self.files / "completion-upload")
        return made

    def _plugin(self) -> Plugin:
        return plugin_of(self.trust.lms, self._known(self.trust.lms.plugin_secret), self.way)

    def _known(self, path: Path | None) -> Callable[[], str]:
        """Return a secret that could be read just now."""
        read = secret(self.trust.vpd, path)
        read()
        return read

    async def _hr_import(self, folder: Path) -> HrImport:
        for name in ("ready", "reports"):
            (folder / name).mkdir(parents=True, exist_ok=True)
        lms = self.trust.lms
        slot = make_slot(lms.hr_import.connection, folder / "ready", folder / "reports")
        # What the trust fills is enabled on the site, and has to be in every file: in one of suspensions alone too.
        filled = tuple(f"customfield_{one.to}" for one in self.trust.accounts.fields)
        settings = lms.hr_import.model_copy(update={"columns": (*lms.hr_import.columns, *filled)})
        memory = await imports.Memory.recall(self.records.notebook("totara-hr-import"), folder / "memory.json")
        lms = lms.model_copy(update={"hr_import": settings})
        return HrImport(lms, slot, self.clock, memory=memory, held=self.records.held)

    async def _upload(self, folder: Path) -> CompletionUpload:
        (folder / "ready").mkdir(parents=True, exist_ok=True)
        settings = self.trust.lms.completion_upload
        slot = make_slot(settings.connection, folder / "ready", folder / "ready")
        memory = await uploads.Memory.recall(self.records.notebook("totara-completion-upload"), folder / "memory.json")
        return CompletionUpload(settings, self.trust.vpd, slot, self.clock, self.records.held, memory=memory)
