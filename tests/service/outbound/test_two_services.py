"""Two service instances with an LMS on a real socket: what each one reports and does."""

import asyncio
from collections.abc import AsyncIterator, Mapping
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path
from typing import Any

import pytest

from sandbox.lms.http import create_app
from sandbox.lms.site import SandboxLms
from shared.config import TrustConfig
from shared.events import Person
from tests.e2e.test_lms_products import served
from tests.service.harness import Running, running
from tests.service.outbound.bench import somebody
from tests.service.outbound.replicas import renamed, replicas
from tests.service.test_settings_in_force import write
from tests.support.waiting import eventually

TOKEN = "the-right-token"


class Stand:
    """Two instances, the LMSs of two trusts, and their token files."""

    def __init__(self, database: str, passwords: Mapping[str, str], broker: str, folder: Path) -> None:
        self.folder = folder
        self.lms = {vpd: SandboxLms(folder / f"{vpd}.sqlite", vpd) for vpd in ("991", "992")}
        self.urls: dict[str, str] = {}
        self._given: Any = {"database": database, "password": passwords["outbound"], "broker": broker, "files": folder}
        self._passwords = passwords
        for vpd in self.lms:
            self.token(vpd).write_text(TOKEN)

    def token(self, vpd: str) -> Path:
        return self.folder / f"token-{vpd}"

    def settle(self) -> None:
        """Write the configuration with the current URLs."""
        lms = {vpd: {"driver": "sandbox", "url": url, "token_file": f"token-{vpd}"} for vpd, url in self.urls.items()}
        write(self.folder, *({"vpd": vpd, "lms": settings} for vpd, settings in lms.items()))

    @asynccontextmanager
    async def started(self, number: int = 2) -> AsyncIterator[list[Running]]:
        """Start instances whose leases last ten minutes unless released."""
        async with AsyncExitStack() as stack:
            for vpd, lms in self.lms.items():
                self.urls[vpd] = stack.enter_context(served(create_app(lms, token=TOKEN))) + self.urls.get(vpd, "")
            self.settle()
            yield [
                await stack.enter_async_context(running("outbound", **self._given, follows=True, claim_seconds=600))
                for _ in range(number)
            ]

    async def tell(self, vpd: str, *people: Person, file_no: int = 7) -> None:
        """Handle events in a third process that does nothing else; in production either instance would."""
        trusts = [TrustConfig(vpd=vpd) for vpd in self.lms]
        async with replicas(self._given["database"], self._passwords, trusts, number=1) as [handler]:
            await handler.tell(vpd, *people, file_no=file_no)

    def accounts(self, vpd: str) -> dict[str, str]:
        return {account["idnumber"]: account["lastname"] for account in self.lms[vpd].accounts()}


@pytest.fixture
def stand(database: str, passwords: Mapping[str, str], rabbitmq_url: str, tmp_path: Path) -> Stand:
    return Stand(database, passwords, rabbitmq_url, tmp_path)


async def site(service: Running, vpd: str = "991") -> Any:
    return (await service.client.get(f"/v1/trusts/{vpd}/site")).json()


async def test_two_instances_make_each_account_once_and_keep_it_up(stand: Stand) -> None:
    people = [somebody(str(9_000_000 + number)) for number in range(30)]
    async with stand.started():
        for revision in range(1, 4):
            told = [renamed(person, revision, last_name=f"Name{revision}") for person in people]
            await asyncio.gather(*(stand.tell(vpd, *told, file_no=revision) for vpd in stand.lms))
        wanted = {vpd: {f"{vpd}-{person.person_id}": "Name3" for person in people} for vpd in stand.lms}

        async def done() -> bool:
            return {vpd: stand.accounts(vpd) for vpd in stand.lms} == wanted

        await eventually(done)
        assert [len(lms.accounts()) for lms in stand.lms.values()] == [30, 30]


async def test_a_token_that_is_replaced_is_tried_at_once_and_both_instances_say_the_same_meanwhile(
    stand: Stand,
) -> None:
    stand.token("991").write_text("a wrong one")
    async with stand.started() as services:
        await stand.tell("991", somebody())

        async def barred() -> bool:
            return all([(await site(service))["waits"] for service in services])

        await eventually(barred)
        first, second = [await site(service) for service in services]
        assert first == second
        assert first["code"].startswith("LMS_MISCONFIGURED")
        assert "token" in first["findings"][0]["sentence"]
        stand.token("991").write_text(TOKEN)

        async def made() -> bool:
            return bool(stand.accounts("991")) and not any([(await site(service))["waits"] for service in services])

        await eventually(made)


async def test_a_site_whose_address_is_corrected_is_tried_at_once(stand: Stand) -> None:
    stand.urls["991"] = "/nowhere"
    async with stand.started() as services:
        await stand.tell("991", somebody())

        async def waits() -> bool:
            return all([(await site(service))["waits"] for service in services])

        await eventually(waits)
        stand.urls["991"] = stand.urls["991"].removesuffix("/nowhere")
        stand.settle()

        async def made() -> bool:
            return bool(stand.accounts("991"))

        await eventually(made)


async def test_a_secret_that_cannot_be_read_keeps_one_trust_waiting_and_the_service_at_work(stand: Stand) -> None:
    stand.token("991").unlink()
    async with stand.started(1) as [service]:
        for vpd in stand.lms:
            await stand.tell(vpd, somebody())

        async def told() -> bool:
            return bool(stand.accounts("992")) and (await site(service))["waits"]

        await eventually(told)
        said = await site(service)
        assert "token-991 cannot be read: No such file or directory" in said["findings"][0]["sentence"]
        ready = await service.client.get("/health/ready")
        assert ready.status_code == 200
        assert ready.json()["waiting"] == {"reconcile 991": said["code"]}
        stand.token("991").write_text(TOKEN)

        async def made() -> bool:
            return bool(stand.accounts("991"))

        await eventually(made)
