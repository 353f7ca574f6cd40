"""Lists what some events would do, by storing them in a trial and taking the night's steps up to ``admit``."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date

from services.outbound.holds.gate import admit
from services.outbound.holds.trust_holds import TrustHolds
from services.outbound.model.accounts import AccountRow, MatchState
from services.outbound.model.changes import AccountChange, SiteAbilities
from services.outbound.model.completions import CompletionCase, CompletionKey
from services.outbound.model.copies import DeliveryEvent, DeliveryRow
from services.outbound.rules.accounts.account_changes import decide_account
from services.outbound.rules.to_lms.training import TrainingChange, decide_withdrawals, decide_write, is_due
from services.outbound.store.accounts import people_store
from services.outbound.store.event_store import store_events
from services.outbound.store.to_esr import completion_store
from services.outbound.store.to_esr.confirmation_store import COMPLETION_EVENTS
from services.outbound.store.to_lms import delivery_store
from services.outbound.to_esr.file_builder import CompletionFileBuilder
from shared import events
from shared.config import TrustConfig
from shared.contracts.lms.effects import Destination, Effect, Result
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.esr.profile import load_profile
from shared.lms.product import Capability
from shared.lms.writer_port import Certification

_Key = tuple[str, str]
"""A person ID and the key of a delivery."""


class EventPreview:
    """Describes the work that events leave in ``trial``, as it would be done once the trust is live."""

    def __init__(self, work: UnitOfWorkFactory, trust: TrustConfig, trial: UnitOfWork) -> None:
        self._trust = trust.model_copy(update={"mode": "live"})
        self._vpd = trust.vpd
        self._now = work.clock.now()
        self._today = work.clock.today()
        self._connection = trial.connection
        self._holds = TrustHolds(work, self._trust, is_preview=True, trial=trial)

    async def list_effects(self, received: Sequence[events.Event]) -> list[Effect]:
        """Store the events, and return what the LMS and ESR would receive."""
        people = {event.person.person_id for event in received if isinstance(event, events.PersonEvent)}
        deliveries = {(event.person_id, event.key) for event in received if isinstance(event, DeliveryEvent)}
        completions = {(event.person_id, event.key) for event in received if isinstance(event, COMPLETION_EVENTS)}
        shown = await delivery_store.load_shown_terms(self._connection, self._vpd, deliveries)
        await store_events(self._connection, received, {self._vpd: self._trust.accounts}, self._now)
        return [
            *await self._try_accounts(people),
            *await self._try_deliveries(deliveries, shown),
            *await self._try_completions(completions),
        ]

    async def _try_accounts(self, people: Collection[str]) -> list[Effect]:
        steps: list[AccountChange] = []
        for row in await people_store.load_accounts(self._connection, self._vpd, people):
            decision = decide_account(self._trust, _assume_matched(row), SiteAbilities(), self._today)
            steps += [step for step in decision.steps if step.operation != "update_account"]
        admitted = await admit(self._holds, steps)
        effects = [Effect("accounts", "held", step.person_id) for step in admitted.waiting]
        for step in admitted.changes:
            result: Result = "lose" if step.operation == "suspend" else "gain"
            effects.append(Effect("accounts", result, step.person_id))
        return effects

    async def _try_deliveries(self, keys: Collection[_Key], shown: Mapping[_Key, tuple[str, str]]) -> list[Effect]:
        if not keys or self._trust.lms.learning_driver is None:
            return []
        owners = {person_id for person_id, _ in keys}
        accounts = await delivery_store.load_account_uses(self._connection, self._vpd, owners, self._today)
        rows = {}
        for row in await delivery_store.load_due_deliveries(self._connection, self._vpd, owners):
            if (row.person_id, row.key) in keys:
                is_merged = accounts.get(row.person_id) == "merged"
                rows[row.person_id, row.key] = replace(row, is_merged=True) if is_merged else row
        known = await delivery_store.load_known_training(self._connection, self._vpd, list(rows.values()))
        changes: list[TrainingChange] = []
        for row in rows.values():
            if row.delivery.withdrawals:
                retired = decide_withdrawals(self._vpd, row, known)
                changes += [change for change in retired if change.before in row.delivery.written]
            is_news = is_due(row, self._today) and not self._is_shown(row, shown.get((row.person_id, row.key)))
            if is_news and (write := decide_write(self._vpd, row, known)):
                changes.append(write)
        admitted = await admit(self._holds, changes)
        effects = [_describe_training(rows[item.person_id, item.key], item, "held") for item in admitted.waiting]
        for change in admitted.changes:
            row = rows[change.person_id, change.key]
            result = self._find_result(row, change) if change.person_id in accounts else "unsent"
            effects.append(_describe_training(row, change, result))
        return list(_join_corrections(effects))

    def _is_shown(self, row: DeliveryRow, terms: tuple[str, str] | None) -> bool:
        """Whether writing a copy again would leave the LMS as it is."""
        copy = row.get_copy(row.delivery.kind)
        if terms is None or copy not in row.delivery.written:
            return False
        name, expiry = terms
        has_same_expiry = expiry == str(row.content.get("expires_on", ""))
        if copy.certification:
            return has_same_expiry or Capability.OWN_EXPIRY in self._trust.lms.learning_capabilities
        return has_same_expiry and name == str(row.content["competence_name"])

    def _find_result(self, row: DeliveryRow, change: TrainingChange) -> Result:
        if change.operation.startswith("withdraw"):
            is_uploaded = Capability.MANUAL_UPLOAD in self._trust.lms.learning_capabilities
            return "by_hand" if is_uploaded else "lose"
        return "corrected" if row.get_copy(row.delivery.kind) in row.delivery.written else "gain"

    async def _try_completions(self, keys: Collection[CompletionKey]) -> list[Effect]:
        profile = load_profile(self._trust.profile)
        if not keys or profile.completion_kind is None:
            return []
        builder = CompletionFileBuilder(self._trust, profile, profile.completion_kind)
        cases = await completion_store.load_cases(self._connection, self._trust, self._today, sorted(keys), builder.esr)
        effects = []
        for case in cases:
            if result := _find_esr_result(builder, case, self._today):
                content = case.desired.content
                names = (content.competence_name, case.event_data.get("certification", ""), content.competence_id)
                effects.append(Effect("to-esr", result, case.person_id, *names))
        return effects


def _assume_matched(row: AccountRow) -> AccountRow:
    """Only the LMS knows whether a newcomer has an account already. Either way, they get one."""
    return row if row.seen else replace(row, matched=MatchState.NEW)


def _describe_training(row: DeliveryRow, change: TrainingChange, result: Result) -> Effect:
    record = change.after
    certification = record.certification if isinstance(record, Certification) else ""
    direction: Destination = "to-lms" if certification else "evidence"
    return Effect(direction, result, row.person_id, row.content["competence_name"], certification)


def _join_corrections(effects: Sequence[Effect]) -> Iterator[Effect]:
    """A copy that is withdrawn and written again with another day is one correction."""
    found = set(effects)
    for effect in effects:
        is_half = effect.result in ("gain", "lose")
        if is_half and {effect._replace(result="gain"), effect._replace(result="lose")} <= found:
            yield effect._replace(result="corrected")
        else:
            yield effect


def _find_esr_result(builder: CompletionFileBuilder, case: CompletionCase, today: date) -> Result | None:
    """Look past what only delays a record: ESR's answer to the last one, and a day that has yet to come."""
    items = tuple(replace(item, state="confirmed") if item.is_open else item for item in case.items)
    case = replace(case, items=items, desired=replace(case.desired, awaits_withdrawal=False))
    step = builder.preview(case, today)
    if step.waits_for == "day" and step.look_on:
        step = builder.preview(case, step.look_on)
    if step.waits_for == "approval":
        return "unsent" if case.is_kept_back else "held"
    if step.change == "withdrawal" and not case.desired.is_active:
        return "lose"
    if step.change:
        return "gain" if step.change in ("new", "resend") else "corrected"
    if step.tasks:
        return "by_hand"
    return "unsent" if step.state in ("withheld", "unsendable", "rejected") and case.desired.is_active else None
