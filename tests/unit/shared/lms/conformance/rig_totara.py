"""The conformance harnesses of both Totara drivers, running against the sandbox Totara."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import httpx2

from sandbox.totara.certifications.upload_file import UploadSettings
from sandbox.totara.http import create_app
from sandbox.totara.site import SandboxTotara
from sandbox.totara.users import as_day
from shared.common.clock import LONDON, FixedClock
from shared.config.lms import LmsSettings
from shared.errors import LmsUnavailableError
from shared.lms.products.totara.drop_folder import LocalDropFolder
from shared.lms.products.totara.graphql.writer import TotaraGraphql
from shared.lms.products.totara.hr_import.state import ImportState
from shared.lms.products.totara.hr_import.writer import HrImport
from shared.lms.products.totara.plugin_client import PluginClient, create_plugin_client
from shared.lms.products.totara.settings import GraphqlSettings, HrImportSettings
from shared.lms.writer_port import Candidate, JobAssignment
from tests.unit.shared.lms.conformance.rigs import LEARNER, OTHER_TRUSTS_LEARNER, LearningSite, Rig
from tests.unit.shared.lms.memory_storage import MemoryDriverStorage

GRAPHQL = LmsSettings(
    driver="totara-graphql",
    url="https://totara.example",
    graphql=GraphqlSettings(client_id="esr-bridge", client_secret_file=Path("secret")),
)
IMPORT = LmsSettings(
    driver="totara-hr-import",
    hr_import=HrImportSettings(organisation_framework="ORGS", position_framework="POSTS", log="hr-import-log*.csv"),
)


def new_site(folder: Path, clock: FixedClock | None = None) -> SandboxTotara:
    """Return a site with a profile field of each kind, frameworks, an organisation and a position."""
    folder.mkdir(parents=True, exist_ok=True)
    time = clock or FixedClock(datetime(2026, 11, 22, 6, tzinfo=LONDON))
    site = SandboxTotara(folder / "totara.sqlite", clock=lambda: time.now().timestamp())
    site.define_field("accounttype", "menu", ("TEMP", "PERM"))
    site.define_field("esrnumber", "text", unique=True)
    site.define_field("dob", "date")
    site.define_field("ninumber", "text")
    site.define_field("volunteer", "checkbox")
    for kind, framework, item in (("organisation", "ORGS", "O1"), ("position", "POSTS", "P1")):
        site.add_framework(kind, framework)
        site.add_item(kind, item, framework)
    return site


def new_graphql(site: SandboxTotara, settings: LmsSettings = GRAPHQL, **options: Any) -> TotaraGraphql:
    """Return the GraphQL driver, connected to the site in-process."""
    transport = httpx2.ASGITransport(create_app(site))
    return TotaraGraphql(settings, lambda: site.settings.client_secret, transport=transport, **options)


def new_plugin(site: SandboxTotara, settings: LmsSettings = GRAPHQL) -> PluginClient:
    """Return a client for the bridge's plugin, connected to the site in-process."""
    return create_plugin_client(settings, lambda: site.settings.client_secret, httpx2.ASGITransport(create_app(site)))


def read_account(site: SandboxTotara, idnumber: str) -> Candidate | None:
    """Return the account stored on the site, with timestamps converted to dates."""
    user = site.user(idnumber)
    if user is None:
        return None
    fields = {name: as_day(data) if name == "dob" else data for name, data in user["fields"].items()}
    return Candidate(
        lms_id=str(user["id"]),
        idnumber=user["idnumber"],
        username=user["username"],
        first_name=user["firstname"],
        last_name=user["lastname"],
        email=user["email"],
        suspended=bool(user["suspended"]),
        fields=fields,
    )


def read_jobs(site: SandboxTotara, idnumber: str) -> list[JobAssignment]:
    """Return an account's job assignments as stored on the site."""
    return [
        JobAssignment(
            idnumber=job["idnumber"],
            account=job["account"],
            full_name=job["fullname"],
            start=_day(job["startdate"]),
            end=_day(job["enddate"]),
            organisation=job["organisation_key"] or "",
            position=job["position_key"] or "",
            manager=job["manager"] or "",
            manager_job=job["manager_job"] or "",
        )
        for job in site.jobs(idnumber)
    ]


def graphql_rig(folder: Path) -> Rig:
    """Return the rig for driver ``totara-graphql``."""
    site = new_site(folder)
    driver = new_graphql(site)

    async def settle() -> None:
        """Do nothing: the site has already processed a request whose reply was lost."""

    def outage(is_on: bool) -> None:
        site.settings.out = is_on

    def lose_next_reply() -> None:
        site.settings.lose_replies = 1

    return Rig(
        accounts=driver,
        jobs=driver,
        settle=settle,
        seen=lambda idnumber: read_account(site, idnumber),
        seen_jobs=lambda idnumber: read_jobs(site, idnumber),
        number_of_accounts=lambda: len(site.users()),
        outage=outage,
        lose_next_reply=lose_next_reply,
    )


class FlakyDropFolder(LocalDropFolder):
    """A drop folder on a share that can be made unavailable."""

    unavailable = False

    async def is_pending(self, name: str) -> bool:
        self._check_available()
        return await super().is_pending(name)

    async def deliver(self, name: str, content: bytes) -> None:
        self._check_available()
        await super().deliver(name, content)

    async def read_report(self, pattern: str) -> bytes | None:
        self._check_available()
        return await super().read_report(pattern)

    def _check_available(self) -> None:
        if self.unavailable:
            raise LmsUnavailableError("the share is away")


class ImportSite:
    """A site and its HR Import folders, with a clock that advances between imports."""

    def __init__(self, folder: Path) -> None:
        self.clock = FixedClock(datetime(2026, 11, 22, 6, tzinfo=LONDON))
        self.site = new_site(folder, self.clock)
        self.files = folder / "hr-import"
        self.ready = self.files / "csv" / "ready"
        self.reports = folder / "from-lms"
        self.ready.mkdir(parents=True)
        self.reports.mkdir()
        self.drop_folder = FlakyDropFolder(self.ready, self.reports)
        self.storage = MemoryDriverStorage()

    async def start(self) -> HrImport:
        """Return a new driver, as after a restart, with the state that the previous one saved."""
        return HrImport(IMPORT, self.drop_folder, self.clock, state=await ImportState.load(self.storage))

    def run(self) -> None:
        """Run the site's scheduled import and export tasks."""
        self.clock.set(self.clock.now() + timedelta(minutes=15))
        self.site.run_hr_import(self.files)
        self.site.write_log_report(self.reports / "hr-import-log_1.csv")


def hr_import_rig(folder: Path) -> Rig:
    """Return the rig for driver ``totara-hr-import``."""
    import_site = ImportSite(folder)
    driver = HrImport(IMPORT, import_site.drop_folder, import_site.clock)

    async def settle() -> None:
        import_site.run()

    def outage(is_on: bool) -> None:
        import_site.drop_folder.unavailable = is_on

    return Rig(
        accounts=driver,
        jobs=driver,
        settle=settle,
        seen=lambda idnumber: read_account(import_site.site, idnumber),
        seen_jobs=lambda idnumber: read_jobs(import_site.site, idnumber),
        number_of_accounts=lambda: len(import_site.site.users()),
        outage=outage,
        lose_next_reply=None,
        answers_at_once=False,
    )


def _day(seconds: int | None) -> str:
    return datetime.fromtimestamp(seconds, LONDON).date().isoformat() if seconds else ""


@asynccontextmanager
async def open_account_rig(driver: str, folder: Path) -> AsyncIterator[Rig]:
    rig = {"totara-graphql": graphql_rig, "totara-hr-import": hr_import_rig}[driver](folder)
    yield rig
    await rig.accounts.close()


def create_learning_site(name: str, folder: Path, clock: FixedClock) -> LearningSite:
    """Return a site for the plugin's driver and feed, or for completion upload."""
    site = new_site(folder, clock)
    site.add_certification("FIRE")
    site.add_user(idnumber=LEARNER.idnumber, username=LEARNER.username)
    site.add_user(idnumber=OTHER_TRUSTS_LEARNER, username="other")
    (folder / "secret").write_text(site.settings.client_secret)

    def list_completion_days() -> list[str]:
        for path in sorted((folder / "completion-upload" / "ready").glob("esrbridge-*")):
            site.upload_completions(path.read_bytes(), settings=UploadSettings(action=1, date_format="Y-m-d"))
            path.unlink()
            site.run_adhoc()
        return [_day(row["completed"]) for row in (*site.completions(), *site.history()) if row["completed"]]

    def set_outage(is_on: bool) -> None:
        site.settings.out = is_on

    def complete() -> None:
        for username in (LEARNER.username, "other"):
            site.assign(username, "FIRE")
            site.learner_completes(username, "FIRE")

    if name == "totara-completion-upload":
        return LearningSite({"routes": {"learning": name}}, None, list_completion_days)
    client = {"client_id": site.settings.client_id, "client_secret_file": "secret"}
    lms = {"driver": "totara-plugin", "url": "https://totara.example", "graphql": client}
    return LearningSite(lms, httpx2.ASGITransport(create_app(site)), list_completion_days, set_outage, complete)
