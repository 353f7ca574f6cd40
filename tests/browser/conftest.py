"""Fixtures for browser tests: a real Chromium, axe and running consoles.

Chromium comes from the system (set ``ESRBRIDGE_TEST_CHROMIUM`` to use another). axe and the identity provider come from
npm, pinned by the lock file in this folder.
"""

import asyncio
import os
import shutil
import socket
import subprocess
import threading
from collections.abc import Callable, Coroutine, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

import pytest
import uvicorn
from playwright.sync_api import Browser, expect, sync_playwright

from esrbridge.local.processes import free_ports
from services.console.web.access.oidc import create_identity_provider
from shared.config import BridgeConfig
from shared.config.console import ConsoleSettings
from tests.service.console.web.rig import ConsoleRig, open_console_rig
from tests.support.prerequisites import require_program
from tests.support.trust_settings import build_trust_config
from tests.support.waiting import TIMEOUT_SECONDS, wait_for_port

HERE: Final = Path(__file__).parent

expect.set_options(timeout=1000 * TIMEOUT_SECONDS)  # the default of 5 seconds is too short on a busy machine


@pytest.fixture(scope="session")
def chromium() -> str:
    # The headless shell opens a page for a third of the processor time.
    installed = filter(None, map(shutil.which, ("chromium-headless-shell", "chromium", "chromium-browser")))
    return os.environ.get("ESRBRIDGE_TEST_CHROMIUM") or next(installed, None) or require_program("chromium", "chromium")


@pytest.fixture(scope="session")
def node_modules() -> Path:
    folder = HERE / "node_modules"
    required_files = ("axe-core/axe.min.js", "oidc-provider/package.json")
    if not all((folder / name).exists() for name in required_files):
        npm = require_program("npm", "npm")
        command = [npm, "ci", "--ignore-scripts", "--no-audit", "--no-fund"]
        subprocess.run(command, cwd=HERE, check=True, capture_output=True, timeout=600)
    return folder


@pytest.fixture(scope="session")
def axe(node_modules: Path) -> str:
    """The source of axe."""
    return (node_modules / "axe-core" / "axe.min.js").read_text(encoding="utf-8")


@pytest.fixture(scope="session")
def _running_browser(chromium: str) -> Iterator[tuple[Browser, asyncio.AbstractEventLoop]]:
    """This worker's browser, and the event loop that Playwright leaves running in this thread."""
    sandbox = [] if os.geteuid() else ["--no-sandbox"]  # Chromium's sandbox does not run as root
    with sync_playwright() as playwright:
        instance = playwright.chromium.launch(
            executable_path=chromium, args=[*sandbox, "--disable-dev-shm-usage", "--disable-gpu"]
        )
        loop = asyncio.get_running_loop()
        yield instance, loop
        asyncio._set_running_loop(loop)
        instance.close()


@pytest.fixture(scope="module")
def browser(_running_browser: tuple[Browser, asyncio.AbstractEventLoop]) -> Iterator[Browser]:
    """The browser. Its event loop is set aside after each file, because asynchronous tests need their own."""
    instance, loop = _running_browser
    asyncio._set_running_loop(loop)
    yield instance
    asyncio._set_running_loop(None)


@dataclass(slots=True)
class RunningConsole:
    """A console served on a local port from its own thread."""

    site: ConsoleRig
    url: str
    loop: asyncio.AbstractEventLoop

    def run(self, coroutine: Coroutine[Any, Any, Any]) -> Any:
        """Run a coroutine on the console's event loop and return its result."""
        return asyncio.run_coroutine_threadsafe(coroutine, self.loop).result(TIMEOUT_SECONDS)


@pytest.fixture(scope="session")
def _ports() -> Iterator[dict[str, int]]:
    """Consoles keep their addresses from test to test, so that their tabs can be reused.

    A socket that is bound but not listening reserves its port, and still lets a server with ``SO_REUSEADDR`` have it.
    """
    with socket.socket() as console, socket.socket() as demo:
        for reserved in (console, demo):
            reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            reserved.bind(("127.0.0.1", 0))
        yield {"console": console.getsockname()[1], "demo": demo.getsockname()[1]}


@pytest.fixture
def console(module_database: str, passwords: Mapping[str, str], _ports: dict[str, int]) -> Iterator[RunningConsole]:
    """A console configured as in production."""
    with serve_console(
        module_database, passwords["console"], lambda url: ConsoleSettings(address=url), _ports["console"]
    ) as served:
        yield served


@pytest.fixture
def demo(module_database: str, passwords: Mapping[str, str], _ports: dict[str, int]) -> Iterator[RunningConsole]:
    """A console with the demo's local accounts."""
    with serve_console(
        module_database, passwords["console"], lambda _: ConsoleSettings(), _ports["demo"], demo=True
    ) as served:
        yield served


@contextmanager
def serve_console(
    database: str, password: str, settings: Callable[[str], ConsoleSettings], port: int, *, demo: bool = False
) -> Iterator[RunningConsole]:
    """Serve a console until the block ends. ``settings`` builds its settings from its URL."""
    url = f"http://127.0.0.1:{port}"
    ready = threading.Event()
    consoles: list[RunningConsole] = []
    errors: list[BaseException] = []
    server: list[uvicorn.Server] = []

    async def serve() -> None:
        console = settings(url)
        trusts = (build_trust_config(vpd="991"), build_trust_config(vpd="992"))
        provider = create_identity_provider(BridgeConfig(trusts=trusts, console=console))
        async with open_console_rig(database, password, demo=demo, console=console, provider=provider) as site:
            config = uvicorn.Config(site.pages, host="127.0.0.1", port=port, log_config=None, lifespan="off")
            server.append(uvicorn.Server(config))
            consoles.append(RunningConsole(site, url, asyncio.get_running_loop()))
            ready.set()
            await server[0].serve()

    def run() -> None:
        try:
            asyncio.run(serve())
        except BaseException as error:
            errors.append(error)
            raise
        finally:
            ready.set()

    thread = threading.Thread(target=run)
    thread.start()
    ready.wait(TIMEOUT_SECONDS)
    try:
        assert not errors
        wait_for_port(port)
        yield consoles[0]
    finally:
        if server:
            server[0].should_exit = True
        thread.join(TIMEOUT_SECONDS)


def free_port() -> int:
    return free_ports(1)[0]
