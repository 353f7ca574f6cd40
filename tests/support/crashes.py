"""Stops a bridge in this process at a commit, a publish, an acknowledgement or a file's write, as if it had died."""

from collections import Counter
from contextlib import contextmanager

import pytest
from sqlalchemy import Engine, event

from shared.common import atomic_files
from shared.messaging.memory import MemoryBroker, MemorySubscription


class SimulatedCrash(BaseException):
    """Stands in for the death of the process."""


class CrashInjector:
    """Counts the crash points passed of each kind, and crashes at the chosen one.

    The kinds are ``commit``, ``publish``, ``ack`` and ``write``, just before these, and ``published`` and ``written``.
    """

    def __init__(self, kind="", at=0):
        self.passed = Counter()
        self._kind = kind
        self._at = at

    def reach(self, kind):
        self.passed[kind] += 1
        if kind == self._kind and self.passed[kind] == self._at:
            raise SimulatedCrash


@contextmanager
def inject_crash(injector):
    publish, ack, write = MemoryBroker.publish, MemorySubscription.ack, atomic_files.stream_atomically

    async def fatal_publish(broker, messages):
        injector.reach("publish")
        await publish(broker, messages)
        injector.reach("published")

    async def fatal_ack(subscription):
        injector.reach("ack")
        await ack(subscription)

    def fatal_write(*arguments):
        injector.reach("write")
        write(*arguments)
        injector.reach("written")

    def fatal_commit(_connection):
        injector.reach("commit")

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(MemoryBroker, "publish", fatal_publish)
        patch.setattr(MemorySubscription, "ack", fatal_ack)
        patch.setattr(atomic_files, "stream_atomically", fatal_write)
        event.listen(Engine, "commit", fatal_commit)
        try:
            yield
        finally:
            event.remove(Engine, "commit", fatal_commit)
