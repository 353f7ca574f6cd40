"""A stateful test of dead letters: nothing is lost or applied twice, and the audit is complete.

It runs two replicas of ``console`` and one fake record service. The model tracks the records sent and the operators'
actions; after each history, the dead letters, applied records and audit are compared with it.
"""

import asyncio
from collections import Counter
from collections.abc import Coroutine, Mapping
from typing import Any

from hypothesis import HealthCheck, settings
from hypothesis import strategies as st
from hypothesis.stateful import (
    RuleBasedStateMachine,
    initialize,
    invariant,
    precondition,
    rule,
    run_state_machine_as_test,
)

from services.console.domain import DeadLetterError
from services.console.runs.planning import RunOptions
from tests.service.console.dead_letters.rig import ALL_OPEN, VPD, DeadLetterRig, KilledError, record, running_rig

replica = st.sampled_from([0, 1])
crash_point = st.sampled_from(["", "", "", "before", "after"])
person = st.sampled_from(["1", "2", "3"])
pick = st.integers(0, 30)


class DeadLetterMachine(RuleBasedStateMachine):
    """Dead letters, edits, replays, plans, failures, crashes and duplicates, on two replicas."""

    database: str
    passwords: Mapping[str, str]
    loop: asyncio.AbstractEventLoop

    def __init__(self) -> None:
        super().__init__()
        self.rig_context = running_rig(self.database, self.passwords, replicas=2)
        self.rig: DeadLetterRig = self.run_sync(self.rig_context.__aenter__())
        self.lines = 1
        self.person_by_line: dict[int, str] = {}
        self.expected_actions: Counter[tuple[str, str]] = Counter()
        self.plans: list[int] = []

    def run_sync(self, coroutine: Coroutine[Any, Any, Any]) -> Any:
        return self.loop.run_until_complete(coroutine)

    def teardown(self) -> None:
        try:
            self.run_sync(self._check_final_state())
        finally:
            self.run_sync(self.rig_context.__aexit__(None, None, None))

    @initialize(who=person)
    def begin(self, who: str) -> None:
        self.arrive(who, 2, 0)

    @rule(who=person, number=st.integers(1, 6), by=replica)
    def arrive(self, who: str, number: int, by: int) -> None:
        """Records arrive with an invalid last name."""
        messages = []
        for _ in range(number):
            self.lines += 1
            messages.append(record(self.lines, "N!", person_id=who))
            self.person_by_line[self.lines] = who
        previous_rule, self.rig.owner.error_code_for = self.rig.owner.error_code_for, lambda fields: "R103"
        self.run_sync(self.rig.owner.handle(messages))
        self.rig.owner.error_code_for = previous_rule
        self.run_sync(self.rig.deliver(by))

    @rule(at=pick, name=st.sampled_from(["Good", "N!", "Other"]), by=replica)
    def edit(self, at: int, name: str, by: int) -> None:
        letter = self._letter(at)
        result = self._try(
            self.rig.replicas[by].operator("ann").edit(VPD, letter, {"last_name": name}, "edited"), by, ""
        )
        if result:
            self.expected_actions[letter, "edit"] += 1

    @rule(at=pick, by=replica, dies=crash_point)
    def replay(self, at: int, by: int, dies: str) -> None:
        letter = self._letter(at)
        before = self.run_sync(self.rig.row(letter)).replay
        self._try(self.rig.replicas[by].operator("ann").replay(VPD, letter, "again"), by, dies)
        if self.run_sync(self.rig.row(letter)).replay > before:
            self.expected_actions[letter, "replay"] += 1

    @rule(at=pick, by=replica)
    def discard(self, at: int, by: int) -> None:
        letter = self._letter(at)
        if self._try(self.rig.replicas[by].operator("bob").discard(VPD, letter, "no use"), by, "") is not False:
            self.expected_actions[letter, "discard"] += 1

    @rule(at=pick, by=replica)
    def undo(self, at: int, by: int) -> None:
        letter = self._letter(at)
        if self._try(self.rig.replicas[by].operator("bob").undo(VPD, letter, "it was"), by, "") is not False:
            self.expected_actions[letter, "undo"] += 1

    @rule(canary=st.integers(1, 3), insist=st.booleans())
    def plan(self, canary: int, insist: bool) -> None:
        options = RunOptions(canary=canary, allowed_percent=50, insist=insist)
        result = self._try(self.rig.planner.plan(VPD, "replay", ALL_OPEN, "ann", "all", options), 0, "")
        if result:
            self.plans.append(result.operation)
            self.run_sync(self.rig.planner.start(VPD, result.operation, "ann", "go"))

    @precondition(lambda self: self.plans)
    @rule(at=pick, action=st.sampled_from(["pause", "resume", "stop"]))
    def decide(self, at: int, action: str) -> None:
        number = self.plans[at % len(self.plans)]
        self._try(getattr(self.rig.planner, action)(VPD, number, "bob", "why"), 0, "")

    @rule(by=replica, dies=crash_point)
    def run_some(self, by: int, dies: str) -> None:
        self._try(self.rig.replicas[by].runner.run(), by, dies)

    @rule(by=replica)
    def deliver(self, by: int) -> None:
        self.run_sync(self.rig.deliver(by))

    @rule(by=replica, at=pick)
    def again(self, by: int, at: int) -> None:
        """The broker redelivers an old message."""
        if self.rig.broker.published:
            old = self.rig.broker.published[at * 7 % len(self.rig.broker.published)]
            self.run_sync(self.rig.broker.publish([old]))
            self.rig.broker.published.pop()
            self.run_sync(self.rig.deliver(by))

    @rule(mended=st.booleans())
    def release(self, mended: bool) -> None:
        """Deploy a release of the record service that either fixes the error or does not."""
        self.rig.owner.error_code_for = lambda fields: "" if mended else "R103" if "!" in fields["last_name"] else ""

    @rule()
    def sweep(self) -> None:
        for console in self.rig.replicas:
            self.run_sync(console.work.outbox.sweep(age=0))

    @invariant()
    def nothing_is_applied_twice_and_nothing_older_over_newer(self) -> None:
        lines = [line for _, line in self.rig.owner.applied]
        assert len(set(lines)) == len(lines)
        for who, (version, _) in self.rig.owner.stored.items():
            assert version[1] == max(line for line in lines if self.person_by_line[line] == who)

    @invariant()
    def every_record_that_failed_is_a_letter(self) -> None:
        assert len(self.run_sync(self.rig.states())) == self.lines - 1 or any(self.rig.broker.queues.values())

    def _letter(self, at: int) -> str:
        return record(2 + at % (self.lines - 1), "").message_id

    def _try(self, coroutine: Coroutine[Any, Any, Any], by: int, dies: str) -> Any:
        """Run an action with an optional crash. Return False if it was refused or crashed."""
        self.rig.replicas[by].set_crash_point(dies)
        try:
            return self.run_sync(coroutine)
        except (DeadLetterError, KilledError):
            return False
        finally:
            self.rig.replicas[by].set_crash_point("")

    async def _check_final_state(self) -> None:
        """Run until idle with the record service fixed, then compare the result with the model."""
        rig = self.rig
        rig.owner.error_code_for = lambda fields: ""
        for console in rig.replicas:
            await console.work.outbox.sweep(age=0)
        await rig.run_until_idle()
        states = await rig.states()
        assert set(states) == {record(line, "").message_id for line in range(2, self.lines + 1)}
        assert set(states.values()) <= {"open", "resolved", "discarded"}
        outcomes = {line: rig.owner._block(record(line, "")).get(line).fate for line in range(2, self.lines + 1)}
        for line, outcome in outcomes.items():
            letter = record(line, "").message_id
            if states[letter] == "resolved":
                assert outcome.settled
            if states[letter] == "open":
                assert not outcome.settled
        await self._check_audit(states)

    async def _check_audit(self, states: Mapping[str, str]) -> None:
        audit_events = await self.rig.audit()
        counted = Counter(
            (event["letter"], event["action"]) for event in audit_events if event["letter"] and not event["operation"]
        )
        assert counted == +self.expected_actions
        for letter in states:
            row = await self.rig.row(letter)
            action_counts = Counter(event["action"] for event in audit_events if event["letter"] == letter)
            assert (action_counts["replay"], action_counts["edit"]) == (row.replay, row.edits)
            assert {
                message.replay for message in self.rig.broker.sent_records() if message.message_id == letter
            } == set(range(1, row.replay + 1))


def test_no_history_loses_a_letter_or_applies_one_twice(database: str, passwords: Mapping[str, str]) -> None:
    loop = asyncio.new_event_loop()
    DeadLetterMachine.database, DeadLetterMachine.passwords, DeadLetterMachine.loop = database, passwords, loop
    try:
        run_state_machine_as_test(
            DeadLetterMachine,
            settings=settings(
                max_examples=min(12, settings.default.max_examples),  # type: ignore[union-attr]
                stateful_step_count=25,
                deadline=None,
                suppress_health_check=list(HealthCheck),
            ),
        )
    finally:
        loop.close()
