"""The conformance harness of the Moodle drivers, running against the sandbox Moodle."""

from collections.abc import AsyncIterator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any
from zoneinfo import ZoneInfo

import httpx2

from sandbox.moodle.http import create_app
from sandbox.moodle.site import TOKEN, SandboxMoodle
from shared.common.clock import FixedClock
from shared.config.lms import LmsSettings
from shared.lms.account_settings import FieldMapping
from shared.lms.products.moodle.plugin.client import PluginClient
from shared.lms.products.moodle.plugin.writer import MoodlePluginWriter
from shared.lms.products.moodle.settings import MoodleSettings
from shared.lms.products.moodle.writer import MoodleRest
from shared.lms.web_services.client import MoodleClient
from shared.lms.writer_port import Candidate
from tests.support.lms.links import load_no_links
from tests.unit.shared.lms.conformance.rigs import LEARNER, OTHER_TRUSTS_LEARNER, LearningSite, Rig

KNOWN = "known-account"
LONDON = ZoneInfo("Europe/London")
OPTIONS = ("TEMP", "PERM")
FIELDS = [
    FieldMapping.model_validate({"from": "account_type", "to": "accounttype", "kind": "menu", "options": OPTIONS})
]


class ManualClock:
    """A clock that advances only when a test sets it."""

    def __init__(self) -> None:
        self.now = 0.0

    def __call__(self) -> float:
        return self.now


def create_site(folder: Path, **options: Any) -> SandboxMoodle:
    """Return a site with a known account and profile fields of each kind."""
    moodle = SandboxMoodle(folder / "moodle.sqlite", **options)
    moodle.add_account(username="known", firstname="Known", lastname="Account", email="k@trust.example", idnumber=KNOWN)
    moodle.add_field("accounttype", "menu", options=OPTIONS)
    moodle.add_field("dob", "datetime")
    moodle.add_field("volunteer", "checkbox")
    for name in ("esrnumber", "ninumber"):
        moodle.add_field(name)
    return moodle


def settings(url: str = "https://moodle.example", **moodle: Any) -> LmsSettings:
    """Return the connection settings for the site."""
    moodle_settings = MoodleSettings(**{"known_user": KNOWN, **moodle})
    return LmsSettings(
        driver="moodle-rest", url=url, token_file=Path("token"), timeout_seconds=1.0, moodle=moodle_settings
    )


@dataclass(frozen=True, slots=True)
class MoodleHarness:
    """A driver with its clock, and the site behind it."""

    driver: MoodleRest
    site: SandboxMoodle
    clock: ManualClock

    def account(self, idnumber: str) -> dict[str, Any]:
        """Return the stored account with this idnumber, which must be unique."""
        (row,) = [candidate for candidate in self.site.accounts() if candidate["idnumber"] == idnumber]
        return row

    def count_writes(self) -> int:
        """Return the number of write calls that the site has received."""
        return sum(name in ("core_user_create_users", "core_user_update_users") for name, _ in self.site.calls)


@asynccontextmanager
async def open_moodle(
    site: SandboxMoodle, lms_settings: LmsSettings | None = None, *, token: str = TOKEN
) -> AsyncIterator[MoodleHarness]:
    """Yield a driver connected to the site in-process."""
    clock = ManualClock()
    transport = httpx2.ASGITransport(create_app(site))
    driver = MoodleRest(lms_settings or settings(), FIELDS, lambda: token, transport=transport, clock=clock)
    try:
        yield MoodleHarness(driver, site, clock)
    finally:
        await driver.close()


def create_plugin_client(site: SandboxMoodle, token: str = TOKEN) -> PluginClient:
    """Return a client for the bridge's plugin, connected to the site in-process."""
    transport = httpx2.ASGITransport(create_app(site))
    variables = MoodleSettings().variables
    return PluginClient(
        MoodleClient("https://moodle.example", lambda: token, timeout=1.0, variables=variables, transport=transport)
    )


@asynccontextmanager
async def open_plugin_writer(
    site: SandboxMoodle, fields: Sequence[FieldMapping] = FIELDS, *, token: str = TOKEN
) -> AsyncIterator[MoodlePluginWriter]:
    """Yield the driver ``moodle-plugin``."""
    writer = MoodlePluginWriter(create_plugin_client(site, token), fields, LONDON.key, load_no_links)
    try:
        yield writer
    finally:
        await writer.close()


@asynccontextmanager
async def open_account_rig(driver: str, folder: Path) -> AsyncIterator[Rig]:
    """Yield the rig for the conformance suite. Profile fields: accounttype, dob, volunteer, esrnumber, ninumber."""
    site, clock = create_site(folder), ManualClock()
    async with AsyncExitStack() as stack:
        if driver == "moodle-plugin":
            site.plugin.set_up()
            accounts = await stack.enter_async_context(open_plugin_writer(site))
        else:
            harness = await stack.enter_async_context(open_moodle(site))
            accounts, clock = harness.driver, harness.clock

        async def settle() -> None:
            clock.now += accounts.commit_delay_seconds + 1

        def outage(on: bool) -> None:
            site.faults.state = "maintenance-page" if on else ""

        def lose_next_reply() -> None:
            site.faults.lose_replies = 1

        yield Rig(
            accounts=accounts,
            jobs=None,
            settle=settle,
            seen=lambda idnumber: read_account(site, idnumber),
            seen_jobs=lambda _: [],
            number_of_accounts=lambda: len(site.accounts()) - 4,
            outage=outage,
            lose_next_reply=lose_next_reply,
        )


def read_account(site: SandboxMoodle, idnumber: str) -> Candidate | None:
    """Return the account stored on the site, or None. Fails if several have this idnumber."""
    rows = [candidate for candidate in site.accounts() if candidate["idnumber"] == idnumber]
    if not rows:
        return None
    (row,) = rows
    fields = {name: _day(value) if name == "dob" else value for name, value in row["fields"].items()}
    return Candidate(
        lms_id=str(row["id"]),
        idnumber=row["idnumber"],
        username=row["username"],
        first_name=row["firstname"],
        last_name=row["lastname"],
        email=row["email"],
        suspended=bool(row["suspended"]),
        fields=fields,
        auth=row["auth"],
        last_login="",
    )


def _day(epoch: str) -> str:
    return datetime.fromtimestamp(int(epoch), UTC).astimezone(LONDON).date().isoformat()


def create_learning_site(name: str, folder: Path, clock: FixedClock) -> LearningSite:
    """Return a site for a driver or a feed."""
    site = create_site(folder, clock=lambda: clock.now().timestamp())
    framework = site.competencies.add_framework("CSTF")
    course = site.courses.add("FIRE")
    users = [
        site.add_account(username=key, firstname="A", lastname="B", email=f"{key}@trust.example", idnumber=key)
        for key in (LEARNER.idnumber, OTHER_TRUSTS_LEARNER)
    ]
    (folder / "token").write_text(TOKEN)

    has_plugin = name in ("moodle-plugin", "moodle-statuses")
    if has_plugin:
        site.plugin.set_up(framework=framework)

    def list_completion_days() -> list[str]:
        return list(site.plugin.view_training(users[0], course))

    def set_outage(is_on: bool) -> None:
        site.faults.state = "maintenance-page" if is_on else ""

    def complete() -> None:
        for user in users:
            site.courses.enrol(course, user)
            site.courses.complete_activity(course, user)

    moodle_settings = {"known_user": KNOWN, "completions": {"report": site.reports.add()}}
    lms = {"driver": "moodle-rest", "url": "https://moodle.example", "token_file": "token", "moodle": moodle_settings}
    if has_plugin:
        lms = {"driver": "moodle-plugin", "url": "https://moodle.example", "token_file": "token"}
    return LearningSite(lms, httpx2.ASGITransport(create_app(site)), list_completion_days, set_outage, complete)
