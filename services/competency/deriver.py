"""Derives each person's decisions from their facts and publishes the changes, within a unit of work.

Rows are always locked in the same order: mapping versions, the queue, people.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from collections.abc import Mapping as Dictionary
from typing import Final

from services.competency import queue, store
from services.competency.announce import announce, fate_of
from services.competency.compliance import store as compliance
from services.competency.compliance.holdings import held_by
from services.competency.domain import Catalogue, Decision, decide
from services.competency.mappings import versions
from services.competency.meaning.towards_esr import Brought
from services.competency.store import Held, PersonKey
from shared.accounting import Fate
from shared.clock import Clock
from shared.config import BridgeConfig
from shared.config.mappings import MappingSet, from_json, of_config
from shared.db.facts import FactStore
from shared.db.unit import Unit
from shared.errors import DecisionError
from shared.events import Cause, MappingMissing
from shared.facts import Fact, newest

OF_THE_LMS: Final = ("completion", "certification")
"""Entities whose files are numbered separately from ESR's."""

NO_CAUSE: Final = Cause("", "", 0)

Mappings = Dictionary[str, MappingSet]
"""The active mappings of each trust."""


class Deriver:
    """Derives decisions for people under the active mappings."""

    def __init__(self, config: BridgeConfig, facts: FactStore, clock: Clock) -> None:
        self._config = config
        self._facts = facts
        self._clock = clock

    def said_in_bridge_yaml(self, vpd: str) -> MappingSet:
        """Return the mappings currently in ``bridge.yaml``."""
        trust = self._config.last_said_of(vpd)
        return of_config(trust.mappings if trust else ())

    async def hold(self, unit: Unit, vpds: Iterable[str]) -> dict[str, MappingSet]:
        """Return the active mappings of these trusts, locked until the unit of work ends."""
        held = await versions.hold(unit.connection, vpds)
        return {vpd: await self.content(unit, vpd, number) for vpd, number in held.items()}

    async def content(self, unit: Unit, vpd: str, number: int) -> MappingSet:
        """Return the mappings of a version. Raises DecisionError if it does not exist."""
        if number == versions.BRIDGE_YAML:
            noted = await versions.configured(unit.connection, [vpd])
            return from_json(noted[vpd], stored=True) if vpd in noted else self.said_in_bridge_yaml(vpd)
        row = await versions.version(unit.connection, vpd, number)
        if row is None:
            raise DecisionError(f"there is no version {number} of the mappings")
        return from_json(row.content, stored=True)

    async def catalogue(self, unit: Unit, vpd: str, mappings: MappingSet) -> Catalogue:
        """Return a trust's competences and certifications, combined with these mappings."""
        return await store.catalogue(unit.connection, vpd, mappings)

    async def people(self, unit: Unit, mappings: Mappings, concerned: Dictionary[PersonKey, Cause]) -> None:
        """Derive decisions for these people, publish the changes and record the outcomes of parked lines."""
        if not concerned:
            return
        states = await store.lock(unit.connection, concerned)
        facts = await self._facts.live(unit.connection, states)
        before = await store.decisions(unit.connection, states)
        trusts, day = sorted({vpd for vpd, _ in states}), self._clock.today()
        catalogues = {vpd: await self.catalogue(unit, vpd, mappings[vpd]) for vpd in trusts}
        withdraws = {vpd: said.on_removal == "withdraw" for vpd, said in mappings.items()}
        changed: list[tuple[PersonKey, Held]] = []
        gone: list[tuple[PersonKey, Decision]] = []
        unmapped: dict[tuple[str, str], Cause] = {}
        holdings = {}
        for key, known in states.items():
            held, mine = before.get(key, {}), facts.get(key, ())
            if not held and not mine:  # no training facts now or in the past
                continue
            said = said_of(held)
            before_now = said | withdrawn_from_esr(held)
            decided = decide(known, mine, catalogues[key[0]], before_now, day, brought_by_us(held))
            holdings[key] = held_by(mine, catalogues[key[0]], decided)
            cause = _newer(concerned[key], mine)
            for identity, decision in decided.items():
                changed += _change(unit, key, decision, held.get(identity), cause, withdraws[key[0]])
                if decision.why == "unmapped":
                    unmapped.setdefault((key[0], decision.competence_name), cause)
            mirrored = {one.mirrored for one in decided.values() if one.verdict == "mirror"}
            for identity, decision in said.items():
                if identity not in decided:
                    gone.append((key, decision))
                    if decision.verdict != "mirror" or decision.mirrored not in mirrored:
                        why = _withdrawal(decision, decided) or cause
                        announce(unit, key, None, decision, held[identity].revision + 1, why, withdraws[key[0]])
                    _settle_old_line(unit, key[0], decision)
        await store.save(unit.connection, changed)
        await store.remove(unit.connection, gone)
        await compliance.keep(unit.connection, holdings)
        await _tell_missing(unit, unmapped)


def said_of(held: Dictionary[tuple[str, str], Held]) -> dict[tuple[str, str], Decision]:
    """Return the decisions that have not been removed."""
    return {identity: one.decision for identity, one in held.items() if one.decision.verdict != "removed"}


def withdrawn_from_esr(held: Dictionary[tuple[str, str], Held]) -> dict[tuple[str, str], Decision]:
    """Return completions sent to ESR and later withdrawn by the LMS. ESR's copies came from the bridge."""
    gone = {identity: one.decision for identity, one in held.items() if one.decision.verdict == "removed"}
    return {
        identity: one for identity, one in gone.items() if one.source == "lms" and one.competence_id and not one.why
    }


def brought_by_us(held: Dictionary[tuple[str, str], Held]) -> Brought:
    """Return the achievement dates that the bridge has ever written to the LMS, by certification.

    The LMS retains them when ESR deletes the source record. They must never be sent to ESR as new completions.
    """
    found: dict[str, set[str]] = defaultdict(set)
    for one in (held_.decision for held_ in held.values() if held_.decision.source == "esr"):
        stood = one.verdict == "removed" and not one.why and not one.completed_at
        if one.certification and (one.verdict == "certification" or stood):
            found[one.certification].add(one.achieved_on)
    return found


def _withdrawal(gone: Decision, decided: Dictionary[tuple[str, str], Decision]) -> Cause | None:
    """Return the LMS file that withdrew a completion, if that is why the decision was removed."""
    for one in decided.values():
        if one.verdict == "withdrawn" and gone.key.startswith(f"{one.key}|"):
            return Cause("lms", one.version.file, one.version.file_no)
    return None


async def _tell_missing(unit: Unit, unmapped: Dictionary[tuple[str, str], Cause]) -> None:
    """Publish one event per competence that people hold and no mapping covers. Counts come from the API."""
    for vpd, name in await queue.newly_missing(unit.connection, unmapped):
        unit.emit(MappingMissing(vpd=vpd, cause=unmapped[vpd, name], kind="competence", name=name), "competence", name)


def _change(
    unit: Unit, key: PersonKey, decision: Decision, held: Held | None, cause: Cause, withdraws: bool
) -> list[tuple[PersonKey, Held]]:
    """Publish a decision and record its line's outcome. Return it for storing if it is new or changed."""
    waited = fate_of(decision)
    line = (key[0], decision.version.file, decision.version.line)
    before = held.decision if held and held.decision.verdict != "removed" else None
    if waited is not None and (before != decision or unit.settles(*line)):
        unit.settle(*line, waited)
    if before is not None and before.verdict.startswith("parked"):
        if waited is None and before.version == decision.version:
            unit.settle(*line, Fate.APPLIED)
        elif before.version != decision.version:
            _settle_old_line(unit, key[0], before)
    if held is not None and before == decision:
        return []
    revision = held.revision if held else 0
    if before is None or before.content != decision.content:
        revision += 1
        announce(unit, key, decision, before, revision, cause, withdraws)
    return [(key, Held(decision, revision))]


def _settle_old_line(unit: Unit, vpd: str, before: Decision) -> None:
    """Mark a parked line as superseded by a newer record or a deletion."""
    if before.verdict.startswith("parked"):
        unit.settle(vpd, before.version.file, before.version.line, Fate.SUPERSEDED)


def _newer(cause: Cause, facts: Sequence[Fact]) -> Cause:
    """Return the barrier for a person's decisions: the newest ESR file that they derive from."""
    version = newest([fact for fact in facts if fact.entity not in OF_THE_LMS])
    return cause if cause.file_no >= version.file_no else Cause("feed", version.file, version.file_no)
