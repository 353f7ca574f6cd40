"""Asking every service to republish its state, from the page and through the API."""

from collections.abc import AsyncIterator, Mapping

import pytest

from services.console.peers import SERVICES as PEERS
from tests.service.console.web.rig import Web, web

HERE = "/trusts/991/retelling"
LEFT = [{"part": "people", "asked_at": "2026-03-04T07:00:00+00:00", "who": "sam", "why": "a lost broker"}]
ANSWERS = {f"{service}/retelling": [] for service in PEERS} | {f"POST {service}/retelling": LEFT for service in PEERS}


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[Web]:
    async with web(module_database, passwords["console"]) as made:
        made.said |= ANSWERS
        await made.sign_in("operator")
        yield made


async def test_an_operator_has_every_service_tell_again_and_says_why(site: Web) -> None:
    shown = await site.form(HERE, HERE, why="RabbitMQ lost its disk")
    assert shown.status_code == 303
    assert [path for path, _ in site.posted] == [f"{service}/retelling" for service in PEERS]
    assert {said["why"] for _, said in site.posted} == {"RabbitMQ lost its disk"}


async def test_without_a_reason_nothing_is_asked(site: Web) -> None:
    shown = await site.form(HERE, HERE, why=" ")
    assert shown.status_code == 422
    assert site.posted == []


async def test_the_page_shows_what_is_left_and_who_cannot_be_asked(site: Web) -> None:
    site.said |= {"people/retelling": LEFT, "outbound/retelling": 503}
    shown = (await site.browser.get(HERE)).text
    assert "people</dd>" in shown
    assert "Unknown. The service did not respond." in shown


async def test_a_viewer_sees_the_page_and_may_ask_for_nothing(site: Web) -> None:
    await site.sign_in("viewer")
    assert "<form action" not in (await site.browser.get(HERE)).text.partition("Still to resync")[2]
    assert (await site.form("/trusts/991/tonight", HERE, why="curious")).status_code == 403
    assert site.posted == []
