"""A trust on the example dialect, whose posts come from a staff list or a GO feed."""

import csv
import os
from datetime import date, datetime, time, timedelta
from itertools import count
from pathlib import Path

from esrbridge.folder import archive_of
from esrbridge.local_client import create_local_client
from esrbridge.reports.report import collect_report
from services.ingest.arrival.archive import Archive
from services.ingest.posts.store import save_choice
from shared.common.clock import LONDON
from shared.contracts.administration.console import GET_ATTENTION
from shared.esr.profile import load_profile
from shared.esr.writer import write_file
from tests.e2e import feed
from tests.e2e.trusts import open_lms

EXAMPLE = str(Path(__file__).parents[2] / "docs/examples/example-esr.yaml")
WITH_JOBS = {
    "accounts": {"jobs": True, "hierarchies": True, "max_suspensions_always": 10},
    "calendar": {"days": [], "silent_after_days": 99},
}
WITH_LIST = WITH_JOBS | {"profile": EXAMPLE, "posts": {"source": "staff-list"}}
WITH_GO = WITH_JOBS | {"profile": EXAMPLE, "posts": {"source": "esr-go-gdw"}}
FIRST_DAY = date(2026, 3, 2)
REASON = {"who": "an operator", "why": "agreed with workforce"}


class PostTrust:
    def __init__(self, bridge, vpd):
        self.bridge, self.vpd = bridge, vpd
        self.client = create_local_client(bridge)
        self.lms = open_lms(bridge.folder, vpd)
        self._runs = {EXAMPLE: [], "esr-go-gdw": []}
        self._saved_at = count(1_700_000_000)

    def put_feed(self, records, source=EXAMPLE):
        """Write the next file with the columns that its profile has. The first is a full file."""
        profile, runs, day = load_profile(source), self._runs[source], self.bridge.clock.today()
        kind = "GOC" if runs else "GOF"
        known = [
            (code, {name: value for name, value in fields.items() if name in profile.records[code].kept_columns})
            for code, fields in records
            if code in profile.kinds[kind].records
        ]
        previous = runs[-1] if runs else None
        runs.append(feed.midnight(day) + timedelta(minutes=len(runs)))
        times = {"created": runs[-1], "previous_run": previous, "current_run": runs[-1]}
        content = write_file(profile, kind, vpd=self.vpd, date=day, seq=len(runs), records=known, **times)
        path = self._make_path(
            "esr" if source == EXAMPLE else "posts", profile.file_name(self.vpd, kind, day, len(runs))
        )
        path.write_bytes(content)
        return path

    def put_list(self, rows, name="staff.csv"):
        """Its headings are the keys of the rows."""
        path = self._make_path("posts", name)
        with path.open("w", newline="", encoding="utf-8") as file:
            writer = csv.DictWriter(file, list({heading: None for row in rows for heading in row}))
            writer.writeheader()
            writer.writerows(rows)
        os.utime(path, (0, next(self._saved_at)))

    async def choose(self, facts):
        choice, archive = {fact: fact for fact in facts}, Archive(archive_of(self.bridge.folder))
        async with self.bridge.components["ingest"].work.unit() as uow:
            await save_choice(uow, archive.path, self.vpd, choice, *REASON.values(), self.bridge.clock.now())

    def set_day(self, days):
        self.bridge.clock.set(datetime.combine(FIRST_DAY + timedelta(days), time(19), LONDON))

    async def run(self):
        """Run until idle, and return the count of each issue."""
        await self.bridge.until_idle()
        issues = (await self.client.call(GET_ATTENTION.at(self.vpd))).needs_somebody
        return {f"{issue.what} {issue.code}".strip(): issue.number for issue in issues}

    async def get_file(self, name):
        files = (await collect_report(self.bridge))["trusts"][self.vpd]["files"]
        return [file for file in files if file["name"] == name][-1]

    def _make_path(self, origin, name):
        folder = self.bridge.folder / self.vpd / f"from-{origin}"
        folder.mkdir(parents=True, exist_ok=True)
        return folder / name
