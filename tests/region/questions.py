"""Puts each question that one trust is asked down to the change of its catalogue that caused it."""

from datetime import date
from functools import partial

from tests.region.catalogue import EVERYONE, Change, Entry
from tests.region.diary import DAY
from tests.region.findings import Findings
from tests.region.hospital import Hospital

CATALOGUE_CHANGED = "catalogue-changed"
REPAIRS = "repairs"
LAUNCH_DAYS = 60 * DAY
QUIET_DAYS = 3 * DAY
"""A change is over when it has had no step and no open question for so long."""


class Questions:
    def __init__(self, hospital: Hospital, findings: Findings) -> None:
        self._hospital = hospital
        self._findings = findings
        self._going_live = Change("going live", hospital.today)
        self._open: dict[str, Change] = {}
        self._allowed: set[tuple[Change, str]] = set()

    def explains(self, task: dict) -> bool:
        """Count a new task if the catalogue caused it. While one is changing, that is any task of the learning team."""
        hospital = self._hospital
        if task["what"] == CATALOGUE_CHANGED:
            change = self._find_change(task)
            if change is None and all(map(self._looks_like_a_successor, self._list_asked(task))):
                self._findings.counts["local courses that looked like a successor"] += 1
                return True
        elif hospital.changes and task["owner"] == "learning":
            change = max(self._list_causes(task) or hospital.changes, key=lambda change: change.stepped_on)
        else:
            return False
        if change is None:
            self._findings.disagree("question about unrelated courses", hospital, task["text"])
            return True
        self._findings.catalogue_questions[f"{change.kind}: {task['what']}"] += 1
        self._open[task["key"]] = change
        if task["what"] == "requirements-jump" and self._has_unseen_successor(change):
            self._allow_question(change, "an old course had closed, and nothing pointed to the new one")
        if task["what"] == CATALOGUE_CHANGED and self._has_late_part(change):
            self._allow_question(change, "a part of a split could not be seen before the answer")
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
                entry.looks_local |= self._looks_like_a_successor(entry)
                if entry.teaches and not (entry.has_telling_name or entry.looks_local):
                    entry.looks_local = True
                    self._findings.counts["successors that had a local rival"] += 1

    def allow_for_guesses(self) -> None:
        """Mark the successors whose subjects neither their names nor their learners show yet."""
        hospital = self._hospital
        changing = [entry for entry in hospital.lms.catalogue if entry.change in hospital.changes]
        for entry in changing:
            if entry.says_nothing and not entry.is_settled_before(hospital.today):
                is_early = any(old.is_visible and old.audience & entry.audience for old in entry.replaces)
                others = [item for item in changing if item is not entry and item not in entry.replaces]
                entry.looks_local |= is_early or any(self._confuses(item, entry) for item in others)

    def _confuses(self, other: Entry, entry: Entry) -> bool:
        """Whether another course has closed, waits for the same learners, or has them under a silent name too."""
        is_twin = other.says_nothing and other.added_on >= other.change.began_on and other.audience & entry.audience
        return bool(is_twin) or not other.is_offered

    def waits_for_repairs(self, tasks: list[dict]) -> bool:
        """Whether everyone's training waits to be written to a copy that has taken the old course's ID number."""
        return any(task["what"] == REPAIRS and task["key"] in self._open for task in tasks)

    def close_finished(self, tasks: list[dict]) -> None:
        """From then on its courses must work, even if nobody was asked about them."""
        hospital = self._hospital
        waiting = {self._open.get(task["key"]) for task in tasks if task["what"] in (CATALOGUE_CHANGED, REPAIRS)}
        waiting |= {entry.change for task in tasks for entry in self._list_asked(task)}
        for change in list(hospital.changes):
            if change.is_done and change not in waiting and hospital.today - change.stepped_on > QUIET_DAYS:
                hospital.changes.remove(change)
                self._findings.histories.append(f"{hospital.vpd} {change}")
                for entry in hospital.lms.catalogue:
                    if entry.change is change and entry.replaces:
                        entry.settled_on = min(entry.settled_on, hospital.today)

    def _list_causes(self, task: dict) -> list[Change]:
        """Return the changes that lead to this kind of task. A copy that takes an ID number needs repairs."""
        hospital = self._hospital
        if task["what"] == "requirements-jump":
            return list(filter(self._has_unseen_successor, hospital.changes))
        moved = [entry for entry in hospital.lms.catalogue if entry.has_moved_idnumber and task["what"] == REPAIRS]
        return [entry.change for entry in moved if entry.change in hospital.changes]

    def _allow_question(self, change: Change, reason: str) -> None:
        if (change, reason) not in self._allowed:
            self._allowed.add((change, reason))
            change.max_questions += 1
            self._findings.counts[f"second questions: {reason}"] += 1

    def _looks_like_a_successor(self, entry: Entry) -> bool:
        """Whether a local course has only just got its learners, while a change has closed a mapped one."""
        hospital = self._hospital
        changing = [item for item in hospital.lms.catalogue if item.change in hospital.changes]
        has_closed = any(
            (item.is_settled_before(hospital.today) and item.audience != EVERYONE) or not item.is_visible
            for item in changing
        )
        return not entry.teaches and has_closed and hospital.today - entry.launched_on <= LAUNCH_DAYS

    def _has_late_part(self, change: Change) -> bool:
        """Whether a part of a split was settled before another existed, or while nothing pointed to that."""
        parts = [
            item for item in self._hospital.lms.catalogue if item.change is change and item.added_on >= change.began_on
        ]
        unseen_until = [
            date.max - DAY if item.says_nothing else item.added_on for item in parts if item.settled_on == date.max
        ]
        return any(part.settled_on <= day for part in parts for day in unseen_until)

    def _has_unseen_successor(self, change: Change) -> bool:
        """The LMS's cron gives a course its learners only after the night's run."""
        hospital = self._hospital
        silent = [item for item in hospital.lms.catalogue if item.change is change and item.says_nothing]
        return any(not item.is_offered or hospital.today - item.assigned_on <= DAY for item in silent)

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
