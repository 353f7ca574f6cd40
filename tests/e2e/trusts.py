"""Sets up a folder with the sample trust, for tests of exact files, single commands and injected faults.

A story about people and their training belongs in ``tests/acceptance`` instead.
"""

import json
from collections.abc import AsyncIterator
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from pathlib import Path
from typing import Any

from pydantic_core import to_jsonable_python
from sqlalchemy import select

from esrbridge.embedded import Bridge, open_bridge
from esrbridge.folder import CONFIG, STATE, archive_of
from esrbridge.lms import embedded_site
from esrbridge.reports.report import collect_report
from sandbox.lms.site import SandboxLms
from services.competency.training.store import people as competency
from services.confirmations import schema as confirmations
from services.console import store as console
from services.console.dead_letters.actions import DeadLetterCommands
from services.ingest.actions import FileAction, FileCommands
from services.ingest.arrival.archive import Archive
from services.outbound.store import schema as outbound
from services.people import store as people
from shared.accounting import Fate
from shared.common.clock import FixedClock
from shared.config import load_config
from shared.db.ledger import OutcomeLedger
from shared.lms.settings import IN_PROCESS
from shared.messaging.memory import Chaos
from tests.e2e import feed, story
from tests.support.serving import UNTHROTTLED
from tests.support.trust_settings import format_settings

DAY = date(2026, 3, 2)
"""The day of the first full file. The story's clock is set to the following evening."""

STAFF = range(1001, 1101)
"""A hundred people."""

LMS = "lms-{vpd}.sqlite"
FILES_LMS = {"lms": {"driver": "files"}}
STORES = {"people": people, "competency": competency, "outbound": outbound, "confirmations": confirmations}
PERSONAL = (
    "Sampleton", "Fern", "Mockford", "Rowan", "Placeholder", "Zo\u00eb", "Specimen", "Orla", "Loosestrife",
    "QQ1234", "19900115", "1990-01-15", "@trust", "@mail",
)  # fmt: skip
"""Names, birth dates, NI numbers and mail addresses of the people in the files of these tests."""


@dataclass(frozen=True)
class Trust:
    """One trust of the bridge."""

    vpd: str
    bridge: Bridge
    folder: Path
    clock: FixedClock

    def put(self, name: str, content: bytes) -> Path:
        return story.put(self.folder, self.vpd, name, content)

    async def run_night(self) -> dict[str, Any]:
        """Run the bridge until idle and return this trust's report.

        Assert that it and the log have no personal data.
        """
        await self.bridge.until_idle()
        report = await collect_report(self.bridge)
        output = json.dumps(report, ensure_ascii=False) + (self.folder / STATE / "bridge.log").read_text("utf-8")
        assert [secret for secret in PERSONAL if secret in output] == []
        trust: dict[str, Any] = report["trusts"][self.vpd]
        return trust | {"exit": report["exit"]}

    async def snapshot(self) -> dict[str, Any]:
        """Return all the trust's data in the bridge and the LMS, except the list of files and its summary."""
        rows: dict[str, Any] = {}
        for service, store in STORES.items():
            async with self.bridge.components[service].work.engine.connect() as connection:
                for table in store.METADATA.sorted_tables:
                    if table.name not in ("outbox", "sites", "source_marks", "outcome_checks"):
                        result = await connection.execute(select(table).where(table.c.vpd == self.vpd))
                        rows[table.fullname] = sorted(map(repr, result))
        lms = open_lms(self.folder, self.vpd)
        return rows | {"accounts": lms.accounts(), "lms": lms.certifications(), "evidence": lms.evidence()}

    async def outcomes(self, name: str) -> dict[int, Fate]:
        async with self.bridge.readers["ingest"].trust(self.vpd) as connection:
            blocks = await OutcomeLedger("ingest").list_blocks(connection, (self.vpd, name.format(vpd=self.vpd)))
        return {line.line: line.fate for block in blocks for line in block.lines()}

    def sent(self, kind: str) -> list[list[list[str]]]:
        """Return the files of a kind in ``to-esr`` in the order of their numbers, each as its lines' columns."""
        return [
            [line.split("~") for line in path.read_bytes().decode("iso-8859-1").split("\r\n")[:-1]]
            for path in sorted(
                (self.folder / self.vpd / "to-esr").glob(f"*_{kind}_*"), key=lambda file: file.name[-12:]
            )
        ]


def open_lms(folder: Path, vpd: str) -> SandboxLms:
    return story.prepare_lms(folder / LMS.format(vpd=vpd), vpd)


def write_settings(folder: Path, settings: dict[str, dict[str, Any]], **sections: Any) -> Path:
    """Write ``bridge.yaml`` with a sample trust for each VPD. It has a sandbox LMS unless its settings name another."""
    folder.mkdir(parents=True, exist_ok=True)
    trusts = []
    for vpd, own in settings.items():
        trusts.append(story.trust(vpd, {"driver": "sandbox", "url": IN_PROCESS + LMS.format(vpd=vpd)}) | own)
        trusts[-1]["lms"] = UNTHROTTLED | trusts[-1]["lms"]
        if "lms" not in own:
            open_lms(folder, vpd)
    (folder / CONFIG).write_text(format_settings(to_jsonable_python({"trusts": trusts} | sections)), "utf-8")
    return folder


def open_folder(
    folder: Path, *, now: str = story.NOW, chaos: Chaos | None = None
) -> AbstractAsyncContextManager[Bridge]:
    """Open the folder's bridge in this process. Its clock stands still until the test sets it."""
    clock = FixedClock(datetime.fromisoformat(now))
    return open_bridge(load_config(folder / CONFIG), folder, clock, site=embedded_site, chaos=chaos)


@asynccontextmanager
async def open_trust(folder: Path, vpd: str, *, now: str = story.NOW, **settings: Any) -> AsyncIterator[Trust]:
    """Open a bridge that serves one sample trust, with further settings of its section of ``bridge.yaml``."""
    async with open_folder(write_settings(folder, {vpd: settings}), now=now) as bridge:
        yield Trust(vpd, bridge, folder, bridge.clock)


async def run_sample_story(folder: Path, vpd: str, chaos: Chaos | None = None) -> dict[str, Any]:
    """Run or resume the sample story, and return its final state. Files that already exist are left as they are."""
    async with open_folder(folder, chaos=chaos) as bridge:
        for name, content in story.files(vpd):
            if not (folder / vpd / story.inbox(name) / name.format(vpd=vpd)).exists():
                story.put(folder, vpd, name, content)
            await bridge.until_idle()
        await fix_dead_letter(bridge, vpd)
        return await observe(bridge, vpd)


async def fix_dead_letter(bridge: Bridge, vpd: str) -> None:
    """Correct and replay the sample story's invalid record as an operator would, unless that has been done."""
    async with bridge.readers["console"].trust(vpd) as connection:
        letters = await console.list_letters(connection, vpd)
    operator = DeadLetterCommands(bridge.components["console"].work, "test")
    for letter in letters:
        assert (letter.code, letter.line) == ("R103", 5)
        await operator.edit(vpd, letter.id, {"date_from": "2026-02-28"}, "typing error")
        await operator.replay(vpd, letter.id, "mended")
    await bridge.until_idle()


async def observe(bridge: Bridge, vpd: str) -> dict[str, Any]:
    return await story.observe(bridge.readers, open_lms(bridge.folder, vpd), vpd)


def put(trust: Trust, day: date, seq: int, people: Any, *, full: bool = False, since: date | None = None) -> str:
    """Give the trust a feed file of these people and return its name."""
    content = feed.feed(trust.vpd, day, seq, feed.staff(people), full=full, since=since)
    return trust.put(feed.name(trust.vpd, day, seq, full=full), content).name


def file_status(report: dict[str, Any], name: str) -> tuple[str, str]:
    """Return status and code of a file in a report."""
    (entry,) = [file for file in report["files"] if file["name"] == name.format(vpd=report["files"][0]["vpd"])]
    return entry["status"], entry["code"]


async def perform_file_action(
    trust: Trust, action: FileAction, name: str, why: str = "agreed with ESR"
) -> dict[str, Any]:
    """Perform an operator's action on a file."""
    archive = Archive(archive_of(trust.folder))
    return await FileCommands(trust.bridge.components["ingest"].work, archive.path, "a.nother").perform(
        action, trust.vpd, name, why
    )


def advance_clock(trust: Trust, **time: int) -> None:
    """Advance the business clock."""
    trust.clock.set(trust.clock.now() + timedelta(**time))
