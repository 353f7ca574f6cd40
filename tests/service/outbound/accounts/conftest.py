"""Helpers for the account tests."""

from typing import Any

from shared import events
from tests.service.outbound.bench import OutboundBench, make_person


def make_people(count: int, state: Any = "employee", revision: int = 1, **details: Any) -> list[events.Person]:
    return [make_person(str(9_000_000 + n), state, revision=revision, **details) for n in range(count)]


def count_suspended(bench: OutboundBench) -> int:
    return sum(account["suspended"] for account in bench.lms.accounts())
