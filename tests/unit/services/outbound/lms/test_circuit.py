"""When an LMS is called: circuit backoff and the rate limit."""

from datetime import UTC, datetime
from functools import partial
from pathlib import Path

import httpx2
import pytest
from hypothesis import given
from hypothesis import strategies as st

from services.outbound.lms import drivers
from services.outbound.lms.circuit import (
    BUSY_BACKOFF_SECONDS,
    INITIAL_BACKOFF_SECONDS,
    MAX_BACKOFF_SECONDS,
    MISCONFIGURED_BACKOFF_SECONDS,
    Circuit,
)
from services.outbound.lms.drivers import create_drivers
from shared.common.clock import FixedClock
from shared.errors import LmsUnavailableError
from shared.lms.throttle import RateLimitedTransport
from shared.lms.writer_port import Account
from tests.support.trust_settings import build_trust_config
from tests.unit.shared.lms.memory_storage import FakeBridgeRecords


def test_calls_pause_after_a_failure() -> None:
    assert Circuit().allows_calls(0)
    failed = Circuit().after_failure(100, "LMS_UNAVAILABLE")
    assert (
        failed.allows_calls(100 + INITIAL_BACKOFF_SECONDS - 0.01),
        failed.allows_calls(100 + INITIAL_BACKOFF_SECONDS),
    ) == (False, True)


@given(st.integers(1, 60))
def test_backoff_doubles_up_to_the_maximum(failures: int) -> None:
    circuit, now = Circuit(), 0.0
    for _ in range(failures):
        circuit = circuit.after_failure(now, "LMS_UNAVAILABLE")
    assert circuit.until == min(MAX_BACKOFF_SECONDS, INITIAL_BACKOFF_SECONDS * 2 ** (failures - 1))
    assert circuit.after_success().after_failure(0, "x").until == INITIAL_BACKOFF_SECONDS


def test_throttling_does_not_count_as_a_failure() -> None:
    throttled = Circuit().after_throttling(100, "LMS_BUSY")
    assert (throttled.until, throttled.failures) == (100 + BUSY_BACKOFF_SECONDS, 0)


def test_misconfigured_site_gets_its_own_backoff() -> None:
    assert Circuit().after_misconfiguration(100, "LMS_MISCONFIGURED").until == 100 + MISCONFIGURED_BACKOFF_SECONDS


# The rate limit


class FakeSite(httpx2.AsyncBaseTransport):
    def __init__(self) -> None:
        self.call_times: list[float] = []
        self.now = 0.0

    async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response:
        self.call_times.append(self.now)
        return httpx2.Response(204, request=request)

    async def sleep(self, seconds: float) -> None:
        self.now += seconds


async def test_no_minute_has_more_calls_than_the_site_allows() -> None:
    site = FakeSite()
    limit = 60
    transport = RateLimitedTransport(site, limit, clock=lambda: site.now, sleep=site.sleep)
    async with httpx2.AsyncClient(transport=transport, base_url="http://lms.example") as client:
        for number in range(300):
            if number == 150:
                site.now += 1_000
            await client.get("/")
    assert all(
        later - first >= 60 - 1e-6 for first, later in zip(site.call_times, site.call_times[limit:], strict=False)
    )
    assert site.call_times[:6] == [0.0] * 6


async def test_new_transport_inherits_the_rate_limit_backlog() -> None:
    site = FakeSite()
    site.now = 0.0
    first, second = (RateLimitedTransport(site, 60, clock=lambda: site.now, sleep=site.sleep) for _ in range(2))
    async with httpx2.AsyncClient(transport=first, base_url="http://lms.example") as client:
        for _ in range(40):
            await client.get("/")
    second.inherit_backlog(first.backlog_seconds)
    async with httpx2.AsyncClient(transport=second, base_url="http://lms.example") as client:
        for _ in range(100):
            await client.get("/")
    assert all(later - first >= 60 - 1e-6 for first, later in zip(site.call_times, site.call_times[60:], strict=False))


async def test_all_drivers_of_a_site_share_its_limit(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def unavailable(request: httpx2.Request) -> httpx2.Response:
        return httpx2.Response(503, request=request)

    monkeypatch.setattr(httpx2, "AsyncHTTPTransport", lambda **_: httpx2.MockTransport(unavailable))
    monkeypatch.setattr(drivers, "RateLimitedTransport", partial(RateLimitedTransport, clock=lambda: 0))
    (tmp_path / "secret").write_text("x")
    client = {"client_id": "esr-bridge", "client_secret_file": tmp_path / "secret"}
    lms = {"driver": "totara-plugin", "url": "https://lms.example", "graphql": client, "calls_per_minute": 600}
    trust = build_trust_config({"vpd": "999", "lms": lms})
    account = Account("999-1", "fern", "Fern", "Sampleton", "fern@trust.example", "PERM")
    site = await create_drivers(
        trust, tmp_path, FixedClock(datetime(2026, 3, 3, tzinfo=UTC)), FakeBridgeRecords(account)
    )
    assert site.transport is not None
    backlogs = [site.transport.backlog_seconds]
    for channel in site.channels:
        with pytest.raises(LmsUnavailableError):
            await channel.check()
        backlogs.append(site.transport.backlog_seconds)
    assert len(backlogs) == 3
    assert backlogs == sorted(set(backlogs))
