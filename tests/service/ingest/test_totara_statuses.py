"""Certification statuses from the Totara plugin are imported as files: everything once, then only changes."""

from datetime import date, datetime, timedelta
from pathlib import Path
from typing import Any

import httpx2
import msgspec
import pytest
from sqlalchemy import delete, select

from sandbox.totara.http import create_app
from sandbox.totara.site import SandboxTotara
from services.ingest.lms.readers import FeedPoller
from services.ingest.schema import FILES, TOTARA_READS
from shared.common.clock import LONDON, FixedClock
from shared.config import TrustConfig
from shared.events import CertificationsListed, decode
from shared.lms.files import read_completions, status_profile
from shared.lms.products.totara.product import Totara
from shared.network.transport.poller import PollSettings
from tests.service.ingest.test_reports import ReportRig, ingest

__all__ = ["ingest"]

TODAY = date(2026, 3, 2)
EARLIER = int(datetime(2026, 1, 5, 12, tzinfo=LONDON).timestamp())


class TotaraRig:
    """A Totara site with users, and a poller for it."""

    def __init__(self, rig: ReportRig, folder: Path) -> None:
        self.rig = rig
        self.clock = rig.work.clock
        assert isinstance(self.clock, FixedClock)
        self.totara = SandboxTotara(folder / "totara.sqlite", clock=lambda: self.clock.now().timestamp())
        self.totara.add_certification("FIRE")
        for number in (1, 2):
            self.totara.add_user(idnumber=f"999-{number}", username=f"u{number}")
        self.totara.add_user(idnumber="998-1", username="other")
        (folder / "secret").write_text(self.totara.settings.client_secret, encoding="utf-8")
        lms: Any = {
            "driver": "totara-plugin",
            "url": "https://totara.example",
            "graphql": {"client_id": self.totara.settings.client_id, "client_secret_file": str(folder / "secret")},
        }
        self.trust = TrustConfig.model_validate({"vpd": "999", "lms": lms})
        self.archive = folder / "archive"
        self.archive.mkdir()

    async def poll(self, **options) -> list[tuple[str, str, str]]:
        """Poll the site and return the rows that are published as a result."""
        transport = httpx2.ASGITransport(create_app(self.totara))
        reader = FeedPoller(
            self.rig.work,
            [self.trust],
            lambda _, sha256: self.archive / sha256,
            Totara.feeds[0],
            pace=PollSettings(),
            transport=transport,
            **options,
        )
        while await reader.run():
            pass
        assert reader.get_waiting() == {}
        async with self.rig.work.engine.begin() as connection:
            rows = (await connection.execute(select(FILES).where(FILES.c.status == "received"))).all()
            await connection.execute(delete(FILES).where(FILES.c.status == "received"))
        for row in rows:
            (self.rig._folder / row.name).write_bytes((self.archive / row.sha256).read_bytes())
            await self.rig.admit(row.name)
            await self.rig.split()
        self.records = [msgspec.json.decode(message.body, type=dict[str, str]) for message in self.rig.broker.take()]
        return sorted(
            (record["user_idnumber"], record["status"], record.get("completed_at", "")[:10]) for record in self.records
        )


@pytest.fixture
def site(ingest: ReportRig, tmp_path: Path) -> TotaraRig:
    return TotaraRig(ingest, tmp_path)


async def test_first_poll_publishes_everything_then_only_changes(site: TotaraRig) -> None:
    for user in ("u1", "u2", "other"):
        site.totara.assign(user, "FIRE")
    site.totara.learner_completes("u1", "FIRE")
    first = [("999-1", "certified", "2026-03-02"), ("999-2", "assigned", "")]
    assert await site.poll() == first
    assert await site.poll() == []
    site.clock.set(site.clock.now() + timedelta(days=340))
    site.totara.cron()
    assert await site.poll() == [("999-1", "history", "2026-03-02"), ("999-1", "window-open", "2026-03-02")]
    site.totara.unassign("u2", "FIRE")
    assert await site.poll() == [("999-2", "gone", "")]


async def test_unknown_cursor_causes_a_full_read_that_finds_removals(site: TotaraRig) -> None:
    for user in ("u1", "u2"):
        site.totara.assign(user, "FIRE")
    assert len(await site.poll()) == 2
    site.totara.unassign("u2", "FIRE")
    site.totara.plugin.reinstall()
    assert await site.poll() == [("999-1", "assigned", ""), ("999-2", "gone", "")]
    assert [record.get("relisted") for record in site.records] == ["yes", None]


async def test_edit_is_published_before_the_removal_of_its_old_day(site: TotaraRig) -> None:
    site.totara.learner_completes("u1", "FIRE")
    await site.poll()
    assert [(record["origin"], record.get("relisted")) for record in site.records] == [("lms", None)]
    site.totara.redate_completion("u1", "FIRE", TODAY, EARLIER)
    assert await site.poll() == [("999-1", "certified", "2026-01-05"), ("999-1", "removed", "2026-03-02")]
    assert [record.get("replaces") for record in site.records] == ["2026-03-02", None]


async def test_history_can_be_removed_and_entered_again_repeatedly(site: TotaraRig) -> None:
    for _ in range(2):
        site.totara.add_completion("u1", "FIRE", EARLIER, history=True)
        assert await site.poll() == [("999-1", "history", "2026-01-05")]
        site.totara.remove_completion("u1", "FIRE", date(2026, 1, 5))
        assert await site.poll() == [("999-1", "removed", "2026-01-05")]


def change_link(site: TotaraRig, operation: str, userid: int) -> None:
    params = {"rows": [{"user": "999-7", "id": str(userid)}], "retract": True}
    site.totara.plugin.resolvers[f"local_esrbridge_{operation}_accounts"](input=params)


async def test_account_can_be_linked_and_retracted_repeatedly(site: TotaraRig) -> None:
    userid = site.totara.add_user(username="old")
    site.totara.learner_completes("old", "FIRE")
    for _ in range(2):
        change_link(site, "link", userid)
        assert await site.poll() == [("999-7", "certified", "2026-03-02")]
        change_link(site, "unlink", userid)
        assert await site.poll() == [("999-7", "gone", ""), ("999-7", "removed", "2026-03-02")]


@pytest.mark.parametrize("is_read_again", [False, True])
async def test_right_account_replaces_the_wrong_one_between_two_polls(site: TotaraRig, *, is_read_again: bool) -> None:
    right, wrong = site.totara.add_user(username="right"), site.totara.add_user(username="wrong")
    site.totara.learner_completes("wrong", "FIRE")
    site.totara.learner_completes("right", "FIRE", EARLIER)
    change_link(site, "link", wrong)
    await site.poll()
    change_link(site, "unlink", wrong)
    change_link(site, "link", right)
    if is_read_again:
        async with site.rig.work.engine.begin() as connection:
            await connection.execute(delete(TOTARA_READS))
    await site.poll()
    assert [record["status"] for record in site.records if record["status"] != "removed"] == ["gone", "certified"]
    assert [record["completed_at"][:10] for record in site.records if record["status"] == "removed"] == ["2026-03-02"]


async def test_old_plugin_reports_no_removals_and_leaves_origins_unknown(site: TotaraRig) -> None:
    site.totara.settings.plugin_protocol = 1
    for user in ("u1", "u2"):
        site.totara.learner_completes(user, "FIRE")
    await site.poll()
    site.totara.remove_completion("u1", "FIRE", TODAY)
    assert await site.poll() == [("999-1", "assigned", "")]
    site.totara.plugin.upgrade()
    assert await site.poll() == []
    site.totara.remove_completion("u2", "FIRE", TODAY)
    assert await site.poll() == [("999-2", "assigned", ""), ("999-2", "removed", "2026-03-02")]
    assert not any("origin" in record for record in site.records)


def test_file_archived_by_an_earlier_release_still_parses(tmp_path: Path) -> None:
    path = tmp_path / "statuses.csv"
    path.write_text(
        "user_idnumber,certification_idnumber,status,completed_at,expires_on,window_opens_on,read\n"
        "999-1,FIRE,history,2026-01-05T00:00:00+00:00,2027-01-05,,token.7\n"
        "999-1,FIRE,removed,,,,token.7\n",
        encoding="utf-8",
    )
    rows = read_completions(path, status_profile(), "999")
    assert [[fault.code for fault in row.faults] for row in rows] == [[], ["L101"]]


async def test_certification_list_is_published_when_it_changes(site: TotaraRig) -> None:
    async def listed() -> list[tuple[int, list[str]]]:
        decoded = [decode(message.type, message.body) for message in site.rig.broker.events]
        site.rig.broker.events.clear()
        return [
            (event.number, [certification.idnumber for certification in event.certifications])
            for event in decoded
            if isinstance(event, CertificationsListed)
        ]

    await site.poll()
    assert await listed() == [(1, ["FIRE"])]
    site.totara.add_certification("MOVING")
    await site.poll()
    await site.poll()
    assert await listed() == [(2, ["FIRE", "MOVING"])]


async def test_removal_that_is_undone_during_a_read_is_not_published(
    site: TotaraRig, monkeypatch: pytest.MonkeyPatch
) -> None:
    site.totara.add_completion("u1", "FIRE", EARLIER, history=True)
    await site.poll()
    site.totara.remove_completion("u1", "FIRE", date(2026, 1, 5))
    monkeypatch.setattr("sandbox.totara.plugin.feed.MAX_ROWS_PER_PAGE", 1)
    call = site.totara.call

    def undo_after_removal(authorization: str, body: object) -> Any:
        response = call(authorization, body)
        if "'removed'" in str(response):
            site.totara.add_completion("u1", "FIRE", EARLIER, history=True)
            site.totara.plugin.resolvers["local_esrbridge_training_list"](input={})  # as reconciliation would
        return response

    monkeypatch.setattr(site.totara, "call", undo_after_removal)
    assert await site.poll() == []
