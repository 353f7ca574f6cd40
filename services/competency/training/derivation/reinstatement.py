"""Makes a completion count again after an operator has rejected its withdrawal from ESR.

The LMS cannot be relied on to report it again: it may take no writes, or have been restored and see no change.
"""

from collections.abc import Sequence
from datetime import date

from services.competency.training.store import people as store
from services.competency.training.store.people import PersonKey
from services.competency.training.translation.decision import Decision
from services.competency.training.translation.lms_records import find_removal_facts
from shared.db.engine import Connection
from shared.db.facts import FactStore
from shared.events import WithdrawalRejected
from shared.facts import Version


async def reject_removals(
    connection: Connection, fact_store: FactStore, rejections: Sequence[WithdrawalRejected]
) -> set[PersonKey]:
    """Mark the facts that removed these completions, and return the people to derive again.

    A newer line that removes the completion replaces the marked fact, and so applies.
    """
    people = {(rejection.vpd, rejection.person_id) for rejection in rejections}
    decisions = await store.load_decisions(connection, people)
    rejected: list[tuple[PersonKey, Decision]] = []
    for rejection in rejections:
        person = (rejection.vpd, rejection.person_id)
        stored = decisions[person].get(("lms", rejection.key))
        if stored is not None and stored.revision == rejection.revision:  # otherwise it has come back since
            rejected.append((_find_source(person, stored.decision), stored.decision))
    people |= {source for source, _ in rejected}
    facts = await fact_store.load_live(connection, people)
    marked: dict[tuple[str, str, str, str], Version] = {}
    for source, decision in rejected:
        day = (decision.certification, date.fromisoformat(decision.achieved_on))
        marked |= {fact.identity: fact.version for fact in find_removal_facts(facts[source], day)}
    await store.reject_facts(connection, marked)
    return people


def _find_source(person: PersonKey, decision: Decision) -> PersonKey:
    """Return the record whose account had the completion. Another trust's record is for its own operators to decide."""
    vpd, _, person_id = decision.provenance.shared_from.partition("-")
    return (vpd, person_id) if vpd == person[0] else person
