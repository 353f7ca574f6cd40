"""Whatever the order, repeats or timing, accounts end up as if the history had been replayed in order.

``make histories`` runs a million steps; by default there are a few thousand.
"""

import asyncio
import os
import sys
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from datetime import timedelta
from itertools import count
from pathlib import Path
from pprint import pformat
from random import Random
from typing import Any, ClassVar

import pytest
from hypothesis import HealthCheck, Phase, seed, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, rule, run_state_machine_as_test
from sqlalchemy.engine import make_url
from sqlalchemy.ext.asyncio import AsyncEngine

from shared.db.engine import make_engine
from shared.db.migrate import login
from shared.messaging.message import Message
from tests.service.people.histories import (
    FIRST_DAY,
    HistoryFile,
    Stage,
    accounts_match,
    check_learning,
    finish,
    last_file,
    random_file,
    replay_in_order,
)

STEPS = int(os.environ.get("ESRBRIDGE_TEST_STEPS", "800"))
SEED = int(os.environ.get("ESRBRIDGE_TEST_SEED", "0"))
PROGRESS_STEPS = 10_000
"""Steps between progress reports in a long run."""
RULES_PER_EXAMPLE = 100
"""Rules in an example; most handle several messages or events, and each of those is a step."""

BATCH_SIZES = (3, 20, 100)
"""Batch sizes to choose from."""
ALL_PHASES = tuple(Phase)
"""A failing history is shrunk, which takes minutes, unless ``ESRBRIDGE_TEST_SHRINK`` is 0."""
PARTS = int(os.environ.get("ESRBRIDGE_TEST_PARTS", "1"))
"""Number of parts in a long run; each can run in its own process."""

seeds = st.integers(0, 2**32 - 1)


@dataclass
class SharedState:
    """State shared by all examples: the event loop, database engines, a folder and the step count."""

    runner: asyncio.Runner
    engines: Mapping[str, AsyncEngine]
    folder: Path
    trusts: Iterator[int]
    steps: int = 0


@pytest.fixture
def world(database: str, passwords: Mapping[str, str], tmp_path: Path) -> Iterator[SharedState]:
    with asyncio.Runner() as runner:
        engines = {}
        for service in ("people", "competency", "outbound"):
            url = make_url(database).set(username=login(service), password=passwords[service])
            engines[service] = make_engine(url.render_as_string(hide_password=False), name="tests", pool=6)
        yield SharedState(runner, engines, tmp_path, count(1000))
        for engine in engines.values():
            runner.run(engine.dispose())


class HistoryMachine(RuleBasedStateMachine):
    """A history that a trust receives out of order and with duplicates, while days pass."""

    world: ClassVar[SharedState]

    @initialize()
    def begin(self) -> None:
        self.files: list[HistoryFile] = []
        self.waiting: dict[str, list[Message]] = {"people": [], "competency": []}
        self.handled: dict[str, list[Message]] = {"people": [], "competency": []}
        self.outbound_handled: list[Message] = []
        self.competency_handled: list[Message] = []
        self.day = FIRST_DAY
        self.stage = self.run_(Stage.open(str(next(self.world.trusts)), self.world.engines, self.world.folder))

    def run_(self, work: Any) -> Any:
        return self.world.runner.run(work)

    @rule(number=seeds)
    def esr_writes_a_file(self, number: int) -> None:
        self._enqueue_file(random_file(Random(number), len(self.files) + 2, self.day))

    def _enqueue_file(self, file: HistoryFile) -> None:
        self.files.append(file)
        for service, waiting in self.waiting.items():
            waiting.extend(file.messages(self.stage.vpd, service))

    @rule(number=seeds, service=st.sampled_from(["people", "competency"]))
    def a_service_handles_some_records(self, number: int, service: str) -> None:
        rng, waiting = Random(number), self.waiting[service]
        rng.shuffle(waiting)
        batch = rng.choice(BATCH_SIZES)
        chosen, waiting[:] = waiting[:batch], waiting[batch:]
        chosen += rng.sample(chosen, rng.randrange(len(chosen) + 1))
        self._handle(service, chosen)

    @rule(number=seeds, service=st.sampled_from(["people", "competency"]))
    def the_broker_delivers_old_records_again(self, number: int, service: str) -> None:
        rng, handled = Random(number), self.handled[service]
        self._handle(service, rng.sample(handled, min(len(handled), rng.randrange(12))))

    @rule(number=seeds)
    def competency_consumes_events(self, number: int) -> None:
        rng, queue = Random(number), self.stage.for_competency
        rng.shuffle(queue)
        batch = rng.choice(BATCH_SIZES)
        chosen, queue[:] = queue[:batch], queue[batch:]
        chosen += rng.sample(self.competency_handled, min(len(self.competency_handled), rng.randrange(4)))
        self.competency_handled += chosen
        if chosen:
            self.run_(self.stage.competency.on_events(chosen))
        self.world.steps += len(chosen)

    @rule(number=seeds)
    def outbound_consumes_events(self, number: int) -> None:
        rng = Random(number)
        queue = self.stage.for_outbound
        rng.shuffle(queue)
        batch = rng.choice(BATCH_SIZES)
        chosen, queue[:] = queue[:batch], queue[batch:]
        chosen += rng.sample(self.outbound_handled, min(len(self.outbound_handled), rng.randrange(8)))
        self.outbound_handled += chosen
        if chosen:
            self.run_(self.stage.outbound.on_events(chosen))
        self.world.steps += len(chosen)

    @rule(number=seeds)
    def files_complete(self, number: int) -> None:
        waiting = {message.file_no for messages in self.waiting.values() for message in messages}
        complete = [file.number for file in self.files if file.number not in waiting]
        rng = Random(number)
        self.run_(self.stage.complete(rng.sample(complete, rng.randrange(len(complete) + 1))))
        self.world.steps += 1

    @rule()
    def outbound_reconciles(self) -> None:
        self.run_(self.stage.reconcile())
        self.world.steps += 1

    @rule(days=st.sampled_from([1, 1, 1, 2, 7, 31, 400]))
    def days_pass(self, days: int) -> None:
        self.day += timedelta(days=days)
        self.stage.set_day(self.day)
        self.world.steps += 1

    @rule()
    def tick(self) -> None:
        self.run_(self.stage.tick())
        self.world.steps += 1

    def _handle(self, service: str, messages: list[Message]) -> None:
        if messages:
            handlers = self.stage.people if service == "people" else self.stage.competency
            self.run_(handlers.on_records(messages))
        self.handled[service] += messages
        self.world.steps += len(messages)

    def teardown(self) -> None:
        if not hasattr(self, "stage"):
            return
        self._enqueue_file(last_file(len(self.files) + 2, self.day))
        for service, waiting in self.waiting.items():
            self._handle(service, waiting)
        numbers = [file.number for file in self.files]
        self.run_(finish(self.stage, numbers))
        reference = self.run_(Stage.open(str(next(self.world.trusts)), self.world.engines, self.world.folder))
        self.run_(replay_in_order(reference, self.files, self.day))
        ours, theirs = self.run_(self.stage.accounts()), self.run_(reference.accounts())
        self.run_(check_learning(self.stage, ours))
        self.run_(check_learning(reference, theirs))
        self.run_(self.stage.site.close())
        self.run_(reference.site.close())
        assert accounts_match(ours, theirs), pformat((ours, theirs))


@pytest.mark.parametrize("part", range(PARTS))
def test_accounts_do_not_depend_on_order_repetition_or_timing(
    world: SharedState, record_property: Callable[[str, object], None], part: int
) -> None:
    HistoryMachine.world = world
    rounds, reported = SEED + part * 1_000_000, 0
    while world.steps < STEPS / PARTS:
        rounds += 1
        if world.steps - reported >= PROGRESS_STEPS:
            reported = world.steps
            print(f"part {part}: {reported} steps, seed {rounds}", file=sys.stderr, flush=True)  # noqa: T201
        run_state_machine_as_test(
            seed(rounds)(HistoryMachine),
            settings=settings(
                max_examples=5,
                stateful_step_count=RULES_PER_EXAMPLE,
                database=None,
                suppress_health_check=list(HealthCheck),
                phases=ALL_PHASES if os.environ.get("ESRBRIDGE_TEST_SHRINK", "1") == "1" else (Phase.generate,),
            ),
        )
    record_property("steps", world.steps)
