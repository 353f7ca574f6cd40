"""A small trust in a folder, whose bridge runs only when a test says so."""

from contextlib import asynccontextmanager
from datetime import date, datetime, timedelta

from esrbridge.embedded import open_bridge
from esrbridge.targets.local import FolderSession
from shared.common.clock import FixedClock
from shared.contracts.lms import approvals
from shared.contracts.reporting import board, months
from shared.esr.writer import write_file
from tests.e2e import feed, story
from tests.support.features import find_issues
from tests.support.trust_settings import build_bridge_config

VPD = "999"
LAST_DAY = date(2026, 9, 30)
FIRE, IG = "3100001", "3100009"
NAMES = {FIRE: "NHS|CSTF|Fire Safety - 2 Years|", IG: "NHS|CSTF|Information Governance and Data Security - 1 Year|"}
REASON = {"who": "sam", "why": "Agreed by the <committee>"}
SETTINGS = {
    "vpd": VPD,
    "lms": {"driver": "files"},
    "mappings": [{"competence_id": FIRE, "certification": "FIRE"}],
    "compliance": {"rules": [{"subject": "fire_safety"}], "esr_requirements": "added"},
}


LOW_LIMITS = {
    "reconciliation": {"max_changes_always": 1},
    "accounts": {"max_suspensions_always": 4},
}


def organisation(key, parent="", name="", **dates):
    columns = {"organisation_id": key, "organisation_name": name or f"Unit {key}", "parent_organisation_id": parent}
    return "ORA", columns | {"effective_from": "2020-01-01"} | dates


def definition(competence, years):
    period = {"renewal_period_frequency": str(years), "renewal_period_units": "Year"}
    return "CDA", {
        "competence_id": competence,
        "competence_name": NAMES[competence],
        "date_from": "2020-01-01",
    } | period


def element(key, competence, day, **columns):
    names = {"competency_name": NAMES[competence], "competence_id": competence}
    return "CMA", {"competency_element_id": key, "date_from": str(day)} | names | columns


def training(person_id, day, competence=FIRE):
    """A person has one record of a competence, which a later day overwrites."""
    return element(f"{person_id}{competence}", competence, day, person_id=str(person_id), competency_type="PERSONAL")


STRUCTURE = [
    organisation("1"), organisation("10", "1"), organisation("20", "1"), organisation("11", "10"),
    organisation("21", "20"), definition(FIRE, 2), definition(IG, 1),
]  # fmt: skip


class MonthTrust:
    def __init__(self, folder, **settings):
        self.folder = folder
        self.settings = SETTINGS | settings
        self.file_days = []
        self.session = None
        self.answered = set()

    def send_esr(self, day, records=()):
        since = self.file_days[-1] if self.file_days else None
        self.file_days.append(day)
        number, full = len(self.file_days), since is None
        content = feed.feed(VPD, day, number, list(records), full=full, since=since)
        story.put(self.folder, VPD, feed.name(VPD, day, number, full=full), content)

    def send_lms(self, name, completions, heading="completed_at", *, withdrawn=False):
        lines = [f"reference,user_idnumber,certification_idnumber,{heading},withdrawn"]
        lines += [
            f"R{person_id}-{day},{VPD}-{person_id},FIRE,{day},{'yes' * withdrawn}" for person_id, day in completions
        ]
        return story.put(self.folder, VPD, f"{name}.csv", "\n".join([*lines, ""]).encode())

    def confirm_completions(self):
        """Answer each completion file that has no answer yet, as an ESR that loads everything."""
        now = self.session.source.clock.now().replace(tzinfo=None)
        for path in sorted(set((self.folder / VPD / "to-esr").glob("*_CMP_*")) - self.answered):
            self.answered.add(path)
            sent = [line.split("~") for line in path.read_text().splitlines()[1:-1]]
            counts = {"records_read": str(len(sent)), "records_success": str(len(sent))}
            totals = {"confirmed_file": path.name, "file_status": "SUCCESS", "records_warning": "0"}
            records = [("CFH", totals | counts | {"records_failed": "0"})]
            for position, (code, reference, *_) in enumerate(sent, start=1):
                echoed = {"confirmed_record_type": code, "echoed_reference": reference, "load_status": "SUCCESS"}
                records.append(("CFD", echoed | {"record_position": str(position)}))
            number = len(self.answered)
            window = {"previous_run": now - timedelta(seconds=1), "current_run": now}
            content = write_file(
                feed.PROFILE, "CMC", vpd=VPD, date=now, seq=number, created=now, records=records, **window
            )
            story.put(self.folder, VPD, feed.PROFILE.file_name(VPD, "CMC", now, number), content)

    async def list_holds(self):
        return [hold.id for hold in (await self.call(approvals.LIST_HOLDS)).holds]

    async def decide_hold(self, hold, verdict, only=()):
        checksum = (await self.call(approvals.GET_HOLD, hold)).checksum
        operation = approvals.APPROVE_HOLD if verdict == "approve" else approvals.REJECT_HOLD
        await self.call(operation, hold, checksum=checksum, only=list(only), **REASON)
        await self.run()

    @asynccontextmanager
    async def running(self, at, **options):
        config = build_bridge_config({"trusts": [self.settings]})
        async with open_bridge(config, self.folder, FixedClock(at), **options) as bridge:
            self.session = FolderSession(bridge, VPD, "sam")
            await bridge.until_idle()
            yield self

    async def run(self, at=None):
        if at:
            self.session.source.clock.set(at)
        await self.session.wait_until_idle()

    async def call(self, operation, *path, **fields):
        return await self.session.client.call(operation.at(VPD, *path), **fields)

    async def decide(self, operation, month=LAST_DAY, **fields):
        await self.call(operation, month=month, **REASON, **fields)
        await self.run()
        return await self.read_month()

    async def read_month(self):
        return next(month for month in await self.call(months.LIST_MONTHS) if month.day == LAST_DAY)

    async def read_pack(self, **query):
        return await self.call(board.GET_PACK, **({"day": LAST_DAY} | query))

    async def list_issues(self):
        bridge = self.session.source
        async with bridge.components["competency"].work.reading() as connection:
            issues = await find_issues("competency", connection, bridge.config.trusts, bridge.clock.now())
        return {issue.what.value for issue in issues if issue.what.value.startswith("month")}


def day(offset):
    """Day 0 is the month's last."""
    return LAST_DAY + timedelta(days=offset)


def morning(offset):
    return datetime.fromisoformat(f"{day(offset)}T06:00")
