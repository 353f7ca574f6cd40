"""A quarantined file can be listed, opened and discarded in every way, whatever its name."""

import asyncio
import os
import re
from html import unescape

import httpx2
import pytest

from services.console.web.access.rights import Caller
from services.console.web.access.sessions import SessionStore
from shared.config.console import ConsoleSettings
from shared.db.engine import make_engine
from tests.e2e.stack import running_stack
from tests.service.harness import OPERATOR_TOKEN
from tests.support.cli import run_cli
from tools.servers import LocalRabbitMQ

NAMES = (b"a\nb", b"end\n", b"\r\t\x1b[2J", b"%0A%2F?a=1#b", b"a\\b\"'<", b"\xff\xfe", b"x" * 250, b"\x01" * 250)


@pytest.fixture
def stack(tmp_path_factory, rabbitmq_url):
    folder, cluster = tmp_path_factory.mktemp("stack"), tmp_path_factory.mktemp("cluster")
    inbox = folder / "991" / "from-esr"
    inbox.mkdir(parents=True)
    for name in (way + name for way in (b"page ", b"cli ") for name in NAMES):
        (inbox / os.fsdecode(name)).write_bytes(name)
    with running_stack(folder, cluster, LocalRabbitMQ(rabbitmq_url, "given"), ["991"], ["ingest", "console"]) as stack:
        yield stack


async def test_a_file_with_an_odd_name_is_opened_and_discarded(stack):
    async def all_are(status):
        files = await stack.request_json("console", "/v1/trusts/991/files", headers=token)
        return [file["status"] for file in files or ()] == [status] * 2 * len(NAMES)

    url, token = f"http://127.0.0.1:{stack.ports['console']}", {"Authorization": f"Bearer {OPERATOR_TOKEN}"}
    await stack.wait_until("the files are quarantined", lambda: all_are("quarantined"))
    async with httpx2.AsyncClient(base_url=url, headers=await sign_in(stack), trust_env=False) as browser:
        listing = await browser.get("/trusts/991/files")
        links = set(map(unescape, re.findall(r'href="(/trusts/991/files/page[^"]+)"', listing.text)))
        assert len(links) == len(NAMES)
        for link in links:
            page = await browser.get(link)
            assert (link, page.status_code) == (link, 200)
            csrf = re.search(r'name="csrf" value="([^"]+)"', page.text)[1]
            done = await browser.post(link, data={"csrf": csrf, "decision": "discard", "why": "not ours"})
            assert (done.status_code, done.headers["location"]) == (303, link)
    for name in NAMES:
        arguments = ("files", "discard", url, os.fsdecode(b"cli " + name), "--trust", "991", "--why", "not ours")
        await asyncio.to_thread(run_cli, *arguments, env={"ESRBRIDGE_API_TOKEN": OPERATOR_TOKEN})
    assert await all_are("discarded")


async def sign_in(stack):
    """Return the headers of a signed-in browser."""
    engine = make_engine(stack.database, name="test")
    caller = Caller("sam", "Sam", {"991": frozenset({"operator", "approver"})}, {})
    cookie = await SessionStore(engine, ConsoleSettings().session).open(caller)
    await engine.dispose()
    return {"Cookie": f"__Host-esrbridge-session={cookie}"}
