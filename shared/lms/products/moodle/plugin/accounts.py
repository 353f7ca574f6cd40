"""The account operations of the driver ``moodle-plugin``."""

from collections.abc import AsyncIterator, Sequence
from contextlib import suppress
from typing import Final

from shared.common.json_types import Json
from shared.errors import LmsMisconfiguredError
from shared.lms.linking_port import AccountLink, IdnumberChange, LoginMessage
from shared.lms.products.moodle.accounts.adopt import BRIDGE_IDNUMBER
from shared.lms.products.moodle.accounts.rules import is_sendable, normalise_account
from shared.lms.products.moodle.plugin.client import MAX_ROWS_PER_CALL, PluginClient, ReplyLostError
from shared.lms.products.moodle.plugin.responses import Page, User, UserId
from shared.lms.writer_port import Account, AccountSearchCriteria, Candidate, ListingUnsupportedError, OperationResult

MAX_SLOW_ROWS_PER_CALL: Final = 50
"""For rows that each hash a password and send an e-mail, or compare a user's training."""

MAX_UPDATES_PER_CALL: Final = 250


class PluginAccounts:
    """Implements the operations of ``Accounts``, links, login messages and both listings of accounts."""

    commit_delay_seconds = 30.0
    """The plugin's lock makes an earlier retry safe, but a site that timed out needs a rest."""

    def __init__(self, plugin: PluginClient) -> None:
        self._plugin = plugin

    async def ensure_account(self, accounts: Sequence[Account]) -> list[OperationResult]:
        """Create or update accounts. Moodle e-mails a password to a new account that signs in with one."""
        return await self._save_accounts(accounts, MAX_SLOW_ROWS_PER_CALL, creates=True)

    async def update_account(self, accounts: Sequence[Account]) -> list[OperationResult]:
        """Update existing accounts. Suspended accounts stay suspended."""
        return await self._save_accounts(accounts, MAX_UPDATES_PER_CALL, creates=False)

    async def suspend(self, idnumbers: Sequence[str]) -> list[OperationResult]:
        """Suspend accounts, which ends their sessions."""
        return await self._change_accounts("set_suspended", [{"user": key} for key in idnumbers], suspended=True)

    async def reactivate(self, idnumbers: Sequence[str]) -> list[OperationResult]:
        """Reactivate suspended accounts."""
        return await self._change_accounts("set_suspended", [{"user": key} for key in idnumbers], suspended=False)

    async def find_account(self, idnumber: str) -> Candidate | None:
        """Return the account with this key, or None. If there are several, return the oldest."""
        (found,) = await self.find_candidates([AccountSearchCriteria(idnumber)])
        return next((account for account in found if account.idnumber == idnumber), None)

    async def find_candidates(self, sought: Sequence[AccountSearchCriteria]) -> list[list[Candidate]]:
        """For each person, return the accounts with the same key, user name, e-mail address or last name.

        The employee number is tried as both an idnumber and a user name.
        """
        searches = [_list_search_values(criteria) for criteria in sought]
        index: dict[tuple[str, str], dict[int, User]] = {}
        for batch in self._plugin.split([[value] for value in sorted(set().union(*searches))], 4 * MAX_ROWS_PER_CALL):
            params = {kind: [value for other, value in batch if other == kind] for kind in dict(batch)}
            for user in await self._plugin.request("find_accounts", list[User], **params):
                for value in _list_user_values(user):
                    index.setdefault(value, {})[user.id] = user
        matches = [{key: user for value in values for key, user in index.get(value, {}).items()} for values in searches]
        return [[users[key].to_candidate() for key in sorted(users)] for users in matches]

    async def find_deleted_accounts(self, lms_ids: Sequence[str]) -> set[str]:
        """Return the user IDs whose accounts are marked as deleted. Raises ListingUnsupportedError."""
        try:
            await self._plugin.fetch_site()
        except LmsMisconfiguredError as error:
            if error.finding != "plugin-missing":
                raise
            raise ListingUnsupportedError(error.sentence) from None
        return {
            str(user.id)
            for rows in self._plugin.split([[{"id": to_user_id(lms_id)}] for lms_id in lms_ids])
            for user in await self._plugin.request("find_deleted", list[UserId], rows=rows)
        }

    async def adopt(self, lms_id: str, idnumber: str, *, instead_of: str = "") -> OperationResult:
        """Set an account's idnumber. A key is also linked to it, unless the account is linked to someone else."""
        if instead_of:
            await self.unlink_accounts([AccountLink(instead_of, lms_id)], retracts_training=False)
        if BRIDGE_IDNUMBER.fullmatch(idnumber):
            if (holder := await self.find_account(idnumber)) and holder.lms_id != lms_id:
                return OperationResult("rejected", "idnumber-taken")
            (linked,) = await self.link_accounts([AccountLink(idnumber, lms_id)])
            if not linked.is_successful:
                return linked
        (result,) = await self.set_idnumbers([IdnumberChange(lms_id, idnumber, is_imported=False)])
        return result

    async def can_link(self) -> bool:
        """Whether the site stores links, which it always does."""
        return True

    async def link_accounts(self, links: Sequence[AccountLink]) -> list[OperationResult]:
        """Store links. An account that is linked to another key is rejected."""
        return await self._send_rows(
            "link_accounts", [{"user": link.key, "id": to_user_id(link.lms_id)} for link in links]
        )

    async def unlink_accounts(self, links: Sequence[AccountLink], *, retracts_training: bool) -> list[OperationResult]:
        """Remove links. Training cannot be retracted from an account that still has the key as its idnumber."""
        rows = [{"user": link.key, "id": to_user_id(link.lms_id)} for link in links]
        return await self._send_rows("unlink_accounts", rows, MAX_SLOW_ROWS_PER_CALL, retract=retracts_training)

    async def set_idnumbers(self, changes: Sequence[IdnumberChange]) -> list[OperationResult]:
        """Set accounts' own idnumbers."""
        rows = []
        for change in changes:
            row = {"id": to_user_id(change.lms_id), "idnumber": change.idnumber}
            if change.successor_id:
                row["successor"] = to_user_id(change.successor_id)
            rows.append(row)
        return await self._send_rows("set_idnumbers", rows)

    async def send_login_messages(self, messages: Sequence[LoginMessage]) -> list[OperationResult]:
        """Have Moodle send e-mails. Only a manual account that has never signed in gets an invitation."""
        rows = [{"user": message.idnumber, "kind": message.kind} for message in messages]
        return await self._send_rows("send_login_messages", rows, MAX_SLOW_ROWS_PER_CALL)

    async def list_accounts(self, prefix: str) -> AsyncIterator[Sequence[Candidate]]:
        """Yield pages of the accounts whose key starts with ``prefix``."""
        async for page in self._plugin.fetch_pages("list_accounts", Page[User], prefix=prefix):
            yield [user.to_candidate() for user in page.items]

    def list_site_accounts(self) -> AsyncIterator[Sequence[Candidate]]:
        """Yield pages of all accounts except the built-in ones."""
        return self.list_accounts("")

    async def _save_accounts(self, accounts: Sequence[Account], size: int, *, creates: bool) -> list[OperationResult]:
        rows = [_to_row(account) for account in accounts if _can_send(account)]
        results = iter(await self._change_accounts("save_accounts", rows, size, create=creates))
        return [next(results) if _can_send(item) else OperationResult("rejected", "value-invalid") for item in accounts]

    async def _change_accounts(
        self, function: str, rows: Sequence[object], size: int = MAX_ROWS_PER_CALL, **options: object
    ) -> list[OperationResult]:
        """Send rows until a reply is lost. The earlier results are kept, and the rest are unknown."""
        results: list[OperationResult] = []
        with suppress(ReplyLostError):
            for batch in self._plugin.split([[row] for row in rows], size):
                results += await self._send_rows(function, batch, size, **options)
        return results + [OperationResult("unknown")] * (len(rows) - len(results))

    async def _send_rows(
        self, function: str, rows: Sequence[object], size: int = MAX_ROWS_PER_CALL, **options: object
    ) -> list[OperationResult]:
        return [outcome.to_result() for outcome in await self._plugin.send_rows(function, rows, size=size, **options)]


def _can_send(account: Account) -> bool:
    """Whether a form can hold the account. The client would drop a NUL, and Moodle would store a different value."""
    names = (account.first_name, account.middle_names, account.last_name)
    values = (account.idnumber, account.username, account.email, *names, *(field.value for field in account.fields))
    return is_sendable("".join(values))


def _to_row(account: Account) -> Json:
    account = normalise_account(account)
    row: Json = {
        "user": account.idnumber,
        "username": account.username,
        "firstname": account.first_name,
        "lastname": account.last_name,
        "email": account.email,
        "auth": account.auth,
        "suspended": account.suspended,
        "fields": [{"shortname": field.name, "value": field.value} for field in account.fields],
    }
    if "middle_names" not in account.unknown:
        row["middlename"] = account.middle_names
    return row


def to_user_id(lms_id: str) -> int:
    """Return a user id, or 0 for an operator's text that is none, which would make Moodle refuse the whole call."""
    return int(lms_id) if lms_id.isascii() and lms_id.isdecimal() and len(lms_id) < 19 else 0


def _list_search_values(criteria: AccountSearchCriteria) -> set[tuple[str, str]]:
    values = {
        ("keys", criteria.idnumber),
        ("keys", criteria.employee_number),
        ("usernames", criteria.username.lower()),
        ("usernames", criteria.employee_number.lower()),
        ("emails", criteria.email.lower()),
        ("lastnames", criteria.last_name.lower()),
    }
    return {value for value in values if value[1]}


def _list_user_values(user: User) -> set[tuple[str, str]]:
    return {
        ("keys", user.key),
        ("keys", user.idnumber),
        ("usernames", user.username.lower()),
        ("emails", user.email.lower()),
        ("lastnames", user.lastname.lower()),
    }
