"""One trust of the story: its ESR, its LMS, and what each of them holds."""

from datetime import date

from sandbox.database import transaction
from sandbox.lms.operations import WithdrawCompletion, certify
from tests.dialects.esr.loading import identify
from tests.dialects.esr.records import Competence
from tests.dialects.esr.system import SmallEsr
from tests.e2e import story as sample
from tests.e2e.trusts import LMS, open_lms

COMPETENCES = {
    "FIRE": Competence("3100001", sample.FIRE, 2),
    "SGA1": Competence("3100002", sample.SAFEGUARDING, 3),
    "BLS": Competence("3100003", sample.RESUSCITATION, 1),
}
"""By the LMS's certification."""
_HEADINGS = "reference,user_idnumber,certification_idnumber,completed_at,expires_on,course_idnumber,withdrawn"


class Trust:
    """People are named by their first name, and competences by their certification."""

    def __init__(self, dialect, folder, vpd):
        self.dialect = dialect
        self.vpd = vpd
        self.esr = SmallEsr(dialect, folder, vpd)
        self.esr.records.competences += COMPETENCES.values()
        self.people = self.esr.records.people
        self._folder = folder
        self._lms = open_lms(folder, vpd)
        self._completions = {}
        self._unexported = {}

    def enter_in_esr(self, name, certification, day):
        self.esr.records.add_training(self.people[name], COMPETENCES[certification], day)

    def delete_in_esr(self, name, certification):
        [training] = self.esr.records.find_training(person=self.people[name], competence=COMPETENCES[certification])
        self.esr.records.training.remove(training)

    def carry_out(self, entry):
        """Do what an entry of the worklist says, as ESR's administrator would."""
        records = self.esr.records
        held = records.find_training(
            person=identify(self.people.values(), {"employee_number": entry.employee_number}),
            competence=identify(records.competences, {"competence_name": entry.competence_name}),
            date_from=date.fromisoformat(entry.date_from),
        )
        assert len(held) == 1, f"ESR has {len(held)} records for {entry}"
        if "competency_element_id" in self.dialect.list_facts("training"):
            assert entry.esr_record_id == held[0].record_id, f"wrong ID in {entry}"
        assert entry.esr_record_id in ("", held[0].record_id), f"invented ID in {entry}"
        if entry.action == "delete":
            records.training.remove(held[0])
        else:
            held[0].date_from = date.fromisoformat(entry.new_date_from)
            held[0].date_to = date.fromisoformat(entry.new_date_to)

    def complete(self, reference, name, certification, day, expiry=None):
        """Record a completion in the LMS, or correct the one with this reference."""
        if reference in self._completions:
            self.withdraw(reference)
        accounts = self._lms.find(firstname=name)
        assert len(accounts) == 1, f"{name} has {len(accounts)} accounts"
        account = accounts[0]["idnumber"]
        expiry = expiry or COMPETENCES[certification].calculate_expiry(day)
        completion = {"idnumber": account, "certification": certification}
        completion |= {"completed_on": str(day), "expires_on": str(expiry)}
        with transaction(self._folder / LMS.format(vpd=self.vpd)) as database:
            certify(database, **completion)
        self._completions[reference] = completion
        self._unexported[reference] = "no"

    def withdraw(self, reference):
        self._lms.apply([WithdrawCompletion(operation="withdraw_completion", **self._completions[reference])])
        self._unexported[reference] = "yes"

    def export_completions(self, day):
        row = '{0},{idnumber},{certification},{completed_on}T09:17:00Z,{expires_on},"Zoë\u2019s ""A"", B~C",{1}'
        rows = [
            row.format(reference, withdrawn, **self._completions[reference])
            for reference, withdrawn in self._unexported.items()
        ]
        if rows:
            sample.put(self._folder, self.vpd, f"completions-{day}.csv", "\n".join([_HEADINGS, *rows, ""]).encode())
        self._unexported.clear()

    def describe_esr(self):
        keys = {competence: certification for certification, competence in COMPETENCES.items()}
        return sorted(
            f"{held.person.first_name} {keys[held.competence]} {held.date_from} {held.date_to}"
            for held in self.esr.records.training
        )

    def describe_lms(self):
        accounts = self._lms.accounts()
        names = {account["idnumber"]: account["firstname"] for account in accounts}
        lines = []
        for account in accounts:
            state = "suspended" if account["suspended"] else account["account_type"]
            lines.append(f"{account['firstname']} {account['lastname']} {account['email']} {state}")
        for place, rows in (self._lms.certifications() | {"evidence": self._lms.evidence()}).items():
            for row in rows:
                subject = row.get("certification") or row["name"]
                lines.append(f"{names[row['idnumber']]} {subject} {row['completed_on']} {row['expires_on']} {place}")
        return sorted(lines)
