"""Fixtures for driver ``totara-graphql`` against the sandbox Totara."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import httpx2
import pytest

from sandbox.totara.http import API_PATH, create_app
from sandbox.totara.site import SandboxTotara
from shared.lms.products.totara.graphql.writer import TotaraGraphql
from shared.lms.writer_port import Account, OperationResult
from tests.unit.shared.lms.conformance.rig_totara import GRAPHQL, new_site

ZOE = Account("999-1", "zoe", "Zoë", "O'Placeholder", "zoe@trust.example", "PERM", middle_names="Ann")


TOM = Account("999-2", "tom", "Tom", "Test", "tom@trust.example", "TEMP")


APPLIED = OperationResult("applied")


def rejected(code: str) -> OperationResult:
    return OperationResult("rejected", code)


class RecordingTransport(httpx2.AsyncBaseTransport):
    """Records request bodies, and can inject a failure after the site has responded."""

    def __init__(self, site: SandboxTotara) -> None:
        self.inner = httpx2.ASGITransport(create_app(site))
        self.bodies: list[Any] = []
        self.after_response: Callable[[httpx2.Request], None] = lambda _: None

    async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response:
        if request.url.path == API_PATH:
            self.bodies.append(json.loads(request.content))
        response = await self.inner.handle_async_request(request)
        await response.aread()
        self.after_response(request)
        return response

    @property
    def documents(self) -> list[str]:
        return [operation["query"] for body in self.bodies for operation in body]

    def count_documents(self, name: str) -> int:
        return len([text for text in self.documents if name in text])


@pytest.fixture
def site(tmp_path: Path) -> SandboxTotara:
    return new_site(tmp_path)


@pytest.fixture
def wire(site: SandboxTotara) -> RecordingTransport:
    return RecordingTransport(site)


@pytest.fixture
def driver(site: SandboxTotara, wire: RecordingTransport) -> TotaraGraphql:
    return TotaraGraphql(GRAPHQL, lambda: site.settings.client_secret, transport=wire)
