"""A trust with people of every kind who can be erased, and a way to deliver its files."""

from datetime import UTC, date, datetime, timedelta

import asyncpg

from esrbridge.local_client import create_local_client
from shared.contracts.administration import console
from shared.contracts.staff import erasure
from shared.platform.service.attention import collect_service_issues
from tests.e2e import feed, story

VPD = "991"
REASON = {"who": "a test", "why": "a test"}
LEFT = {"system_person_type": "EX_EMP", "actual_termination_date": "2025-12-31"}
MANAGER, MERGED, STAYS, OLD_RECORD, RECENT, FAILED, APPLICANT = range(7_700_001, 7_700_008)
IDENTITY = {
    "first_name": "Zebedee",
    "last_name": "Quillfeather",
    "office_email": "zq@trust.example",
    "date_of_birth": "1971-05-17",
    "ni_number": "QQ987123C",
}
VALUES = [*IDENTITY.values(), "19710517", "27700001", "27700002"]
OFFER = {"assignment_type": "A", "user_assignment_status": "Offer Accepted", "system_assignment_status": "ACCEPTED"}
VOLUNTEER = "reference,kind,first_name,last_name,start,end\r\n{},volunteer,Vera,Vantongeren,2020-01-01,{}\r\n"


def achievement(person, name=story.FIRE, competence="301", day="2025-06-01"):
    fields = {"person_id": str(person), "competency_element_id": f"{competence}{day[:4]}{person % 100}"}
    fields |= {"competency_type": "PERSONAL", "competency_status": "ACHIEVED", "competency_name": name}
    return "CMA", fields | {"competence_id": competence, "date_from": day}


RECORDS_OF_ALL = [
    ("CDA", {"competence_id": "301", "competence_name": story.FIRE, "date_from": "2000-01-01"}),
    feed.person(MANAGER, **IDENTITY | LEFT),
    feed.person(MANAGER, **IDENTITY | LEFT, effective_start="2001-02-03"),  # made invalid below
    feed.person(MERGED, **IDENTITY | LEFT),
    feed.person(STAYS),
    feed.person(OLD_RECORD, **LEFT, ni_number=feed.person(STAYS)[1]["ni_number"]),
    feed.person(RECENT, **LEFT | {"actual_termination_date": "2026-02-27"}),
    feed.person(FAILED, **LEFT),
    feed.person(APPLICANT, system_person_type="APL", hire_date="", employee_number="", applicant_number="A5551234"),
    feed.assignment(MANAGER),
    feed.assignment(STAYS, supervisor_person_id=str(MANAGER), supervisor_assignment_number="27700001"),
    feed.assignment(
        STAYS, effective_start="2001-02-03", supervisor_person_id=str(MANAGER), supervisor_assignment_number="27700001"
    ),
    feed.assignment(APPLICANT, **OFFER, projected_hire_date="2026-09-01"),
    achievement(MANAGER),
    achievement(MANAGER, "NHS|CSTF|Fire Safety - 1 Year|", "399"),  # parked
    achievement(FAILED, day="2001-02-03"),
]


class Trust:
    def __init__(self, bridge, url, clock):
        self.bridge, self.url, self.clock, self.client = bridge, url, clock, create_local_client(bridge)
        self.day, self.sequence = date(2026, 3, 1), 0

    async def deliver(self, records, *, full=False, days_late=0):
        self.day, self.sequence = self.day + timedelta(days=1), self.sequence + 1
        self.clock.set(datetime.combine(self.day, datetime.min.time(), UTC) + timedelta(days_late, hours=6))
        content = feed.feed(VPD, self.day, self.sequence, records, full=full).replace(b"20010203", b"20250231")
        story.put(self.bridge.folder, VPD, feed.name(VPD, self.day, self.sequence, full=full), content)
        await self.bridge.until_idle()

    async def register(self, name, reference, end):
        path = self.bridge.folder / VPD / "from-trust" / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(VOLUNTEER.format(reference, end))
        await self.bridge.until_idle()

    async def erase(self, person):
        return await self.client.call(erasure.ERASE_PERSON.at(VPD), person_id=str(person), **REASON)

    async def query(self, statement):
        connection = await asyncpg.connect(self.url)
        try:
            return [row[0] for row in await connection.fetch(statement)]
        finally:
            await connection.close()

    async def count_unfinished_erasures(self):
        issues = await collect_service_issues(
            self.bridge.components["console"], self.bridge.config.trusts, self.clock.now()
        )
        counts = [issue.number for issue in issues if issue.what == "erasure-unfinished"]
        listed = (await self.client.call(console.GET_ATTENTION.at(VPD))).needs_somebody
        assert [issue.number for issue in listed if issue.what == "erasure-unfinished"] == counts
        return counts

    async def list_people(self):
        return set(await self.query("SELECT person_id FROM people.people"))
