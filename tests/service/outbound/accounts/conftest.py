"""Helpers for the account tests."""

from typing import Any

from shared import events
from tests.service.outbound.bench import OutboundBench, somebody


def many(number: int, state: Any = "employee", revision: int = 1, **details: Any) -> list[events.Person]:
    return [somebody(str(9_000_000 + n), state, revision=revision, **details) for n in range(number)]


def suspended(bench: OutboundBench) -> int:
    return sum(account["suspended"] for account in bench.lms.accounts())
