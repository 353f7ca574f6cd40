"""Puts each question that one trust is asked down to the change of its catalogue that caused it."""

from functools import partial

from tests.region.catalogue import Change, Entry
from tests.region.diary import DAY
from tests.region.findings import Findings
from tests.region.hospital import Hospital

CATALOGUE_CHANGED = "catalogue-changed"
QUIET_DAYS = 3 * DAY
"""A change is over when it has had no step and no open question for so long."""


class Questions:
    def __init__(self, hospital: Hospital, findings: Findings) -> None:
        self._hospital = hospital
        self._findings = findings
        self._going_live = Change("going live", hospital.today)
        self._open: dict[str, Change] = {}

    def explains(self, task: dict) -> bool:
        """Count a new task if the catalogue caused it. While one is changing, that is any task of the learning team."""
        hospital = self._hospital
        if task["what"] == CATALOGUE_CHANGED:
            change = self._find_change(task)
        elif hospital.changes and task["owner"] == "learning":
            change = max(hospital.changes, key=lambda change: change.stepped_on)
        else:
            return False
        if change is None:
            self._findings.disagree("question about unrelated courses", hospital, task["text"])
            return True
        self._findings.catalogue_questions[f"{change.kind}: {task['what']}"] += 1
        self._open[task["key"]] = change
        if task["text"] not in change.questions:
            change.note(hospital.today, f"ASKED {task['what']}: {task['text']}")
        change.questions.append(task["text"])
        if len(change.questions) > change.max_questions:
            self._findings.disagree("too many questions", hospital, f"{change.kind} of {change.began_on}")
        return True

    def allow_for_rivals(self, tasks: list[dict]) -> None:
        """If a local course takes the same learners as one whose name says nothing, the bridge can only name both."""
        for task in tasks:
            asked = self._list_asked(task) if task["what"] == CATALOGUE_CHANGED else []
            if all(entry.teaches for entry in asked):
                continue
            for entry in asked:
                if entry.teaches and not (entry.has_telling_name or entry.looks_local):
                    entry.looks_local = True
                    self._findings.counts["successors that had a local rival"] += 1

    def close_finished(self, tasks: list[dict]) -> None:
        """From then on its courses must work, even if nobody was asked about them."""
        hospital = self._hospital
        waiting = {self._open.get(task["key"]) for task in tasks if task["what"] == CATALOGUE_CHANGED}
        for change in list(hospital.changes):
            if change.is_done and change not in waiting and hospital.today - change.stepped_on > QUIET_DAYS:
                hospital.changes.remove(change)
                self._findings.histories.append(f"{hospital.vpd} {change}")
                for entry in hospital.lms.catalogue:
                    if entry.change is change and entry.replaces:
                        entry.settled_on = min(entry.settled_on, hospital.today)

    def _find_change(self, task: dict) -> Change | None:
        asked = self._list_asked(task)
        if asked and not any(entry.teaches for entry in asked) and len(asked) == len(task["text"].split("; ")):
            return None
        mentioned = [entry for entry in self._hospital.lms.catalogue if f"'{entry.name}'" in task["text"]]
        changes = [entry.change for entry in asked if entry.change]
        changes = changes or [entry.change for entry in mentioned if entry.change in self._hospital.changes]
        return max(changes, key=lambda change: change.began_on, default=self._going_live)

    def _list_asked(self, task: dict) -> list[Entry]:
        """Each clause of the task's text begins with an entry that it asks about."""
        clauses = task["text"].split("; ")
        return [entry for entry in self._hospital.lms.catalogue if any(map(partial(_begins_with, entry), clauses))]


def _begins_with(entry: Entry, clause: str) -> bool:
    return clause.startswith(tuple(f"'{name}'" for name in (entry.name, *entry.former_names)))
