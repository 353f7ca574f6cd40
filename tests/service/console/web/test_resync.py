"""Asking every service to republish its state, from the page and through the API."""

from collections.abc import AsyncIterator, Mapping

import pytest

from services.console.peers import SERVICES as PEERS
from tests.service.console.web.rig import ConsoleRig, open_console_rig
from tests.support.console.resync import PAGE, PENDING, RESPONSES


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[ConsoleRig]:
    async with open_console_rig(module_database, passwords["console"]) as console:
        console.responses |= RESPONSES
        await console.sign_in("operator")
        yield console


async def test_operator_resyncs_every_service_with_a_reason(site: ConsoleRig) -> None:
    response = await site.form(PAGE, PAGE, why="RabbitMQ lost its disk")
    assert response.status_code == 303
    assert [path for path, _ in site.posted] == [f"{service}/retelling" for service in PEERS]
    assert {payload["why"] for _, payload in site.posted} == {"RabbitMQ lost its disk"}


async def test_resync_needs_a_reason(site: ConsoleRig) -> None:
    response = await site.form(PAGE, PAGE, why=" ")
    assert response.status_code == 422
    assert site.posted == []


async def test_page_shows_pending_parts_and_unavailable_services(site: ConsoleRig) -> None:
    site.responses |= {"people/retelling": PENDING, "outbound/retelling": 503}
    body = (await site.browser.get(PAGE)).text
    assert "1 kind of data</dd>" in body
    assert "Unknown. The service did not respond." in body


async def test_viewer_sees_the_page_but_cannot_resync(site: ConsoleRig) -> None:
    await site.sign_in("viewer")
    assert "<form action" not in (await site.browser.get(PAGE)).text.partition("Still to resync")[2]
    assert (await site.form("/trusts/991/tonight", PAGE, why="curious")).status_code == 403
    assert site.posted == []
