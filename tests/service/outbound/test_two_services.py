"""Two service instances with an LMS on a real socket: what each one reports and does."""

import asyncio
from collections.abc import AsyncIterator, Mapping
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path
from typing import Any

import pytest

from sandbox.lms.http import create_app
from sandbox.lms.site import SandboxLms
from shared.events import Person
from tests.service.harness import RunningService, running
from tests.service.outbound.bench import make_person
from tests.service.outbound.replicas import replicas, revised
from tests.support.serving import serve_app
from tests.support.settings_files import write_settings
from tests.support.trust_settings import build_trust_config
from tests.support.waiting import eventually

TOKEN = "the-right-token"


class TwoInstanceRig:
    """Two instances, the LMSs of two trusts, and their token files."""

    def __init__(self, database: str, passwords: Mapping[str, str], broker: str, folder: Path) -> None:
        self.folder = folder
        self.lms = {vpd: SandboxLms(folder / f"{vpd}.sqlite", vpd) for vpd in ("991", "992")}
        self.urls: dict[str, str] = {}
        self._service_args: Any = {
            "database": database,
            "password": passwords["outbound"],
            "broker": broker,
            "files": folder,
        }
        self._passwords = passwords
        for vpd in self.lms:
            self.token_file(vpd).write_text(TOKEN)

    def token_file(self, vpd: str) -> Path:
        return self.folder / f"token-{vpd}"

    def write_config(self) -> None:
        """Write the configuration with the current URLs."""
        lms = {vpd: {"driver": "sandbox", "url": url, "token_file": f"token-{vpd}"} for vpd, url in self.urls.items()}
        write_settings(self.folder, *({"vpd": vpd, "lms": settings} for vpd, settings in lms.items()))

    @asynccontextmanager
    async def started(self, number: int = 2) -> AsyncIterator[list[RunningService]]:
        """Start instances whose leases last ten minutes unless released."""
        async with AsyncExitStack() as stack:
            for vpd, lms in self.lms.items():
                self.urls[vpd] = stack.enter_context(serve_app(create_app(lms, token=TOKEN))) + self.urls.get(vpd, "")
            self.write_config()
            yield [
                await stack.enter_async_context(
                    running("outbound", **self._service_args, follows=True, claim_seconds=600)
                )
                for _ in range(number)
            ]

    async def send_people(self, vpd: str, *people: Person, file_no: int = 7) -> None:
        """Handle events in a third process that does nothing else; in production either instance would."""
        trusts = [build_trust_config(vpd=vpd) for vpd in self.lms]
        async with replicas(self._service_args["database"], self._passwords, trusts, number=1) as [handler]:
            await handler.send_people(vpd, *people, file_no=file_no)

    def accounts(self, vpd: str) -> dict[str, str]:
        return {account["idnumber"]: account["lastname"] for account in self.lms[vpd].accounts()}


@pytest.fixture
def stand(database: str, passwords: Mapping[str, str], rabbitmq_url: str, tmp_path: Path) -> TwoInstanceRig:
    return TwoInstanceRig(database, passwords, rabbitmq_url, tmp_path)


async def lms_status(service: RunningService, vpd: str = "991") -> Any:
    return (await service.client.get(f"/v1/trusts/{vpd}/site")).json()


async def test_two_instances_create_each_account_once_and_update_it(stand: TwoInstanceRig) -> None:
    people = [make_person(str(9_000_000 + number)) for number in range(30)]
    async with stand.started():
        for revision in range(1, 4):
            changed = [revised(person, revision, last_name=f"Name{revision}") for person in people]
            await asyncio.gather(*(stand.send_people(vpd, *changed, file_no=revision) for vpd in stand.lms))
        expected = {vpd: {f"{vpd}-{person.person_id}": "Name3" for person in people} for vpd in stand.lms}

        async def done() -> bool:
            return {vpd: stand.accounts(vpd) for vpd in stand.lms} == expected

        await eventually(done)
        assert [len(lms.accounts()) for lms in stand.lms.values()] == [30, 30]


async def test_instances_agree_on_a_bad_token_and_retry_once_replaced(
    stand: TwoInstanceRig,
) -> None:
    stand.token_file("991").write_text("a wrong one")
    async with stand.started() as services:
        await stand.send_people("991", make_person())

        async def all_paused() -> bool:
            return all([(await lms_status(service))["waits"] for service in services])

        await eventually(all_paused)
        first, second = [await lms_status(service) for service in services]
        assert first == second
        assert first["code"].startswith("LMS_MISCONFIGURED")
        assert "token" in first["findings"][0]["sentence"]
        stand.token_file("991").write_text(TOKEN)

        async def account_created() -> bool:
            return bool(stand.accounts("991")) and not any(
                [(await lms_status(service))["waits"] for service in services]
            )

        await eventually(account_created)


async def test_corrected_url_is_tried_immediately(stand: TwoInstanceRig) -> None:
    stand.urls["991"] = "/nowhere"
    async with stand.started() as services:
        await stand.send_people("991", make_person())

        async def all_paused() -> bool:
            return all([(await lms_status(service))["waits"] for service in services])

        await eventually(all_paused)
        stand.urls["991"] = stand.urls["991"].removesuffix("/nowhere")
        stand.write_config()

        async def account_created() -> bool:
            return bool(stand.accounts("991"))

        await eventually(account_created)


async def test_unreadable_secret_pauses_only_its_trust(stand: TwoInstanceRig) -> None:
    stand.token_file("991").unlink()
    async with stand.started(1) as [service]:
        for vpd in stand.lms:
            await stand.send_people(vpd, make_person())

        async def only_one_paused() -> bool:
            return bool(stand.accounts("992")) and (await lms_status(service))["waits"]

        await eventually(only_one_paused)
        status = await lms_status(service)
        assert "token-991 cannot be read: No such file or directory" in status["findings"][0]["sentence"]
        ready = await service.client.get("/health/ready")
        assert ready.status_code == 200
        assert ready.json()["waiting"] == {"reconcile 991": status["code"]}
        stand.token_file("991").write_text(TOKEN)

        async def account_created() -> bool:
            return bool(stand.accounts("991"))

        await eventually(account_created)
