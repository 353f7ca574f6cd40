"""An in-memory LMS and ESR, and the oracle. Nothing here imports the service.

What a side holds is a flat mapping of facts, each keyed by person, topic and detail. The topic is ``account``, one of
its values, a job's idnumber or a certification. A completion that ESR has from the LMS has the topic ``sent``.
"""

from dataclasses import dataclass, replace
from itertools import count

from shared.lms.writer_port import Candidate, ObservedTraining, OperationResult

VALUES = ("username", "last_name", "email")
OWN = "SAFEGUARDING"
"""The certification that people complete in the LMS. The others come from ESR."""


class OutageError(Exception):
    pass


class Lms:
    def __init__(self):
        self.accounts, self.jobs, self.training, self.deleted = {}, {}, {}, set()
        self.calls, self.calls_left, self.loses_reply, self._ids = [], None, False, count(1)

    def back_up(self):
        return [part.copy() for part in (self.accounts, self.jobs, self.training, self.deleted)]

    def restore(self, backup):
        self.accounts, self.jobs, self.training, self.deleted = (part.copy() for part in backup)

    def edit(self, person, **values):
        self.accounts[person] = replace(self.accounts[person], **values)

    def delete(self, person):
        self.deleted.add(self.accounts.pop(person).lms_id)
        self.jobs = {key: job for key, job in self.jobs.items() if key[0] != person}
        self.training = {key: record for key, record in self.training.items() if key[0] != person}

    def record(self, person, certification, day, expires_on="", origin="lms", **details):
        record = ObservedTraining(f"999-{person}", "certification", certification, day, expires_on, origin, **details)
        self.training[person, certification, day] = record

    def check_is_up(self):
        if self.calls_left == 0:
            raise OutageError
        self.calls_left = self.calls_left and self.calls_left - 1

    def execute(self, person, operation, value):
        if self.calls_left == 0 and self.loses_reply:
            self._apply(person, operation, value)
        self.check_is_up()
        return self._apply(person, operation, value)

    def _apply(self, person, operation, value):
        if person not in self.accounts and operation != "ensure_account":
            return OperationResult("rejected", "unknown-account")
        self.calls.append((person, operation))
        match operation:
            case "ensure_account" | "update_account":
                if person not in self.accounts:
                    self.accounts[person] = Candidate(str(next(self._ids)), value.idnumber, "")
                self.edit(person, first_name=value.first_name, **{name: getattr(value, name) for name in VALUES})
            case "suspend" | "reactivate":
                self.edit(person, suspended=operation == "suspend")
            case "put_job_assignment" | "restore_jobs":
                job = getattr(value, "job", value)
                self.jobs[person, job.idnumber] = job
            case "remove_job_assignment":
                self.jobs.pop((person, value.idnumber), None)
            case "record_completion":
                self.record(person, value.certification, value.completed_on, value.expires_on, "bridge")
            case "withdraw_completion":
                self.training.pop((person, value.certification, value.completed_on), None)
            case _:
                raise NotImplementedError(operation)
        return OperationResult("applied", lms_id=self.accounts[person].lms_id)

    def list_facts(self):
        facts = {(*key, ""): (job.full_name, job.end) for key, job in self.jobs.items()}
        for person, account in self.accounts.items():
            facts[person, "account", ""] = "suspended" if account.suspended else "open"
            facts |= {(person, name, ""): getattr(account, name) for name in VALUES}
        return facts | {key: record.expires_on for key, record in self.training.items() if not record.is_removed}


@dataclass(frozen=True)
class Employee:
    last_name: str
    email: str
    assignment: str
    title: str = "Porter"
    last_day: str = ""
    same_as: str = ""


class Esr:
    def __init__(self):
        self.people, self.training, self.loaded, self.calls = {}, {}, {}, []

    def load(self, person, reference, change, day, replaces):
        self.calls.append((person, change))
        self.loaded.pop(reference if change == "withdrawal" else replaces, None)
        if change != "withdrawal":
            self.loaded[reference] = (person, "sent", day)

    def list_facts(self):
        return dict.fromkeys(self.loaded.values(), "")


def list_expected(esr, completions, accounts, today):
    """Return the facts that should hold. ``completions`` has the day on which each person last trained in the LMS.

    Merged records share one account, which may be either's. A closed account's details are left unspecified.
    """
    facts = {(person, "sent", day): "" for person, day in completions.items()}
    shown = {person: person for person, record in esr.people.items() if not record.same_as}
    for person, record in esr.people.items():
        if record.same_as and accounts.get(record.same_as, "") < accounts.get(person, ""):
            shown[person] = shown.pop(record.same_as)
    for person in esr.people:
        record = esr.people.get(shown.get(person))
        if record is None or "" < record.last_day < today:
            facts[person, "account", ""] = "suspended"
            continue
        values = {"account": "open", "username": f"2900000{shown[person]}", "last_name": record.last_name}
        values |= {"email": record.email} | (
            {} if record.last_day else {f"999-{record.assignment}": (record.title, "")}
        )
        facts |= {(person, topic, ""): value for topic, value in values.items()}
    facts |= {(*key, day): expires_on for key, (day, expires_on) in esr.training.items()}
    return facts | {(person, OWN, day): "" for person, day in completions.items()}
