"""Existing LMS accounts that people may be linked to."""

from collections.abc import Callable, Mapping
from contextlib import AbstractAsyncContextManager
from pathlib import Path
from typing import Any

import pytest

from sandbox.lms.operations import EnsureAccount
from sandbox.lms.site import SandboxLms
from services.outbound.api.matches import list_open_matches
from shared.lms.products.sandbox.writer import SandboxDriver
from shared.lms.writer_port import ListingUnsupportedError
from tests.service.outbound.bench import VPD, OutboundBench, make_person, outbound_bench

BenchFactory = Callable[..., AbstractAsyncContextManager[OutboundBench]]
BY_NI = {"link": {"by": "ni_number", "ni_number_field": "nino", "birth_date_field": "dob"}}
FERN = make_person(ni_number="QQ123456A")


@pytest.fixture
def bench(database: str, passwords: Mapping[str, str], tmp_path: Path) -> BenchFactory:
    def open_(**settings: Any) -> AbstractAsyncContextManager[OutboundBench]:
        return outbound_bench(database, passwords, tmp_path, **({"accounts": BY_NI} | settings))

    return open_


def add_existing_account(lms: SandboxLms, key: str = "old-17", **overrides: str) -> None:
    """Add a manually created account to the LMS, with Fern's details unless overridden."""
    values = {"username": f"u-{key}", "last": "Placeholder", "nino": "QQ123456A", "dob": "1990-02-01"} | overrides
    results = lms.apply([
        EnsureAccount(
            operation="ensure_account", idnumber=key, username=values["username"], firstname="Fern",
            lastname=values["last"], email=values.get("email", f"{key}@lms.example"), account_type="PERM",
            fields={"nino": values["nino"], "dob": values["dob"]},
        )
    ])  # fmt: skip
    assert results[0].status == "applied"


def refuse_listing(_: SandboxDriver) -> None:
    raise ListingUnsupportedError("too old")


def idnumbers(outbound: OutboundBench) -> set[str]:
    return {account["idnumber"] for account in outbound.lms.accounts()}


async def open_matches(outbound: OutboundBench, *, reveal: bool = False) -> list[dict[str, Any]]:
    async with outbound.work.engine.connect() as connection:
        return [match.to_json() for match in await list_open_matches(connection, VPD, reveal=reveal)]
