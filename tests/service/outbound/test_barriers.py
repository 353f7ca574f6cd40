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
from shared.config import TrustConfig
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

EXAMPLES = max(8, settings.default.max_examples // 10)  # type: ignore[union-attr]
PHASES = tuple(Phase) if os.environ.get("ESRBRIDGE_TEST_SHRINK", "1") == "1" else (Phase.generate,)
REPLICAS = 3
PEOPLE_TOLD_AT_ONCE = 2

seeds = st.integers(0, 2**32 - 1)


class FailedError(Exception):
    """A simulated failure in the middle of a unit of work."""


class Gates(RuleBasedStateMachine):
    """One trust's files in sequence, and all their messages in flight."""

    engines: ClassVar[Mapping[str, AsyncEngine]]
    loop: ClassVar[asyncio.Runner]
    trusts: ClassVar[Iterator[int]]

    @initialize()
    def begin(self) -> None:
        self.vpd = str(next(self.trusts))
        self.run_(self._forget_other_trusts())
        self.said: list[Message] = []
        self.heard: list[Message] = []
        self.fates: list[Message] = []
        self.lines: dict[int, list[int]] = {}
        """Each file's lines that have no outcome yet."""
        self.people: dict[str, tuple[int, int]] = {}
        """Each person's latest revision and the file it came from."""
        self.given_up: dict[str, int] = defaultdict(int)
        """Revisions that cannot be applied and are dead-lettered."""
        self.rests: dict[int, dict[str, int]] = {}
        """The revisions that must be applied before each file's barrier opens: those published by its last line."""
        broker = MemoryBroker(tap=self._publish)
        self.run_(broker.start())
        works = {
            name: UnitOfWorkFactory(name, engine, broker, FixedClock(NOON)) for name, engine in self.engines.items()
        }
        self.work = works["people"]
        self.accountant = FileAccountant(works["ingest"])
        self.outbound = [OutboundHandlers(works["outbound"], {}) for _ in range(REPLICAS)]
        self.consumers = [Consumer(broker, QUEUE, one.on_events, one.dead_letter_event) for one in self.outbound]
        trusts = [TrustConfig(vpd=self.vpd)]
        self.telling = {
            "people": StateRepublisher(self.work, broker, trusts, {"people": self._tell_again}, PEOPLE),
            "ingest": StateRepublisher(works["ingest"], broker, trusts, {"files": publish_files}, INGEST),
        }

    def run_(self, work: Coroutine[Any, Any, Any]) -> Any:
        return self.loop.run(work)

    def _publish(self, message: Message) -> None:
        if message.exchange == OUTCOMES:
            self.fates.append(message)
        elif message.exchange == EVENTS:
            self.said.append(message)

    @rule(records=st.integers(1, 6))
    def a_file_comes(self, records: int) -> None:
        if not self.run_(
            self._all("SELECT name FROM ingest.files WHERE vpd = :vpd AND status <> 'complete'", "ingest")
        ):
            number = len(self.lines) + 1
            self.lines[number] = list(range(2, records + 2))
            self.run_(self._add_file(number, records))

    @rule(seed=seeds, units=st.integers(1, 3))
    def people_settles_lines(self, seed: int, units: int) -> None:
        """Run several ``people`` workers concurrently. One may fail, leaving its lines unprocessed."""
        dice, number = Random(seed), len(self.lines)
        if not self.lines:
            return
        left = self.lines[number]
        dice.shuffle(left)
        shares = [[left.pop() for _ in range(min(len(left), dice.randint(0, 3)))] for _ in range(units)]
        who = [f"{unit}{dice.randrange(3)}" for unit in range(units) for _ in range(dice.randrange(4))]
        news = [[one for one in who if one.startswith(str(unit))] for unit in range(units)]
        failed = dice.choice([None, None, dice.randrange(units)])
        self.run_(self._settle_all(number, shares, news, failed))
        if failed is not None:
            left += shares[failed]
        if not left and number not in self.rests:
            self.rests[number] = {person: revision for person, (revision, of) in self.people.items() if of == number}

    @rule(seed=seeds)
    def a_day_changes_somebody(self, seed: int) -> None:
        """``people`` publishes a change to a person without processing a line of the source file."""
        if self.lines:
            self.run_(self._settle(len(self.lines), [], [f"{Random(seed).randrange(3)}1"], fails=False))

    @rule(seed=seeds)
    def ingest_hears_of_fates(self, seed: int) -> None:
        dice = Random(seed)
        some = _some(self.fates, dice)
        self.run_(self.accountant.on_outcomes([*some, *dice.sample(some, len(some) // 2)]))

    @rule(seed=seeds)
    def replicas_of_outbound_hear_events(self, seed: int) -> None:
        """Each replica handles a batch concurrently, including some messages that were handled before."""
        dice = Random(seed)
        batches = [_some(self.said, dice) for _ in range(dice.randint(1, REPLICAS))]
        self.heard += [message for batch in batches for message in batch]
        batches = [[*batch, *dice.sample(self.heard, min(2, len(self.heard)))] for batch in batches]
        self.run_(self._hear(batches))

    @rule()
    def outbound_looks_at_its_gates(self) -> None:
        self.run_(self.outbound[0].barrier_opener.open())

    @rule()
    def the_broker_loses_everything(self) -> None:
        """Every service republishes its state, and the records of the file in progress are sent again."""
        self.said.clear()
        self.fates.clear()
        for number, lines in self.lines.items():
            if number == len(self.lines):
                lines[:] = range(2, self.run_(self._records(number)) + 2)
        for telling in self.telling.values():
            self.run_(telling.request(self.vpd, "a.nother", "the broker is empty"))

    @rule(service=st.sampled_from(["people", "ingest"]))
    def a_service_tells_a_page_again(self, service: str) -> None:
        self.run_(self.telling[service].run())

    @invariant()
    def open_gates_have_everything_behind_them(self) -> None:
        if not hasattr(self, "vpd"):
            return
        upto = self.run_(self._upto())
        folded = dict(self.run_(self._all("SELECT person_id, revision FROM outbound.accounts WHERE vpd = :vpd")))
        for number in range(1, upto + 1):
            assert number in self.rests, f"the gate of file {number} is open before all its lines have a fate"
            for person, revision in self.rests[number].items():
                known = max(folded.get(person, 0), self.given_up[person])
                assert known >= revision, f"file {number}: {person} is at {known}, not {revision}; {self.rests}"

    def teardown(self) -> None:
        """Drain everything and check that all barriers open without a timeout."""
        if not getattr(self, "lines", None):
            return
        for seed in range(100):
            self.people_settles_lines(seed, 1)
            self.a_service_tells_a_page_again("people")
            self.a_service_tells_a_page_again("ingest")
            self.run_(self.accountant.on_outcomes([self.fates.pop() for _ in range(len(self.fates))]))
            self.run_(self._hear([[self.said.pop() for _ in range(len(self.said))]]))
            self.outbound_looks_at_its_gates()
            self.open_gates_have_everything_behind_them()
            if self.run_(self._upto()) == len(self.lines):
                break
        rows = self.run_(self._all("SELECT * FROM outbound.waiting WHERE vpd = :vpd"))
        assert (self.run_(self._upto()), rows) == (len(self.lines), [])

    async def _settle_all(
        self, number: int, shares: Sequence[list[int]], news: Sequence[list[str]], failed: int | None
    ) -> None:
        units = enumerate(zip(shares, news, strict=True))
        await asyncio.gather(
            *(self._settle(number, lines, people, fails=unit == failed) for unit, (lines, people) in units)
        )

    async def _settle(self, number: int, lines: Sequence[int], people: Sequence[str], *, fails: bool) -> None:
        before, given_up = dict(self.people), dict(self.given_up)
        try:
            async with self.work.unit() as unit:
                for person in people:
                    self.people[person] = (self.people.get(person, (0, 0))[0] + 1, number)
                    self._tell(unit, person)
                for line in lines:
                    unit.set_record_outcome(self._record(number, line), Fate.APPLIED)
                _fail(fails)
        except FailedError:
            for person in set(people):
                for known, held in ((self.people, before), (self.given_up, given_up)):
                    known.pop(person, None)
                    known.update({person: held[person]} if person in held else {})

    def _tell(self, unit: UnitOfWork, person: str, file: str | None = None) -> None:
        revision, number = self.people[person]
        broken = (revision + number) % 5 == 0  # PostgreSQL rejects NUL in text, so this event cannot be applied
        if broken:
            self.given_up[person] = max(revision, self.given_up[person])
        said = Person(person_id=person, state="employee", revision=revision, last_name="\0" if broken else "Sample")
        cause = Cause("feed", _name(number) if file is None else file, number)
        unit.emit(events.EmployeeChanged(vpd=self.vpd, cause=cause, person=said), person, revision)

    async def _tell_again(self, unit: UnitOfWork, vpd: str, after: str, limit: int) -> str:
        assert vpd == self.vpd
        assert limit > PEOPLE_TOLD_AT_ONCE
        page = sorted(person for person in self.people if person > after)[:PEOPLE_TOLD_AT_ONCE]
        for person in page:
            self._tell(unit, person, file="")
        return page[-1] if len(page) == PEOPLE_TOLD_AT_ONCE else ""

    async def _hear(self, batches: Sequence[Sequence[Message]]) -> None:
        pairs = zip(self.consumers, batches, strict=False)
        await asyncio.gather(*(consumer.settle(batch, Progress(QUEUE)) for consumer, batch in pairs if batch))

    def _record(self, number: int, line: int) -> Message:
        return Message(
            exchange=RECORDS, type="person.upsert", message_id=f"{number}-{line}", vpd=self.vpd, body=b"{}",
            stream="feed", file=_name(number), file_no=number, line=line,
        )  # fmt: skip

    async def _add_file(self, number: int, records: int) -> None:
        async with self.engines["ingest"].begin() as connection:
            await connection.execute(
                text(
                    "INSERT INTO ingest.files (vpd, name, sha256, origin, size, mtime_ns, received_at, status, stream, "
                    "number, records) VALUES (:vpd, :name, '', 'esr', 1, 1, now(), 'split', 'feed', :number, :records)"
                ),
                {"vpd": self.vpd, "name": _name(number), "number": number, "records": records},
            )

    async def _forget_other_trusts(self) -> None:
        """Delete republish requests left over from earlier examples."""
        for service in ("people", "ingest"):
            async with self.engines[service].begin() as connection:
                await connection.execute(text(f"DELETE FROM {service}.retellings"))

    async def _records(self, number: int) -> int:
        rows = await self._all(f"SELECT records FROM ingest.files WHERE vpd = :vpd AND number = {number}", "ingest")
        return int(rows[0][0])

    async def _upto(self) -> int:
        return sum(number for (number,) in await self._all("SELECT upto FROM outbound.gates WHERE vpd = :vpd"))

    async def _all(self, query: str, service: str = "outbound") -> list[Any]:
        async with self.engines[service].connect() as connection:
            return [tuple(row) for row in await connection.execute(text(query), {"vpd": self.vpd})]


def _fail(fails: bool) -> None:
    if fails:
        raise FailedError


def _name(number: int) -> str:
    return f"CS_999_CST_CSC_20260303_{number:08}.DAT"


def _some(waiting: list[Message], dice: Random) -> list[Message]:
    """Remove and return a random sample of messages from a queue."""
    dice.shuffle(waiting)
    return [waiting.pop() for _ in range(min(len(waiting), dice.randrange(6)))]


@pytest.fixture
def engines(database: str, passwords: Mapping[str, str]) -> Iterator[None]:
    with asyncio.Runner() as loop:
        made = {}
        for service in ("people", "ingest", "outbound"):
            url = make_url(database).set(username=login(service), password=passwords[service])
            made[service] = make_engine(url.render_as_string(hide_password=False), name="tests", pool=10)
        Gates.engines, Gates.loop, Gates.trusts = made, loop, count(1000)
        yield
        for engine in made.values():
            loop.run(engine.dispose())


@pytest.mark.usefixtures("engines")
def test_a_gate_opens_when_all_of_its_file_is_folded_and_always_in_the_end() -> None:
    run_state_machine_as_test(
        Gates,
        settings=settings(
            max_examples=EXAMPLES,
            stateful_step_count=60,
            suppress_health_check=list(HealthCheck),
            phases=PHASES,
            derandomize=True,
            database=None,
        ),
    )
