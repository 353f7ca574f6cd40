"""The conformance harness of the sandbox LMS."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

import httpx2

from sandbox.lms.http import create_app
from sandbox.lms.operations import EnsureAccount
from sandbox.lms.site import SandboxLms
from shared.common.clock import FixedClock
from shared.lms.products.sandbox.writer import SandboxDriver
from shared.lms.writer_port import Candidate, HierarchyItem, JobAssignment
from tests.unit.shared.lms.conformance.rigs import LEARNER, VPD, LearningSite, Rig

TOKEN = "invented-token"


@asynccontextmanager
async def open_account_rig(driver: str, folder: Path) -> AsyncIterator[Rig]:
    site = SandboxLms(folder / "lms.sqlite", VPD)
    writer = SandboxDriver("http://lms.example", TOKEN, httpx2.ASGITransport(create_app(site, token=TOKEN)))
    await writer.put_hierarchy([HierarchyItem("organisation", "O1", "Ward"), HierarchyItem("position", "P1", "Porter")])

    async def settle() -> None:
        """Do nothing: the site has no background processing."""

    def get_account(idnumber: str) -> Candidate | None:
        if (row := site.account(idnumber)) is None:
            return None
        names = row["username"], row["firstname"], row["lastname"]
        return Candidate(str(row["id"]), idnumber, *names, row["email"], row["suspended"], row["fields"])

    yield Rig(
        accounts=writer,
        jobs=writer,
        settle=settle,
        seen=get_account,
        seen_jobs=lambda idnumber: [JobAssignment(*row.values()) for row in site.jobs(idnumber)],
        number_of_accounts=lambda: len(site.accounts()),
        outage=site.set_outage,
        lose_next_reply=None,
    )
    await writer.close()


def create_learning_site(name: str, folder: Path, clock: FixedClock) -> LearningSite:
    site = SandboxLms(folder / "lms.sqlite", VPD)
    names = {"username": LEARNER.username, "firstname": LEARNER.first_name, "lastname": LEARNER.last_name}
    account = {"idnumber": LEARNER.idnumber, "email": LEARNER.email, "account_type": "PERM", **names}
    site.apply([EnsureAccount(operation="ensure_account", **account)])
    site.add_certification("FIRE", "Fire safety", 12)
    (folder / "token").write_text(TOKEN)

    def list_completion_days() -> list[str]:
        return [row["completed_on"] for rows in site.certifications(LEARNER.idnumber).values() for row in rows]

    settings = {"driver": name, "url": "http://lms.example", "token_file": "token"}
    return LearningSite(
        settings, httpx2.ASGITransport(create_app(site, token=TOKEN)), list_completion_days, site.set_outage
    )
