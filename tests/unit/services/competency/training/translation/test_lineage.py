"""Which completion in the LMS is a removed one that has come back."""

from datetime import date, datetime

import pytest

from services.competency.training.translation.decision import Decision
from services.competency.training.translation.lineage import Lineage
from services.competency.training.translation.lms_records import LmsRecord
from services.competency.training.translation.provenance import Provenance
from services.competency.training.translation.training_records import Completion
from shared.facts import Version

DAY = "2026-01-05"
TRAINING = {"version": Version("F1", 1, 1), "certification": "SGA", "competence_id": "2", "achieved_on": DAY}


@pytest.mark.parametrize(("origin", "is_copy"), [("bridge", True), ("lms", False)])
def test_another_records_training_does_not_revive_a_removed_completion_of_its_day(origin, is_copy):
    own = Provenance(day=DAY, identity="own", completion="own")
    removed = Decision("lms", "own|2", "removed", provenance=own, **TRAINING)
    shared = Decision("esr", "shared-1", "older", provenance=Provenance(shared_from="999-3"), **TRAINING)
    lineage = Lineage({item.identity: item for item in (removed, shared)})
    completion = Completion(
        reference="", user_idnumber="999-4", certification_idnumber="SGA", completed_at=datetime.fromisoformat(DAY)
    )
    record = LmsRecord(None, completion, date.fromisoformat(DAY), origin)
    is_revived = lineage.assign_identities([record])[completion.key] == "own"
    assert (lineage.is_copy(record), is_revived) == (is_copy, not is_copy)
