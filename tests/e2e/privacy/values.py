"""Real values for the parameters of routes and commands, so that a call finds something to show or to act on."""

from dataclasses import dataclass, field
from itertools import count

from esrbridge.local_client import create_local_client
from shared.contracts.administration import console, dead_letters
from shared.contracts.attention.tasks import LIST_TASKS
from shared.contracts.completions import confirmations
from shared.contracts.feeds import ingest
from shared.contracts.lms import approvals, plan
from shared.contracts.reporting import requirements
from shared.contracts.training import mappings
from shared.warehouse.tables import TABLES
from tests.e2e import story
from tests.e2e.privacy.calls import Question, list_questions
from tests.e2e.privacy.marked_trust import HELD_FILE, VPD

PERSON_PARAMETERS = ("person_id", "person", "staff", "q", "text", "one")


@dataclass
class Values:
    """Each parameter's values, by its name, or by a word of the route or command and its name."""

    by_name: dict[str | tuple[str, str], list]
    questions: list[Question]
    cast: dict
    _turns: count = field(default_factory=count)

    def get(self, call_name, parameter):
        """Return a parameter's values, or an empty list if any will do."""
        for key, values in self.by_name.items():
            if isinstance(key, tuple) and key[0] in call_name and key[1] == parameter:
                return values
        return self.by_name.get(parameter, [])

    def choose(self, call_name, parameter):
        """Return one value for an action. Actions take turns, so that one does not use up what the next needs."""
        values = self.get(call_name, parameter)
        return [values[next(self._turns) % len(values)]] if values else []

    def list_questions(self, call_name, *, is_view):
        """An action is about someone whom it suits. It is also given a number that two people have."""
        if is_view and "duplicates" not in call_name:
            gone = self.cast["gone"]
            return self.questions + [Question(gone.person_id, gone)] * ("erasure" in call_name)
        parts = {"duplicates": "twin", "same": "twin", "different": "twin", "eras": "spare leaver"}
        parts |= {"readmit": "spare leaver", "match": "matched", "accounts": "matched"}
        person = self.cast[next((part for word, part in parts.items() if word in call_name), "heroine")]
        return [Question(person.person_id, person), Question(self.cast["stranger"].person_id)]


async def collect_values(trust):
    """Read the IDs that the story has left, and tell each person which of them are theirs."""
    client, cast = create_local_client(trust.bridge), trust.cast

    async def read(operation, **fields):
        return await client.call(operation.at(VPD), **fields)

    sent = [item.sent for item in await read(confirmations.LIST_ITEMS)]
    for person in cast.values():
        person.handles |= {record.reference for record in sent if record.person_id == person.person_id}
    for part in ("heroine", "stranger", "erased", "outsider", "ghost"):
        letters = await read(dead_letters.LIST_LETTERS, staff=cast[part].reference)
        cast[part].handles |= {letter.id for letter in letters}
    letters = [letter.id for letter in await read(dead_letters.LIST_LETTERS)]
    holds = [hold.id for hold in (await read(approvals.LIST_HOLDS)).holds]
    latest_plan = (await read(plan.GET_PLAN_STATUS)).plan
    by_name = {
        ("approvals/recall-", "number"): [1],
        ("approvals/file-", "name"): [HELD_FILE],
        ("approvals/draft-", "name"): ["mappings", "requirements"],
        ("approvals/recall-{number}/approve", "only"): [[cast["stranger"].person_id]],
        ("approvals/recall-{number}/reject", "only"): [[cast["exempt"].name]],
        ("/plans/", "number"): [latest_plan.number if latest_plan else 1],
        ("completions/text", "file"): [story.ANSWERS.format(vpd=VPD)],
        ("completions/text", "line"): list(range(2, len(sent) + 4)),
        ("mappings/bases", "checksum"): [(await read(mappings.GET_MAPPINGS)).checksum],
        ("requirements/bases", "checksum"): [(await read(requirements.GET_REQUIREMENTS)).checksum],
        ("exemptions", "subject"): ["fire_safety"],
        ("retention", "leavers_days"): [30],
        "step": [step.step for step in (await read(console.GET_WHOLE_NIGHT)).steps][:1],
        "letter": letters,
        "letters": letters,
        "ids": [[letter] for letter in letters],
        "hold": holds,
        "hold_id": [*holds, "recall-1"],
        "name": [file.name for file in await read(ingest.LIST_FILES) if file.name != HELD_FILE][-2:],
        "line": [8],
        "other": [cast["other twin"].person_id],
        "reference": [record.reference for record in sent[:1]],
        ("set-aside", "key"): [task.key for task in (await read(LIST_TASKS)).tasks if task.person_id][:1],
        "set_id": ["latest"],
        "table": [name for name in TABLES if name != "names"],
        "what": ["dead-letters"],
        "kind": ["dead-letters"],
        "ends_on": ["2026-09-01"],
    }
    return Values(by_name, list_questions(cast), cast)
