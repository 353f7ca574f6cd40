"""Previews a restriction by the steps that follow its approval: derive everyone, review, then move those who may."""

from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Final

from services.people import restriction_store
from services.people.derivation.restriction import Restriction
from services.people.derivation.result import DerivationRules
from services.people.derivation.scope import ASKED, VACANT, PostHolder, Standing
from services.people.deriver import PersonDeriver
from services.people.restriction_hold import Question
from services.people.schema import SCHEMA
from services.people.scope_reviewer import describe_people, list_staff, review_people
from services.people.store import PersonKey
from shared.common.approvals import PreviewedApprovals
from shared.common.counts import format_count
from shared.contracts.lms.effects import Effects
from shared.contracts.staff.people import RestrictionEffect
from shared.db.facts import FactStore
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.events.terms import NO_CAUSE
from shared.network.service_client import ServiceClient
from shared.platform.previews import EventTrial

PEOPLE_PER_PAGE: Final = 500


@dataclass(frozen=True, slots=True)
class RestrictionPreview:
    """Who would move, keyed by ``<state> to <state>``, and what the LMS would then receive."""

    moves: dict[str, RestrictionEffect] = field(default_factory=dict)
    effects: Effects | None = None

    def describe(self) -> list[str]:
        """Return the effects as sentences."""
        return self.effects.describe() if self.effects else []


class RestrictionPreviewer:
    """Makes previews, and remembers whom each has shown as leaving, so that approving it approves that."""

    def __init__(self, work: UnitOfWorkFactory, deriver: PersonDeriver, client: ServiceClient) -> None:
        self._work = work
        self._deriver = deriver
        self._client = client

    async def preview(self, vpd: str, question: Question, states: Mapping[str, str], limit: int) -> RestrictionPreview:
        """Return what approving would do today. ``states`` are those of the applied restriction's values."""
        if not question.exists:
            return RestrictionPreview()
        if not question.is_change:
            states = {key: VACANT if state == ASKED else state for key, state in states.items()}
        restriction = Restriction(question.proposed)
        movers, waiting = await self._find_movers(vpd, restriction, states)
        keys, approvals = sorted(movers), PreviewedApprovals()
        moves: dict[str, list[str]] = defaultdict(list)
        messages = []
        async with EventTrial(self._client, vpd) as outbound:
            for first in range(0, len(keys), PEOPLE_PER_PAGE):
                causes = dict.fromkeys(keys[first : first + PEOPLE_PER_PAGE], NO_CAUSE)
                async with self._work.trial() as trial:
                    rules = await self._lock_rules(trial, vpd, restriction)
                    rows = await self._deriver.update_people(trial, rules, causes, approvals)
                for key in causes:
                    state = "in scope after a full file" if rows[key].needs_details else rows[key].person.state
                    if state != movers[key]:
                        moves[f"{movers[key]} to {state}"].append(key[1])
                messages += trial.messages
                await outbound.send_if_many(messages)
            effects = Effects.count(await outbound.finish(messages), limit)
        async with self._work.engine.begin() as connection:
            await restriction_store.save_shown(connection, vpd, approvals.digests)
        if waiting:
            people = format_count(waiting, "person keeps", "people keep")
            effects.notes.append(f"A value matches nobody, so {people} their standing until you approve that too.")
        counted = {move: RestrictionEffect(people=len(ids), person_ids=ids[:limit]) for move, ids in moves.items()}
        return RestrictionPreview(counted, effects)

    async def _find_movers(
        self, vpd: str, restriction: Restriction, states: Mapping[str, str]
    ) -> tuple[dict[PersonKey, str], int]:
        """Return the present state of those whose scope would change, and how many would wait for an answer."""
        day = self._work.clock.today()
        async with self._work.reading() as connection:
            rows = await list_staff(connection, vpd)
        movers, people = {}, list[PostHolder]()
        for first in range(0, len(rows), PEOPLE_PER_PAGE):
            page = rows[first : first + PEOPLE_PER_PAGE]
            before = {(vpd, row.person_id): Standing(row.state, row.scope_change) for row in page}
            async with self._work.trial() as trial:
                rules = await self._lock_rules(trial, vpd, restriction)
                live = await FactStore(SCHEMA).load_live(trial.connection, before)
                facts = {key: live.get(key, []) for key in before}
                derived = await self._deriver.derive_people(trial, rules, facts, day, before)
                after = {key: Standing(item.person.state, item.scope_change) for key, item in derived.items()}
                people += await describe_people(trial.connection, after, facts, day)
            for key, item in derived.items():
                if item.scope_change or item.needs_details or item.person.state != before[key].state:
                    movers[key] = before[key].state
        async with self._work.reading() as connection:
            waiting = (await review_people(connection, vpd, restriction.targets, states, people)).waiting
        return {key: state for key, state in movers.items() if key[1] not in waiting}, len(waiting)

    async def _lock_rules(self, trial: UnitOfWork, vpd: str, restriction: Restriction) -> dict[str, DerivationRules]:
        rules = await self._deriver.lock_rules(trial, [vpd])
        return rules | {vpd: replace(rules[vpd], restriction=restriction)}
