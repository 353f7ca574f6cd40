"""Has the LMS tell people how to sign in."""

from collections.abc import Mapping
from typing import Final

import structlog

from services.outbound.model.accounts import AccountRow
from services.outbound.model.changes import Change
from services.outbound.model.limits import NoLimit
from services.outbound.rules.accounts.unique_values import list_unique_values
from services.outbound.store.accounts import account_store, people_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.accounts.people_store import AccountSelection
from services.outbound.sync.context import SyncWorker
from services.outbound.sync.execute import admit_and_execute
from shared.lms.linking_port import LoginMessage

_KINDS_IN_ORDER: Final = ("revocation", "invitation", "username")

log = structlog.get_logger(__name__)


class LoginMessageSender(SyncWorker):
    """Sends one trust's pending messages, each once the LMS shows the change that it is about."""

    async def run(self) -> int:
        """Send the messages, and return the number of people."""
        rows = await self._load_recipients()
        if not rows or not (await self._context.fetch_abilities()).can_send:
            return 0
        is_sent: dict[str, bool] = {}
        for outcome in await admit_and_execute(self._context, await self._decide(rows)):
            person_id = outcome.change.person_id
            is_sent[person_id] = is_sent.get(person_id, True) and outcome.result.is_successful
            if outcome.result.status == "rejected":
                log.warning("login message not sent", vpd=self._vpd, code=outcome.result.code)
        async with self._work.engine.begin() as connection:
            await account_store.apply(connection, self._vpd, Transition.FINISH_MESSAGES, is_sent)
        return len(is_sent)

    async def _load_recipients(self) -> dict[str, AccountRow]:
        """Return the accounts with a message, by idnumber."""
        rows: dict[str, AccountRow] = {}
        now = self._work.clock.now()
        after = ""
        while True:
            async with self._work.reading() as connection:
                page = await people_store.load_page(connection, self._trust, now, AccountSelection.WITH_MESSAGES, after)
            if not page:
                return rows
            rows |= {row.seen.idnumber: row for row in page if row.seen}
            after = page[-1].person_id

    async def _decide(self, rows: Mapping[str, AccountRow]) -> list[Change[LoginMessage]]:
        current = await self._context.read_accounts(list(rows))
        changes = []
        for idnumber, row in rows.items():
            if list_unique_values(current.get(idnumber)) != list_unique_values(row.seen):
                continue
            messages = [LoginMessage(idnumber, kind) for kind in _KINDS_IN_ORDER if kind in row.login_messages]
            changes += [Change(row.person_id, "send_login_messages", item, NoLimit.MESSAGE) for item in messages]
        return changes
