"""A trust of marked people, to whom enough happens that the bridge's lists have rows."""

from dataclasses import dataclass, replace
from datetime import UTC, date, datetime, time, timedelta
from pathlib import Path

from esrbridge.embedded import Bridge
from esrbridge.local_client import create_local_client
from sandbox.lms.operations import EnsureAccount, UpdateAccount
from services.console.schema import OPERATIONS
from shared.contracts.administration import dead_letter_runs
from shared.contracts.completions import confirmations, outbound
from shared.contracts.feeds import staff_list
from shared.contracts.lms import plan, reconciliation
from shared.contracts.reporting import exemptions, requirements
from shared.contracts.staff import erasure, people
from shared.contracts.training import mappings, recalls
from tests.e2e import feed, story
from tests.e2e.privacy.marked_people import OTHER_WARD, MarkedPerson, draw_people
from tests.e2e.story import FIRE, RESUSCITATION, SAFEGUARDING
from tests.e2e.trusts import open_lms, write_settings
from tests.service.console.guarded_bridge import WARD, write_tokens

VPD = "991"
DAYS = (date(2026, 2, 27), date(2026, 3, 3), date(2026, 3, 4), date(2026, 3, 5))
HELD_FILE = feed.name(VPD, DAYS[-1], 9)
"""Those of ESR's files. A month ends after the first."""
FIRST_MORNING, LAST_MORNING = "2026-02-27T06:00", "2026-03-05T06:00"
REASON = {"who": "the-story", "why": "a test"}
COMPETENCES = {FIRE: "301", RESUSCITATION: "302", SAFEGUARDING: "303"}
RULES = [{"subject": "fire_safety"}, {"subject": "resuscitation", "level": "2"}]
WARDS = {WARD: "Ward 7", OTHER_WARD: "Theatres"}
BAD_DAY = "2001-02-03"
"""It becomes 31 February in the file."""

SUDDEN_LEAVERS = ("sudden leaver", "second sudden leaver")
STAFF = (
    *("heroine", "stranger", "manager", "outsider", "outsider's manager", "matched", "linked", "twin", "other twin"),
    *("merged", "merged leaver", "erased", "spare leaver", "coming leaver", "dropped", "rejected", "withdrawn"),
    *("overwritten", "exempt", "excluded", "unclaimed leaver", "gone", *SUDDEN_LEAVERS),
)
PARTS = (*STAFF, "starter", "ghost", "parked")
LEAVERS = ("merged leaver", "erased", "spare leaver", "unclaimed leaver", "gone")
LEFT = {"system_person_type": "EX_EMP", "actual_termination_date": "2025-12-31"}


def draw_cast(seed):
    """Return the people by part. Two have someone else's employee number as their person ID."""
    cast = draw_people(PARTS, seed)
    cast["stranger"].person_id = cast["heroine"].employee_number
    cast["ghost"].person_id = cast["erased"].employee_number  # known only from a failed record
    cast["outsider"].ward = cast["outsider's manager"].ward = OTHER_WARD
    for first, second in (("twin", "other twin"), ("merged", "merged leaver")):
        shared = {name: getattr(cast[first], name) for name in ("first_name", "last_name", "born", "ni_number")}
        cast[second] = replace(cast[second], **shared, handles=set())
    return cast


def write_marked_settings(folder, cast, **changes):
    profile = folder / "no-withdrawals.yaml"  # so that a withdrawal goes on the worklist
    profile.write_text("extends: esr-cstf\nkinds_records: {CMP: [TCA]}\n")
    settings = {"mode": "plan", "profile": str(profile), "compliance": {"rules": RULES}, "warehouse": True}
    settings["accounts"] = {"jobs": True, "max_suspensions_always": 1}
    settings["posts"] = {"source": "staff-list"}
    settings["renewals"] = [{"certification": "FIRE", "method": "completion", "active": "1 year", "window": "11 month"}]
    write_settings(folder, {VPD: settings | changes}, console={"tokens": write_tokens(folder)})


def achievement(person, name, start="2025-06-01", end="2027-06-01"):
    competence = COMPETENCES[name]
    element = f"9{competence}{start[:4]}{person.person_id[::-1]}"
    fields = {"person_id": person.person_id, "competency_element_id": element, "competency_type": "PERSONAL"}
    fields |= {"competency_status": "ACHIEVED", "competency_name": name, "competence_id": competence}
    return "CMA", fields | {"date_from": start, "date_to": end}


@dataclass
class MarkedTrust:
    """The story, in parts, between which the test can look at the bridge or open it again."""

    bridge: Bridge
    folder: Path
    cast: dict[str, MarkedPerson]

    async def call(self, operation, *values, **fields):
        reason = {name: text for name, text in REASON.items() if name in operation.fields}
        result = await create_local_client(self.bridge).call(operation.at(VPD, *values), **reason, **fields)
        await self.bridge.until_idle()
        return result

    async def make_first_plan(self):
        cast, accounts = self.cast, []
        for number, (part, has_email) in enumerate((("matched", False), ("linked", True), ("unclaimed leaver", False))):
            person = cast[part]
            details = {"firstname": person.first_name, "lastname": person.last_name, "username": f"old{number}"}
            details["email"] = person.email if has_email else f"old{number}@trust.example"
            accounts.append(
                EnsureAccount(operation="ensure_account", account_type="PERM", idnumber=f"OLD-{number}", **details)
            )
        open_lms(self.folder, VPD).apply(accounts)
        await self._deliver(0, self._list_records(), full=True)
        await self._send_staff_list()
        await self.call(people.DECIDE_DUPLICATE, *self._refer("merged", "merged leaver"), decision="same")
        await self.call(plan.REQUEST_PLAN)

    async def go_live(self):
        for stage in plan.STAGE_LABELS:
            await self.call(plan.REQUEST_PLAN)
            await self.call(plan.APPROVE_STAGE, stage=stage)
        await self.call(plan.GO_LIVE)

    async def run_nights(self):
        await self._deliver(1, self._list_changes())
        await self._send_completions()
        await self._deliver(2, self._list_records(without="dropped") + self._list_changes(), full=True)
        await self._confirm_completions()
        await self._deliver(3, self._list_records(without="dropped") + self._list_changes(), full=True)
        await self._change_the_lms()
        for part in ("exempt", "heroine", "stranger"):
            exemption = {"subject": "resuscitation:2", "reason": "a bad back", "ends_on": date(2026, 9, 1)}
            await self.call(exemptions.ADD_EXEMPTION, person_id=self._refer(part)[0], **exemption)
        (sent,) = await self.call(confirmations.LIST_ITEMS, person_id=self._refer("withdrawn")[0])
        await self.call(outbound.DECIDE_COMPLETION, decision="withdraw", reference=sent.sent.reference)
        await self.call(recalls.OPEN_RECALL, course="BLS")
        await self.call(erasure.ERASE_PERSON, person_id=self._refer("gone")[0])
        await self.call(dead_letter_runs.PLAN_RUN, match={"code": "R103"})
        async with self.bridge.components["console"].work.engine.begin() as connection:
            # Really needing a second person would take more failed records than the story can afford.
            await connection.execute(OPERATIONS.update().values(state="proposed"))
        await self._put(HELD_FILE, feed.feed(VPD, DAYS[-1], 9, [], since=DAYS[-2]))
        await self.call(requirements.SAVE_DRAFT, content={"rules": RULES[::-1]})
        await self.call(requirements.APPLY_DRAFT)
        await self.call(requirements.SAVE_DRAFT, content={"rules": RULES[:1]})
        await self.call(mappings.SAVE_DRAFT, content={"mappings": [{"competence": FIRE, "certification": "SGA1"}]})

    async def _change_the_lms(self):
        """Someone edits an account, which the next check repairs. Then a record is lost, which is only found."""
        lms, person = open_lms(self.folder, VPD), self.cast["overwritten"]
        account = lms.account(f"{VPD}-{person.person_id}")
        kept = {name: account[name] for name in ("idnumber", "username", "firstname", "email", "account_type")}
        await self.call(reconciliation.START_RUN, dry_run=False)
        lms.apply([UpdateAccount(operation="update_account", lastname=person.first_name, **kept)])
        await self.call(reconciliation.START_RUN, dry_run=False)
        lms.lose_certification(DAYS[-1])
        await self.call(reconciliation.START_RUN, dry_run=True)

    def _refer(self, *parts):
        return [self.cast[part].reference for part in parts]

    def _list_records(self, without=""):
        cast = self.cast
        records = [
            ("ORA", {"organisation_id": key, "organisation_name": name, "effective_from": "2000-01-01"})
            for key, name in WARDS.items()
        ]
        records += [
            ("CDA", {"competence_id": key, "competence_name": name, "date_from": "2000-01-01"})
            for name, key in COMPETENCES.items()
        ]
        for person in (cast[part] for part in STAFF if part != without):
            records.append(person.person_record(**LEFT if person.part in LEAVERS else {}))
            records.append(person.assignment_record(supervisor_person_id=self._find_manager(person).person_id))
            records.append(achievement(person, FIRE))
        for part in ("heroine", "stranger", "erased", "outsider"):
            records += [cast[part].person_record(effective_start=BAD_DAY), achievement(cast[part], FIRE, BAD_DAY)]
        applicant = {"system_person_type": "APL", "hire_date": "", "employee_number": ""}
        offer = {"assignment_type": "A", "system_assignment_status": "ACCEPTED", "assignment_number": ""}
        offer |= {"user_assignment_status": "Offer Accepted", "projected_hire_date": "2026-03-23"}
        return [
            *records,
            cast["starter"].person_record(**applicant, applicant_number=cast["starter"].employee_number),
            cast["starter"].assignment_record(**offer, supervisor_person_id=cast["manager"].person_id),
            cast["ghost"].person_record(effective_start=BAD_DAY),
            achievement(cast["parked"], FIRE),
        ]

    def _list_changes(self):
        last_days = dict.fromkeys(SUDDEN_LEAVERS, date(2026, 3, 2)) | {"coming leaver": date(2026, 3, 20)}
        return [
            self.cast[part].person_record(
                system_person_type="EX_EMP", actual_termination_date=f"{day}", effective_start=f"{day + timedelta(1)}"
            )
            for part, day in last_days.items()
        ]

    async def _deliver(self, night, records, *, full=False):
        day, since = DAYS[night], DAYS[max(night - 1, 0)]
        self.bridge.clock.set(datetime.combine(day, time(6), UTC))
        content = feed.feed(VPD, day, night + 1, records, full=full, since=since).replace(b"20010203", b"20250231")
        await self._put(feed.name(VPD, day, night + 1, full=full), content)

    async def _put(self, name, content):
        story.put(self.folder, VPD, name, content)
        await self.bridge.until_idle()

    async def _send_staff_list(self):
        """It is refused, because the feed has posts. Its rows can be previewed, and everyone is missing from it."""
        columns = {"employee_number": "Employee Number", "assignment_number": "Assignment Number"}
        columns |= {"organisation": "Organisation", "organisation_id": "Organisation ID", "position": "Position Title"}
        columns |= {"manager_employee_number": "Supervisor Employee Number"}
        rows = [columns.values()]
        for person in (self.cast[part] for part in STAFF if part not in (*LEAVERS, "excluded")):
            number, manager = person.employee_number, self._find_manager(person)
            rows.append((number, number, WARDS[person.ward], person.ward, person.post, manager.employee_number))
        path = self.folder / VPD / "from-posts" / "staff.csv"
        path.parent.mkdir(exist_ok=True)
        path.write_text("".join(",".join(row) + "\r\n" for row in rows))
        await self.bridge.until_idle()
        await self.call(staff_list.SAVE_COLUMNS, columns=columns)

    def _find_manager(self, person):
        own, other = ("manager", "matched") if person.ward == WARD else ("outsider's manager", "outsider")
        return self.cast[other if person.part == own else own]

    async def _send_completions(self):
        rows = ["reference,user_idnumber,certification_idnumber,completed_at,expires_on"]
        for number, part in enumerate(("heroine", "stranger", "rejected", "withdrawn", "outsider", "erased")):
            rows.append(f"C{number},{VPD}-{self.cast[part].person_id},BLS,2026-03-01T10:00:00+00:00,2029-03-01")
        rows.append(f"C9,{VPD}-{self.cast['heroine'].person_id},SGA1,2026-02-31T10:00:00+00:00,")
        await self._put("completions_991_20260302_00000001.csv", "\r\n".join([*rows, ""]).encode())
        await self.call(outbound.WRITE_COMPLETION_FILE)

    async def _confirm_completions(self):
        """ESR rejects one in words that name the person, and answers for one that was never sent."""
        rejected, unsent = self.cast["rejected"], self.cast["exempt"]
        sent = [item.sent for item in await self.call(confirmations.LIST_ITEMS)]
        lines = [
            f"CFH~{sent[0].sent_file}~PARTIAL~{len(sent) + 1}~{len(sent) - 1}~0~2~WARNING~F000~Not all were loaded"
        ]
        for record in sent:
            result = f"SUCCESS~~~~{record.person_id}~8800{record.position}"
            if record.person_id == rejected.person_id:
                result = f"FAIL~ERROR~X999~No post for {rejected.name}~{record.person_id}~"
            lines.append(f"CFD~{record.position}~TCA~{record.reference}~{result}~")
        lines.append(f"CFD~99~TCA~L{VPD}-0000009999~FAIL~ERROR~B213~Unknown: {unsent.name}~{unsent.person_id}~~")
        times = ("20260304 061200", "20260303 060000", "20260304 060000")
        await self._put(story.ANSWERS, story.build_file(VPD, story.ANSWERS, *times, lines))
