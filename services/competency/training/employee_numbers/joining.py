"""Gives facts to the holder of their employee number, on arrival or once ESR has sent that person.

Until then they are stored under their reference, and are parked like those of any unknown person.
"""

from typing import Final

from msgspec.structs import replace

from services.competency.training.derivation.deriver import DecisionDeriver
from services.competency.training.employee_numbers import store as numbers
from services.competency.training.store import people as store
from services.competency.training.translation.lms_records import NAMED_AS
from shared.accounting import Fate
from shared.common.number_references import PREFIX, hide_number
from shared.db.facts import FactStore
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.events.terms import NO_CAUSE
from shared.facts import Fact
from shared.platform.erasure.screening import ERASED_OUTCOME
from shared.records import Batch, Record

NUMBERS_PER_TRANSACTION: Final = 200

_FACTS: Final = FactStore(store.SCHEMA)


async def join_batch(work: UnitOfWorkFactory, batch: Batch) -> list[Record]:
    """Join a batch's facts. Remove and return the records of erased people."""
    references = {(fact.vpd, fact.owner) for _, fact in batch.facts if fact.owner.startswith(PREFIX)}
    if not references:
        return []
    async with work.reading() as connection:
        holders = await numbers.find_holders(connection, references)
    kept, erased = [], []
    for record, fact in batch.facts:
        holder = holders.get((fact.vpd, fact.owner))
        if holder == numbers.ERASED:
            erased.append(record)
        else:
            kept.append((record, _give_to(holder, fact) if holder else fact))
    batch.facts = kept
    return erased


async def join_waiting(work: UnitOfWorkFactory, deriver: DecisionDeriver) -> int:
    """Join some of the facts whose holder has become known. Return how many numbers they had."""
    async with work.unit() as uow:
        holders = await numbers.find_new_holders(uow.connection, NUMBERS_PER_TRANSACTION)
        if not holders:
            return 0
        people = {(vpd, holder) for (vpd, _), holder in holders.items() if holder != numbers.ERASED}
        rules = await deriver.lock_mappings(uow, {vpd for vpd, _ in holders})
        await store.lock_people(uow.connection, [*holders, *people])
        joined = []
        stored = await store.load_decisions(uow.connection, holders)
        for reference, holder in sorted(holders.items()):
            # The line that waited may be an earlier one than the fact's, if an export has repeated the row.
            for entry in stored.get(reference, {}).values():
                if entry.decision.verdict == "parked_person":
                    waiting = entry.decision.version
                    uow.set_outcome(reference[0], waiting.file, waiting.line, Fate.SUPERSEDED)
            for fact in await numbers.take_facts(uow.connection, reference):
                if holder == numbers.ERASED:
                    uow.set_outcome(fact.vpd, fact.version.file, fact.version.line, ERASED_OUTCOME)
                else:
                    joined.append(_give_to(holder, fact))
        for fact, result in zip(joined, await _FACTS.save(uow.connection, joined), strict=True):
            uow.set_outcome(fact.vpd, fact.version.file, fact.version.line, result.fate)
        await deriver.derive_people(uow, rules, dict.fromkeys(people, NO_CAUSE))
    return len(holders)


def _give_to(holder: str, fact: Fact) -> Fact:
    account = f"{fact.vpd}-{holder}"
    key = account + fact.key.removeprefix(f"{fact.vpd}-{fact.owner}")
    data = fact.data | {"user_idnumber": account}
    if fact.entity == "certification":  # a report's row under another ID number comes and goes by itself
        data[NAMED_AS] = hide_number(fact.owner)
        key = f"{key}|{data[NAMED_AS]}"
    return replace(fact, key=key, owner=holder, data=data)
