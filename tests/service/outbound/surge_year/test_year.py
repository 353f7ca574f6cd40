"""The default limits on surges leave ordinary nights unattended, and catch accidents. `make surges` runs this."""

from datetime import date, datetime, time, timedelta

import pytest
from msgspec.structs import replace

from services.outbound.model.holds import SURGE_KINDS
from services.outbound.to_esr.completions import CompletionFileService
from shared import events
from shared.config.trust_profiles import load_profiles
from tests.service.outbound.bench import VPD
from tests.service.outbound.decisions import apply_stage, count_issues, decide
from tests.service.outbound.surge_year.trust import SPECIALIST_COURSE, YEARS_VALID, InventedTrust
from tests.service.outbound.to_esr.bench import LMS

ACCOUNTS = {"jobs": True, "fields": [{"from": "organisation_name", "to": "ward"}]}
GO_LIVE = date(2026, 3, 3)
DAYS = 365
OUTAGE = (date(2026, 5, 12), date(2026, 5, 13), date(2026, 5, 14))


def edit_specialist_course(trust, day):
    for person in trust.choose(109):
        trust.complete(person, SPECIALIST_COURSE, day)


def edit_core_course(trust, day):
    for person in trust.choose(trust.size // 2):
        trust.complete(person, "FIRE", day)


def upload_wrong_file(trust, day):
    for person in trust.staff.values():
        trust.complete(person, trust.random.choice(list(YEARS_VALID)), day - timedelta(trust.random.randrange(300)))


def shift_surnames(trust, day):
    for person in trust.choose(trust.size // 4):
        trust.change(person, last_name=person.first_name)


def lose_wards(trust, day):
    for person in trust.choose(trust.size // 4):
        trust.change(person, organisation_name="")


def lose_managers(trust, day):
    for person in trust.choose(trust.size // 4):
        trust.change(person, jobs=(replace(person.jobs[0], manager_person_id=""),))


ACCIDENTS = (shift_surnames, edit_specialist_course, lose_wards, lose_managers, edit_core_course, upload_wrong_file)


class Nights:
    def __init__(self, outbound, trust, folder):
        self.outbound, self.trust = outbound, trust
        self.files = CompletionFileService(outbound.work, [outbound.trust], load_profiles([outbound.trust]), folder)
        self.sent = set()
        self.questions = []

    async def run(self, day):
        outbound, trust = self.outbound, self.trust
        outbound.clock.set(datetime.combine(day, time(19)))
        await outbound.sync_people(*trust.news.values())
        trust.news.clear()
        if day not in OUTAGE:
            await outbound.handle_events(*trust.completions)
            await outbound.handle_events(events.FileCompleted(vpd=VPD, cause=LMS, status="complete", records=1))
            trust.completions.clear()
        await self.files.write(VPD)
        await self.files.deliver()
        self.sent.update(event.key for event in outbound.events_of(events.CompletionSent))
        outbound.published.clear()

    async def approve_stages(self):
        for stage in ("accounts", "training", "completions"):
            await apply_stage(self.outbound, stage)

    async def approve_holds(self, day):
        for kind, number in (await count_issues(self.outbound)).items():
            await decide(self.outbound, kind, "approve")
            await self.run(day)
            if kind in SURGE_KINDS:
                self.questions.append(f"{day}: {number} {kind}")

    async def stage(self, accident, day):
        """Nothing of it may arrive. The operator rejects it, and its source takes it back."""
        outbound, trust, lms = self.outbound, self.trust, self.outbound.lms
        staff, before = dict(trust.staff), (lms.accounts(), lms.jobs(), len(self.sent))
        accident(trust, day)
        people, completions = list(trust.news), list(trust.completions)
        await self.run(day)
        is_unchanged = (lms.accounts(), lms.jobs(), len(self.sent)) == before
        assert is_unchanged, f"{accident.__name__} on {day}: ESR got {len(self.sent) - before[2]}"
        (kind,) = await count_issues(outbound)
        await decide(outbound, kind, "reject")
        for person_id in people:
            trust.change(staff[person_id])
        trust.completions += [
            events.CertificationWithdrawn(
                vpd=VPD, cause=LMS, person_id=event.person_id, key=event.key, revision=next(trust.numbers)
            )
            for event in completions
        ]


@pytest.mark.release
@pytest.mark.timeout(0)
@pytest.mark.parametrize("size", [300, 12_000])
async def test_limits_ask_at_most_twice_a_year_and_catch_every_accident(bench, tmp_path, capsys, size):
    trust = InventedTrust(size, seed=1)
    for days_ago in range(365, 0, -1):
        trust.train(GO_LIVE - timedelta(days_ago))
    accidents = {DAYS * number // 7: accident for number, accident in enumerate(ACCIDENTS, 1)}
    async with bench(accounts=ACCOUNTS, mode="plan") as outbound:
        nights = Nights(outbound, trust, tmp_path)
        await nights.run(GO_LIVE)
        await nights.approve_stages()
        genuine = set()
        for number in range(DAYS):
            day = GO_LIVE + timedelta(number)
            trust.live(day)
            genuine.update(event.key for event in trust.completions if type(event) is events.CertificationCompleted)
            await nights.run(day)
            await nights.approve_holds(day)
            if number in accidents:
                await nights.stage(accidents[number], day)
    with capsys.disabled():
        print(f"{size} staff, {DAYS} nights, {len(nights.sent)} sent, questions: {nights.questions}")  # noqa: T201
    assert not genuine - nights.sent
    assert len(nights.questions) <= 2
