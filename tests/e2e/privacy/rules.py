"""What must be true of each call, its answer and the audit entries that were written during it. No I/O."""

import re
from collections import defaultdict
from dataclasses import dataclass
from datetime import datetime

from tests.e2e.privacy.calls import EVERY_ROLE, FOLDER, SHARED_TOKEN
from tests.e2e.privacy.marked_people import MarkedPerson, Marks
from tests.service.console.guarded_bridge import WARD, split_roles

SEE_EVERYTHING = {"operator", "learning manager", SHARED_TOKEN, FOLDER}
LISTS_OF_POSITIONS = re.compile(r"requirements/(choices|draft)")
"""These list the trust's positions with their numbers of staff. Here each has one holder, who is not identified."""
TEXTS_ABOUT_FILES = re.compile(r"completions[ /](files|text)")
"""These reveal ESR's words about a whole file, which could name anyone."""
WRITES_SEVERAL_FILES = "reports tables fetch"
"""Each of its files is a view of its own."""


@dataclass(frozen=True)
class Entry:
    """``people`` are those for whom the trail's own filter finds it."""

    at: datetime
    action: str
    outcome: str
    people: set[MarkedPerson]
    subject: str = ""


class Rules:
    def __init__(self, cast):
        self._people = list(cast.values())
        self._marks = Marks(self._people)
        self._posts = {person.post.lower() for person in self._people}

    def find_disclosed(self, exchange):
        """Return the marked values in an answer, other than those that the caller sent."""
        values = self._marks.find(exchange.answer.text) - self._marks.find(exchange.call.request)
        return values - self._posts if LISTS_OF_POSITIONS.search(exchange.call.name) else values

    def has_marks(self, answer):
        return answer.status < 400 and bool(self._marks.find(answer.text))

    def check(self, exchange, entries):
        """Yield what is wrong, each as a rule and an example."""
        disclosed = self.find_disclosed(exchange)
        if exchange.answer.status >= 500:
            yield "fails", exchange.answer.text[-200:]
        if forbidden := [value for value in disclosed if not self._may_see(exchange.role, value)]:
            yield "shows what the role may not see", self._describe(forbidden)
        recorded = {person for entry in entries for person in entry.people}
        if unrecorded := [value for value in disclosed if not self._marks.owners[value] & recorded]:
            yield "shows someone whom no entry finds", self._describe(unrecorded)
        if exchange.call.question:
            yield from self._check_question(exchange, disclosed)
        if exchange.call.is_view:
            yield from self._check_view(exchange, entries, disclosed)

    def _may_see(self, role, value):
        roles = set(split_roles(role))
        if roles & SEE_EVERYTHING:
            return True
        if roles & {"warehouse", "warehouse with names"}:
            people = self._marks.owners[value]
            is_id_or_post = any(value in (p.person_id, p.employee_number, p.post.lower()) for p in people)
            return is_id_or_post or ("warehouse with names" in roles and value not in self._marks.secrets)
        is_in_ward = any(person.ward == WARD for person in self._marks.owners[value])
        return value not in self._marks.secrets and ("help desk" in roles or ("manager" in roles and is_in_ward))

    def _check_question(self, exchange, disclosed):
        question = exchange.call.question
        if question.person is None and (secrets := disclosed & self._marks.secrets):
            yield "shows a birth date or NI number without knowing who is meant", self._describe(secrets)
        if stranger := question.stranger:
            values = [value for value in disclosed if self._marks.owners[value] == {stranger}]
            if values or self._has_handle(stranger, exchange.answer.text):
                yield "shows the stranger whose number clashes", self._describe(values)

    def _check_view(self, exchange, entries, disclosed):
        views = len({entry.subject for entry in entries}) if exchange.call.name == WRITES_SEVERAL_FILES else 1
        if len(entries) > views:
            yield "writes several entries for one view", ", ".join(entry.action for entry in entries)
        concerned = self._find_concerned(exchange, disclosed)
        for entry in (entry for entry in entries if entry.outcome == "done"):
            if not concerned and not TEXTS_ABOUT_FILES.search(exchange.call.name):
                yield "claims a view that returned nobody", entry.action
            elif others := [person.part for person in entry.people if person.name not in concerned]:
                yield "names someone who was not in the answer", f"{entry.action}: {', '.join(sorted(others)[:4])}"

    def _find_concerned(self, exchange, disclosed):
        """Return the names of those whom an answer is about. An answer about one person need not repeat who it is."""
        call, answer = exchange.call, exchange.answer
        people = {person for value in disclosed for person in self._marks.owners[value]}
        if answer.status < 400:
            people |= {person for value in self._marks.find(call.request) for person in self._marks.owners[value]}
            people |= {person for person in self._people if self._has_handle(person, call.request + answer.text)}
        return {person.name for person in people}

    @staticmethod
    def _has_handle(person, text):
        return any(handle in text for handle in person.handles)

    def _describe(self, values):
        def describe(value):
            person = min(self._marks.owners[value], key=lambda person: person.part)
            fields = [name for name, own in vars(person).items() if str(own).lower() == value]
            return f"{person.part}'s {(fields or ['born'])[0]}"

        return ", ".join(sorted(map(describe, values))[:3])


def format_problems(problems):
    """Return a line for each rule and name, with its roles and one example. A problem is (rule, exchange, example)."""
    grouped = defaultdict(list)
    for rule, exchange, example in problems:
        grouped[rule, exchange.call.name].append((exchange, example))
    lines = []
    for (rule, name), cases in sorted(grouped.items()):
        roles = ", ".join(dict.fromkeys(case.role if case.role != EVERY_ROLE else "all at once" for case, _ in cases))
        exchange, example = cases[0]
        request = " ".join(exchange.call.request.split())[:160]
        lines.append(f"{name} {rule} [{roles}]: {' '.join(example.split())} <- {request}")
    return lines
