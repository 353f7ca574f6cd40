"""A simulation of several trusts over weeks, with ESR, learners, an unreliable transport and crashes.

It runs the complete embedded bridge, with its services, tables and files. ESR is the sandbox simulator, which validates
and stores records by its own rules. A crash stops everything at a commit, a publish, an acknowledgement or any step of
writing a file; a new bridge then continues in the same folder.
"""

import asyncio
import csv
import io
from collections.abc import Iterator, Mapping, Sequence
from contextlib import AsyncExitStack, contextmanager
from dataclasses import dataclass, field
from datetime import date, datetime, time, timedelta
from pathlib import Path
from random import Random
from typing import Final

import pytest
import yaml
from sqlalchemy import Connection, event
from sqlalchemy.engine import Engine

import shared.common.atomic_files
from esrbridge.embedded import Bridge, open_bridge
from esrbridge.lms import embedded_site
from sandbox.esr.system import SandboxEsr
from sandbox.esr.unreliable_transport import FREQUENT_FAULTS, NO_FAULTS, UnreliableTransport
from sandbox.simulate import default_mappings
from services.outbound.store.to_esr import case_store
from services.outbound.store.to_esr.case_store import CompletionCommands
from shared.common.clock import LONDON, FixedClock
from shared.config import load_config
from shared.lms.files import FIELDS, WITHDRAWN
from shared.messaging.memory import MemoryBroker, MemorySubscription
from shared.messaging.message import Message

FIRST_DAY: Final = date(2026, 10, 12)
"""The clocks go back on 25 October: the month has a day of 25 hours."""

MAX_POINTS_BETWEEN_CRASHES: Final = {
    "commit": 600,
    "publish": 100,
    "published": 100,
    "ack": 100,
    "file": 12,
    "file stands": 12,
}
"""For each kind of crash point, the most that are passed before the next crash, per two trusts."""


class SimulatedCrash(BaseException):
    """A simulated crash of the process."""


class CrashInjector:
    """Raises crashes at random points: around commits, publishes, acknowledgements and file writes."""

    def __init__(self, rng: Random, trusts: int) -> None:
        self._rng = rng
        self._scale = max(1, trusts // 2)
        self._kind = ""
        self._remaining = 0
        self.crashed_at: list[str] = []
        self.enabled = False

    def reach(self, kind: str) -> None:
        """Pass a crash point, raising ``SimulatedCrash`` if it is the chosen one."""
        if not self.enabled:
            return
        if self._remaining == 0:
            self._kind = self._rng.choice(list(MAX_POINTS_BETWEEN_CRASHES))
            self._remaining = self._rng.randint(1, MAX_POINTS_BETWEEN_CRASHES[self._kind] * self._scale)
        self._remaining -= kind == self._kind
        if self._remaining == 0:
            self.crashed_at.append(kind)
            raise SimulatedCrash

    @contextmanager
    def installed(self, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
        """Patch the crash points into the broker, the database and file writing."""
        publish, ack, put = MemoryBroker.publish, MemorySubscription.ack, shared.common.atomic_files.stream_atomically

        async def fatal_publish(broker: MemoryBroker, messages: Sequence[Message]) -> None:
            self.reach("publish")
            await publish(broker, messages)
            self.reach("published")

        async def fatal_ack(subscription: MemorySubscription) -> None:
            self.reach("ack")
            await ack(subscription)

        def fatal_put(path: Path, write: object) -> None:
            self.reach("file")
            put(path, write)  # type: ignore[arg-type] # passed through unchanged
            self.reach("file stands")

        def fatal_commit(_: Connection) -> None:
            self.reach("commit")

        with monkeypatch.context() as patch:
            patch.setattr(MemoryBroker, "publish", fatal_publish)
            patch.setattr(MemorySubscription, "ack", fatal_ack)
            patch.setattr(shared.common.atomic_files, "stream_atomically", fatal_put)
            event.listen(Engine, "commit", fatal_commit)
            try:
                yield
            finally:
                event.remove(Engine, "commit", fatal_commit)


@dataclass(frozen=True, slots=True)
class LmsCompletion:
    """A completion in the LMS, as last exported."""

    person: str
    certification: str
    at: datetime
    expires: date | None
    withdrawn: bool = False

    @property
    def row(self) -> dict[str, str]:
        """Return it as a row of a completion file."""
        return {
            "reference": f"{self.person}-{self.certification}-{self.at:%Y%m%d%H%M}",
            "user_idnumber": self.person,
            "certification_idnumber": self.certification,
            "completed_at": self.at.isoformat(),
            "expires_on": self.expires.isoformat() if self.expires else "",
            WITHDRAWN: "yes" if self.withdrawn else "",
        }


@dataclass(slots=True)
class SimulatedTrust:
    """One trust: its ESR, its transport and the completions in its LMS."""

    vpd: str
    esr: SandboxEsr
    transport: UnreliableTransport
    completions: dict[str, LmsCompletion] = field(default_factory=dict)
    exports: int = 0
    resent: set[str] = field(default_factory=set)
    """References that the operator has resent."""

    def export(self, folder: Path, rows: Sequence[LmsCompletion]) -> None:
        """Write a completion file of the LMS."""
        if not rows:
            return
        self.exports += 1
        text = io.StringIO(newline="")
        writer = csv.DictWriter(text, (*FIELDS, WITHDRAWN), restval="")
        writer.writeheader()
        writer.writerows(completion.row for completion in rows)
        inbox = folder / self.vpd / "from-lms"
        inbox.mkdir(parents=True, exist_ok=True)
        part = inbox / ".completions.part"
        part.write_text(text.getvalue(), encoding="utf-8", newline="")
        part.rename(inbox / f"completions-{self.exports:04d}.csv")


class Simulation:
    """The whole simulation. ``simulate_day`` runs one day; ``set_faults`` turns faults and crashes on or off."""

    def __init__(self, folder: Path, trusts: int, people: int, seed: int) -> None:
        self.folder = folder
        self.rng = Random(seed)
        self.crashes = CrashInjector(Random(seed + 1), trusts)
        self.clock = FixedClock(datetime.combine(FIRST_DAY, time(6), LONDON))
        self.trusts = [self._create_trust(str(901 + number), people, seed) for number in range(trusts)]
        self._stack = AsyncExitStack()
        self.bridge: Bridge | None = None
        self.opened = 0

    def _create_trust(self, vpd: str, people: int, seed: int) -> SimulatedTrust:
        esr_folder = self.folder / "esr" / vpd
        esr = SandboxEsr(esr_folder / "esr.sqlite", vpd, seed=seed)
        esr.populate(people, FIRST_DAY)
        esr.write_full(esr_folder / "from-esr", FIRST_DAY)
        bridge_folder = self.folder / vpd
        for name in ("from-esr", "from-lms", "to-esr"):
            (bridge_folder / name).mkdir(parents=True)
        return SimulatedTrust(vpd, esr, UnreliableTransport(bridge_folder, esr_folder, Random(f"{seed} {vpd}")))

    def configure(self, settings: Mapping[str, object]) -> None:
        """Write ``bridge.yaml``: the same settings for every trust."""
        trusts = [
            {"vpd": trust.vpd, "mappings": default_mappings(), "lms": {"driver": "files"}, **settings}
            for trust in self.trusts
        ]
        (self.folder / "bridge.yaml").write_text(yaml.safe_dump({"trusts": trusts}))

    def set_faults(self, enabled: bool) -> None:
        """Turn transport faults and crashes on or off."""
        self.crashes.enabled = enabled
        for trust in self.trusts:
            trust.transport.fault_rates = FREQUENT_FAULTS if enabled else NO_FAULTS

    async def open(self) -> Bridge:
        """Return the running bridge, starting one if necessary."""
        if self.bridge is None:
            config = load_config(self.folder / "bridge.yaml")
            opened = open_bridge(config, self.folder, self.clock, site=embedded_site)
            # The first start may build the tests' template database, which a crash would leave half made and connected.
            was_enabled, self.crashes.enabled = self.crashes.enabled, self.crashes.enabled and self.opened > 0
            self.bridge = await self._stack.enter_async_context(opened)
            self.crashes.enabled = was_enabled
            self.opened += 1
        return self.bridge

    async def close(self) -> None:
        """Stop the bridge, whatever state it is in."""
        self.bridge = None
        await self._stack.aclose()
        self._stack = AsyncExitStack()

    async def run_until_idle(self) -> None:
        """Run the bridge until it is idle, restarting it after each crash."""
        while True:
            try:
                bridge = await self.open()
                # In its own task, so that a crashed transaction's fence goes with it, as it would with its process.
                await asyncio.create_task(bridge.until_idle(at_once=False))
            except* SimulatedCrash:
                await self._clean_up_crash()
            else:
                return

    async def _clean_up_crash(self) -> None:
        was_enabled, self.crashes.enabled = self.crashes.enabled, False
        await self.close()
        self.crashes.enabled = was_enabled

    async def simulate_day(self, day: date, *, learning: bool = True) -> None:
        """Simulate one day, from ESR's early-morning run to the cut-off."""
        for trust in self.trusts:
            self._run_esr_overnight(trust, day)
        await self._run_at(day, time(7, 5))
        await self._run_at(day, time(10, 30))
        if learning:
            for trust in self.trusts:
                self._learn(trust, day)
        await self._run_at(day, time(13))
        await self._operate()
        await self._run_at(day, time(18, 1))
        for trust in self.trusts:
            trust.transport.transfer(_local(day, time(18, 30)))

    async def _run_at(self, day: date, hour: time) -> None:
        self.clock.set(datetime.combine(day, hour, LONDON))
        await self.run_until_idle()

    async def _operate(self) -> None:
        """Act as the operator: resend each open case once, then abandon it. Retry after a crash."""
        for trust in self.trusts:
            while True:
                bridge = await self.open()
                try:
                    await self._operate_for(bridge, trust)
                except SimulatedCrash:
                    await self._clean_up_crash()
                else:
                    break

    async def _operate_for(self, bridge: Bridge, trust: SimulatedTrust) -> None:
        async with bridge.readers["outbound"].trust(trust.vpd) as connection:
            cases = await case_store.list_open_cases(connection, trust.vpd)
        commands = CompletionCommands(bridge.components["outbound"].work, "an operator")
        for case in cases:
            reference = case.reference
            if reference and reference not in trust.resent:
                await commands.resend(trust.vpd, "ESR was asked", reference=reference)
                trust.resent.add(reference)
            else:
                key = {"person_id": case.person_id, "key": case.key}
                await commands.decide(trust.vpd, "settle", "ESR will not have it", **key)

    def _run_esr_overnight(self, trust: SimulatedTrust, day: date) -> None:
        esr_folder = trust.transport.esr_folder
        if day > FIRST_DAY:
            trust.esr.write_changes(esr_folder / "from-esr", day, with_faults=False)
        trust.esr.confirm_completions(esr_folder / "to-esr", esr_folder / "from-esr", _local(day, time(6, 12)))
        trust.transport.clear_esr_inbox()
        trust.transport.transfer(_local(day, time(7)))

    def _learn(self, trust: SimulatedTrust, day: date) -> None:
        """Export new completions, if any employees remain, and correct or withdraw some earlier ones."""
        completions: list[LmsCompletion] = []
        employees = trust.esr.inspect().people("employee")
        certifications = [mapping["certification"] for mapping in default_mappings()]
        for _ in range(self.rng.randint(0, 4) if employees else 0):
            person = f"{trust.vpd}-{self.rng.choice(employees)}"
            completed_at = datetime.combine(day, time(9, self.rng.randrange(60)), LONDON)
            expires = day + timedelta(days=self.rng.choice([365, 730])) if self.rng.random() < 0.5 else None
            completions.append(LmsCompletion(person, self.rng.choice(certifications), completed_at, expires))
        changed = self.rng.sample(sorted(trust.completions), min(len(trust.completions), self.rng.randint(0, 2)))
        completions += [self._amend(trust.completions[reference], day) for reference in changed]
        for completion in completions:
            trust.completions[completion.row["reference"]] = completion
        trust.export(self.folder, completions)

    def _amend(self, completion: LmsCompletion, day: date) -> LmsCompletion:
        if self.rng.random() < 0.4:
            return LmsCompletion(
                completion.person,
                completion.certification,
                completion.at,
                completion.expires,
                withdrawn=not completion.withdrawn,
            )
        expires = day + timedelta(days=self.rng.choice([300, 400, 500]))
        return LmsCompletion(completion.person, completion.certification, completion.at, expires, completion.withdrawn)


def _local(day: date, hour: time) -> datetime:
    return datetime.combine(day, hour)
