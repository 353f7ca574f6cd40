"""Answers whether a course can be due for a learner."""

import json
from typing import Final

from sandbox.moodle.courses import is_enrolled
from sandbox.moodle.plugin.ledger import Ledger

RETIRED_STATES: Final = {"replaced", "ended"}


def can_be_due(ledger: Ledger) -> bool:
    """Whether the learner can open the course, and the bridge has not said that it is retired."""
    db, course = ledger.context.db, ledger.course
    lists = [json.loads(content) for (content,) in db.execute("select content from plugin_mappings")]
    states = {
        mapping.get("state") for sent in lists for mapping in sent["mappings"] if str(mapping["id"]) == str(course.id)
    }
    is_retired = bool(states) and states <= RETIRED_STATES
    return not course.is_hidden and not is_retired and is_enrolled(db, course.id, ledger.user)
