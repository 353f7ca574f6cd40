"""A file's barrier opens once all its events are applied, whatever their order, repeats or replicas.

The counting is real on both sides: ``people`` numbers events, ``ingest`` totals files, and ``outbound`` applies and
counts events. The test decides who gets which message when, what fails, and when the broker loses all its messages.
"""

import asyncio
import os
from collections import defaultdict
from collections.abc import Coroutine, Iterator, Mapping, Sequence
from itertools import count
from random import Random
from typing import Any, ClassVar

import pytest
from hypothesis import HealthCheck, Phase, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, rule, run_state_machine_as_test
from sqlalchemy import text
from sqlalchemy.engine import make_url
from sqlalchemy.ext.asyncio import AsyncEngine

from services.ingest.handlers import FileAccountant
from services.ingest.republish import publish_files
from services.ingest.schema import METADATA as INGEST
from services.outbound.handlers import QUEUE, OutboundHandlers
from services.people.schema import METADATA as PEOPLE
from shared import events
from shared.accounting import Fate
from shared.common.clock import FixedClock
from shared.db.engine import make_engine
from shared.db.migrate import login
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.events import Cause, Person
from shared.messaging.consumer import Consumer, Progress
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.topology import EVENTS, OUTCOMES, RECORDS
from shared.platform.republish.republisher import StateRepublisher
from tests.service.outbound.bench import NOON
from tests.support.trust_settings import build_trust_config

EXAMPLES = max(8, settings.default.max_examples // 10)  # type: ignore[union-attr]
PHASES = tuple(Phase) if os.environ.get("ESRBRIDGE_TEST_SHRINK", "1") == "1" else (Phase.generate,)
REPLICAS = 3
REPUBLISH_PAGE_SIZE = 2

seeds = st.integers(0, 2**32 - 1)


class SimulatedError(Exception):
    """A simulated failure in the middle of a unit of work."""


class BarrierMachine(RuleBasedStateMachine):
    """One trust's files in sequence, and all their messages in flight."""

    engines: ClassVar[Mapping[str, AsyncEngine]]
    loop: ClassVar[asyncio.Runner]
    trusts: ClassVar[Iterator[int]]

    @initialize()
    def begin(self) -> None:
        self.vpd = str(next(self.trusts))
        self.run_(self._clear_republish_requests())
        self.queued_events: list[Message] = []
        self.handled_events: list[Message] = []
        self.queued_outcomes: list[Message] = []
        self.lines: dict[int, list[int]] = {}
        """Each file's lines that have no outcome yet."""
        self.people: dict[str, tuple[int, int]] = {}
        """Each person's latest revision and the file it came from."""
        self.dead_lettered: dict[str, int] = defaultdict(int)
        """Revisions that cannot be applied and are dead-lettered."""
        self.required: dict[int, dict[str, int]] = {}
        """The revisions that must be applied before each file's barrier opens: those published by its last line."""
        broker = MemoryBroker(tap=self._publish)
        self.run_(broker.start())
        factories = {
            name: UnitOfWorkFactory(name, engine, broker, FixedClock(NOON)) for name, engine in self.engines.items()
        }
        self.work = factories["people"]
        self.accountant = FileAccountant(factories["ingest"])
        self.outbound = [OutboundHandlers(factories["outbound"], {}) for _ in range(REPLICAS)]
        self.consumers = [
            Consumer(broker, QUEUE, handlers.on_events, handlers.dead_letter_event) for handlers in self.outbound
        ]
        trusts = [build_trust_config(vpd=self.vpd)]
        self.republishers = {
            "people": StateRepublisher(self.work, broker, trusts, {"people": self._republish_page}, PEOPLE),
            "ingest": StateRepublisher(factories["ingest"], broker, trusts, {"files": publish_files}, INGEST),
        }

    def run_(self, work: Coroutine[Any, Any, Any]) -> Any:
        return self.loop.run(work)

    def _publish(self, message: Message) -> None:
        if message.exchange == OUTCOMES:
            self.queued_outcomes.append(message)
        elif message.exchange == EVENTS:
            self.queued_events.append(message)

    @rule(records=st.integers(1, 6))
    def receive_file(self, records: int) -> None:
        if not self.run_(
            self._fetch_all("SELECT name FROM ingest.files WHERE vpd = :vpd AND status <> 'complete'", "ingest")
        ):
            number = len(self.lines) + 1
            self.lines[number] = list(range(2, records + 2))
            self.run_(self._add_file(number, records))

    @rule(seed=seeds, units=st.integers(1, 3))
    def people_processes_lines(self, seed: int, units: int) -> None:
        """Run several ``people`` workers concurrently. One may fail, leaving its lines unprocessed."""
        rng, number = Random(seed), len(self.lines)
        if not self.lines:
            return
        remaining = self.lines[number]
        rng.shuffle(remaining)
        shares = [[remaining.pop() for _ in range(min(len(remaining), rng.randint(0, 3)))] for _ in range(units)]
        person_ids = [f"{unit}{rng.randrange(3)}" for unit in range(units) for _ in range(rng.randrange(4))]
        changed = [[person_id for person_id in person_ids if person_id.startswith(str(unit))] for unit in range(units)]
        failed = rng.choice([None, None, rng.randrange(units)])
        self.run_(self._process_all(number, shares, changed, failed))
        if failed is not None:
            remaining += shares[failed]
        if not remaining and number not in self.required:
            self.required[number] = {
                person: revision for person, (revision, file_number) in self.people.items() if file_number == number
            }

    @rule(seed=seeds)
    def person_changes_by_date(self, seed: int) -> None:
        """``people`` publishes a change to a person without processing a line of the source file."""
        if self.lines:
            self.run_(self._process(len(self.lines), [], [f"{Random(seed).randrange(3)}1"], fails=False))

    @rule(seed=seeds)
    def ingest_consumes_outcomes(self, seed: int) -> None:
        rng = Random(seed)
        sample = _take_sample(self.queued_outcomes, rng)
        self.run_(self.accountant.on_outcomes([*sample, *rng.sample(sample, len(sample) // 2)]))

    @rule(seed=seeds)
    def outbound_consumes_events(self, seed: int) -> None:
        """Each replica handles a batch concurrently, including some messages that were handled before."""
        rng = Random(seed)
        batches = [_take_sample(self.queued_events, rng) for _ in range(rng.randint(1, REPLICAS))]
        self.handled_events += [message for batch in batches for message in batch]
        batches = [[*batch, *rng.sample(self.handled_events, min(2, len(self.handled_events)))] for batch in batches]
        self.run_(self._consume(batches))

    @rule()
    def outbound_checks_barriers(self) -> None:
        self.run_(self.outbound[0].open_barriers())

    @rule()
    def broker_loses_everything(self) -> None:
        """Every service republishes its state, and the records of the file in progress are sent again."""
        self.queued_events.clear()
        self.queued_outcomes.clear()
        for number, lines in self.lines.items():
            if number == len(self.lines):
                lines[:] = range(2, self.run_(self._records(number)) + 2)
        for republisher in self.republishers.values():
            self.run_(republisher.request(self.vpd, "a.nother", "the broker is empty"))

    @rule(service=st.sampled_from(["people", "ingest"]))
    def service_republishes_page(self, service: str) -> None:
        self.run_(self.republishers[service].run())

    @invariant()
    def open_barriers_are_complete(self) -> None:
        if not hasattr(self, "vpd"):
            return
        upto = self.run_(self._open_up_to())
        applied = dict(self.run_(self._fetch_all("SELECT person_id, revision FROM outbound.accounts WHERE vpd = :vpd")))
        for number in range(1, upto + 1):
            assert number in self.required, f"the gate of file {number} is open before all its lines have a fate"
            for person, revision in self.required[number].items():
                known = max(applied.get(person, 0), self.dead_lettered[person])
                assert known >= revision, f"file {number}: {person} is at {known}, not {revision}; {self.required}"

    def teardown(self) -> None:
        """Drain everything and check that all barriers open without a timeout."""
        if not getattr(self, "lines", None):
            return
        for seed in range(100):
            self.people_processes_lines(seed, 1)
            self.service_republishes_page("people")
            self.service_republishes_page("ingest")
            self.run_(
                self.accountant.on_outcomes([self.queued_outcomes.pop() for _ in range(len(self.queued_outcomes))])
            )
            self.run_(self._consume([[self.queued_events.pop() for _ in range(len(self.queued_events))]]))
            self.outbound_checks_barriers()
            self.open_barriers_are_complete()
            if self.run_(self._open_up_to()) == len(self.lines):
                break
        rows = self.run_(self._fetch_all("SELECT * FROM outbound.waiting WHERE vpd = :vpd"))
        assert (self.run_(self._open_up_to()), rows) == (len(self.lines), [])

    async def _process_all(
        self, number: int, shares: Sequence[list[int]], changed: Sequence[list[str]], failed: int | None
    ) -> None:
        units = enumerate(zip(shares, changed, strict=True))
        await asyncio.gather(
            *(self._process(number, lines, people, fails=unit == failed) for unit, (lines, people) in units)
        )

    async def _process(self, number: int, lines: Sequence[int], people: Sequence[str], *, fails: bool) -> None:
        before, dead_lettered = dict(self.people), dict(self.dead_lettered)
        try:
            async with self.work.unit() as unit:
                for person in people:
                    self.people[person] = (self.people.get(person, (0, 0))[0] + 1, number)
                    self._emit_person(unit, person)
                for line in lines:
                    unit.set_record_outcome(self._record(number, line), Fate.APPLIED)
                _fail(fails)
        except SimulatedError:
            for person in set(people):
                for known, snapshot in ((self.people, before), (self.dead_lettered, dead_lettered)):
                    known.pop(person, None)
                    known.update({person: snapshot[person]} if person in snapshot else {})

    def _emit_person(self, unit: UnitOfWork, person: str, file: str | None = None) -> None:
        revision, number = self.people[person]
        broken = (revision + number) % 5 == 0  # PostgreSQL rejects NUL in text, so this event cannot be applied
        if broken:
            self.dead_lettered[person] = max(revision, self.dead_lettered[person])
        details = Person(person_id=person, state="employee", revision=revision, last_name="\0" if broken else "Sample")
        cause = Cause("feed", _file_name(number) if file is None else file, number)
        unit.emit(events.EmployeeChanged(vpd=self.vpd, cause=cause, person=details), person, revision)

    async def _republish_page(self, unit: UnitOfWork, vpd: str, after: str, limit: int) -> str:
        assert vpd == self.vpd
        assert limit > REPUBLISH_PAGE_SIZE
        page = sorted(person for person in self.people if person > after)[:REPUBLISH_PAGE_SIZE]
        for person in page:
            self._emit_person(unit, person, file="")
        return page[-1] if len(page) == REPUBLISH_PAGE_SIZE else ""

    async def _consume(self, batches: Sequence[Sequence[Message]]) -> None:
        pairs = zip(self.consumers, batches, strict=False)
        await asyncio.gather(*(consumer.settle(batch, Progress(QUEUE)) for consumer, batch in pairs if batch))

    def _record(self, number: int, line: int) -> Message:
        return Message(
            exchange=RECORDS, type="person.upsert", message_id=f"{number}-{line}", vpd=self.vpd, body=b"{}",
            stream="feed", file=_file_name(number), file_no=number, line=line,
        )  # fmt: skip

    async def _add_file(self, number: int, records: int) -> None:
        async with self.engines["ingest"].begin() as connection:
            await connection.execute(
                text(
                    "INSERT INTO ingest.files (vpd, name, sha256, origin, size, mtime_ns, received_at, status, stream, "
                    "number, records) VALUES (:vpd, :name, '', 'esr', 1, 1, now(), 'split', 'feed', :number, :records)"
                ),
                {"vpd": self.vpd, "name": _file_name(number), "number": number, "records": records},
            )

    async def _clear_republish_requests(self) -> None:
        """Delete republish requests left over from earlier examples."""
        for service in ("people", "ingest"):
            async with self.engines[service].begin() as connection:
                await connection.execute(text(f"DELETE FROM {service}.retellings"))

    async def _records(self, number: int) -> int:
        rows = await self._fetch_all(
            f"SELECT records FROM ingest.files WHERE vpd = :vpd AND number = {number}", "ingest"
        )
        return int(rows[0][0])

    async def _open_up_to(self) -> int:
        return sum(number for (number,) in await self._fetch_all("SELECT upto FROM outbound.gates WHERE vpd = :vpd"))

    async def _fetch_all(self, query: str, service: str = "outbound") -> list[Any]:
        async with self.engines[service].connect() as connection:
            return [tuple(row) for row in await connection.execute(text(query), {"vpd": self.vpd})]


def _fail(fails: bool) -> None:
    if fails:
        raise SimulatedError


def _file_name(number: int) -> str:
    return f"CS_999_CST_CSC_20260303_{number:08}.DAT"


def _take_sample(waiting: list[Message], rng: Random) -> list[Message]:
    """Remove and return a random sample of messages from a queue."""
    rng.shuffle(waiting)
    return [waiting.pop() for _ in range(min(len(waiting), rng.randrange(6)))]


@pytest.fixture
def engines(database: str, passwords: Mapping[str, str]) -> Iterator[None]:
    with asyncio.Runner() as loop:
        by_service = {}
        for service in ("people", "ingest", "outbound"):
            url = make_url(database).set(username=login(service), password=passwords[service])
            by_service[service] = make_engine(url.render_as_string(hide_password=False), name="tests", pool=10)
        BarrierMachine.engines, BarrierMachine.loop, BarrierMachine.trusts = by_service, loop, count(1000)
        yield
        for engine in by_service.values():
            loop.run(engine.dispose())


@pytest.mark.usefixtures("engines")
def test_a_gate_opens_when_all_of_its_file_is_folded_and_always_in_the_end() -> None:
    run_state_machine_as_test(
        BarrierMachine,
        settings=settings(
            max_examples=EXAMPLES,
            stateful_step_count=60,
            suppress_health_check=list(HealthCheck),
            phases=PHASES,
            derandomize=True,
            database=None,
        ),
    )
