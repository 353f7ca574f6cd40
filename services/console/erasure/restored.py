"""Erases people again whose erasure only the record outside the database knows of."""

import time
from typing import Final

import structlog

from services.console.erasure.requests import ErasureRequests
from shared.contracts.staff import erasure as contract
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.network.service_client import ServiceClient, ServiceError
from shared.platform.erasure import history

PAUSE_SECONDS: Final = 30.0
"""Between attempts of running services. The record may list people who are never stored again."""

log = structlog.get_logger(__name__)


class RestoredErasures:
    """Repeats each erasure once the files since the backup have ended the person's records again."""

    def __init__(
        self,
        work: UnitOfWorkFactory,
        client: ServiceClient,
        requests: ErasureRequests,
        vpds: list[str],
        *,
        is_embedded: bool,
    ) -> None:
        self._work = work
        self._client = client
        self._requests = requests
        self._vpds = vpds
        self._pause_seconds = 0.0 if is_embedded else PAUSE_SECONDS
        self._due_at = 0.0

    async def run(self) -> int:
        """Register the erasures that can be repeated now, and return their number."""
        if time.monotonic() < self._due_at:
            return 0
        async with self._work.reading() as connection:
            vpds = await history.list_restored_trusts(connection, self._vpds)
        if vpds:
            self._due_at = time.monotonic() + self._pause_seconds
        count = 0
        for vpd in vpds:
            try:
                count += await self._erase(vpd)
            except ServiceError as error:
                log.warning("erasures not applied again yet, retrying", vpd=vpd, service=error.service)
        return count

    async def _erase(self, vpd: str) -> int:
        count, after = 0, ""
        while True:
            page = await self._client.call(contract.LIST_RESTORED.at(vpd), after=after)
            checks = await self._requests.check_people(vpd, page.people)
            # Their completions were dealt with the first time, but the restored bridge may have reopened an account.
            blocked: set[str] = set()
            for check in checks:
                blocked.update(check.refusals)
                blocked.update(key for key, why in check.waits.items() if why == contract.AWAITS_SUSPENSION)
            people = [person for person in page.people if blocked.isdisjoint(person.file_numbers)]
            if people:
                why = "the record of erasures lists the person, and the database had lost their erasure"
                await self._requests.register(vpd, people, "ESR Bridge", contract.ERASE_ACTION, why, page.erased_on)
                count += len(people)
            after = page.next
            if not after:
                return count
