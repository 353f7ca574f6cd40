"""Runs the sample story against separate processes, using files, HTTP and the command line."""

import asyncio
import json
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from functools import partial
from typing import Any

from esrbridge.embedded import as_role
from shared.db.engine import TrustReader, make_engine
from shared.db.releases import SERVICES
from tests.e2e import story
from tests.e2e.stack import Stack
from tests.service.harness import OPERATOR_TOKEN
from tests.support.cli import run_cli

STEPS = 6
"""Five files, then the correction of the dead letter."""


class StoryRunner:
    """Runs the story for one trust of a running stack, waiting for the effects of each step."""

    def __init__(self, stack: Stack, vpd: str, disturb: Callable[[int], Awaitable[None]] | None = None) -> None:
        """``disturb`` is awaited with the step number in each of the ``STEPS``, while that step's input is applied."""
        self._stack = stack
        self._vpd = vpd
        self._on_step = disturb
        self._step = 0

    async def run(self) -> None:
        lms = f"lms-{self._vpd}"
        self._stack.start(lms)
        try:
            await self._stack.wait_until("the backoff to be reset", self._reset_backoff)
            await self._run_steps()
        finally:
            self._stack.kill(lms)

    async def _reset_backoff(self) -> bool:
        """This trust's LMS has been down since the stack started, so its backoff may exceed a step's timeout."""
        path, reason = f"/v1/trusts/{self._vpd}/site", {"who": "test", "why": "the LMS has started"}
        status = await self._stack.request_json("outbound", path)
        if status and status["waits"]:
            await self._stack.request_json("outbound", f"{path}/try", "POST", json=reason)
        return bool(status) and not status["failures"]

    async def _run_steps(self) -> None:
        effects = (
            self._full_applied, self._changes_applied, self._completions_sent, self._confirmations_matched,
            self._orla_arrived,
        )  # fmt: skip
        for (name, content), has_effect in zip(story.files(self._vpd), effects, strict=True):
            story.put(self._stack.folder, self._vpd, name, content)
            await self._disturb()
            await self._stack.wait_until(f"{name} complete", partial(self._is_complete, name))
            await self._stack.wait_until(f"effects of {name}", has_effect)
        await self._fix_dead_letter()

    async def _disturb(self) -> None:
        if self._on_step:
            await self._on_step(self._step)
        self._step += 1

    async def _is_complete(self, name: str) -> bool:
        files = await self._stack.request_json("ingest", f"/v1/trusts/{self._vpd}/files") or []
        file_name = name.format(vpd=self._vpd)
        return any(file["name"] == file_name and file["status"] == "complete" for file in files)

    async def _full_applied(self) -> bool:
        counts = await self._counts()
        return counts["accounts"].get("temporary") == 1 and counts["certification"] == {"delivered": 2}

    async def _changes_applied(self) -> bool:
        counts = await self._counts()
        promoted = counts["accounts"].get("permanent") == 2
        return promoted and counts["certification"] == {"delivered": 2, "withdrawn": 1}

    async def _completions_sent(self) -> bool:
        counts = await self._counts()
        if counts["completions"].get("waiting") == 2:
            await self._stack.request_json("outbound", f"/v1/trusts/{self._vpd}/completion-files", "POST")
        items = await self._stack.request_json("confirmations", f"/v1/trusts/{self._vpd}/completions/summary")
        return bool(counts["completions"] == {"sent": 2} and items == {"open": 2})

    async def _confirmations_matched(self) -> bool:
        counts = await self._counts()
        return bool(counts["completions"] == {"confirmed": 1, "rejected": 1})

    async def _orla_arrived(self) -> bool:
        counts = await self._counts()
        letters = await self._list_dead_letters()
        return counts["accounts"].get("permanent") == 3 and counts["certification"].get("delivered") == 3 and (
            counts["evidence"] == {"delivered": 1} and len(letters) == 1
        )  # fmt: skip

    async def _fix_dead_letter(self) -> None:
        """Correct and replay the invalid record from the command line, as an operator would."""
        (letter,) = await self._list_dead_letters()
        await self._run_dead_command("edit", letter["id"], "--set", "date_from=2026-02-28", "--why", "typing error")
        await self._run_dead_command("replay", letter["id"], "--why", "mended")
        await self._disturb()
        await self._stack.wait_until("the mended record applied", self._fix_applied)

    async def _fix_applied(self) -> bool:
        counts = await self._counts()
        resolved = await self._stack.request_json(
            "console", f"/v1/trusts/{self._vpd}/dead-letters", params={"state": "resolved"}
        )
        return counts["evidence"] == {"delivered": 2} and bool(resolved)

    async def _list_dead_letters(self) -> list[dict[str, Any]]:
        return list(await self._stack.request_json("console", f"/v1/trusts/{self._vpd}/dead-letters") or [])

    async def _counts(self) -> dict[str, dict[str, int]]:
        empty: dict[str, dict[str, int]] = {"accounts": {}, "certification": {}, "evidence": {}, "completions": {}}
        return dict(await self._stack.request_json("outbound", f"/v1/trusts/{self._vpd}/outbound/summary") or empty)

    async def _run_dead_command(self, action: str, *arguments: str) -> Any:
        url = f"http://127.0.0.1:{self._stack.ports['console']}"
        command = ("dead", action, url, *arguments, "--trust", self._vpd)
        result = await asyncio.to_thread(run_cli, *command, env={"ESRBRIDGE_API_TOKEN": OPERATOR_TOKEN})
        return json.loads(result.stdout) if action == "edit" else result.stdout


def assert_no_personal_data_in_logs(stack: Stack) -> None:
    logs = "\n".join(path.read_text(errors="replace") for path in stack.folder.glob("*.log"))
    assert "file complete" in logs
    for personal in ("Sampleton", "Mockford", "Placeholder", "Specimen", "QQ123456", "19900115", "trust.example"):
        assert personal not in logs, personal


async def observe(stack: Stack, vpd: str) -> dict[str, Any]:
    async with _readers(stack) as readers:
        return await story.observe(readers, story.prepare_lms(stack.folder / f"lms-{vpd}.sqlite", vpd), vpd)


@asynccontextmanager
async def _readers(stack: Stack) -> AsyncIterator[dict[str, TrustReader]]:
    engines = {
        service: make_engine(as_role(stack.database, service, stack.passwords[service]), name="observer", pool=2)
        for service in SERVICES
    }
    try:
        yield {service: TrustReader(engine, service) for service, engine in engines.items()}
    finally:
        for engine in engines.values():
            await engine.dispose()
