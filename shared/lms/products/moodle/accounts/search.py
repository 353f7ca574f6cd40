"""Looks up accounts. Without view permissions Moodle returns nothing, so a canary account is looked up too."""

from collections.abc import Iterable, Sequence
from typing import Final, Literal
from zoneinfo import ZoneInfo

from shared.errors import LmsMisconfiguredError, LmsUnavailableError
from shared.lms.products.moodle.accounts.rows import MoodleUser, parse_users
from shared.lms.products.moodle.accounts.rules import is_sendable, is_username
from shared.lms.products.moodle.form import batch_values
from shared.lms.web_services.client import MoodleClient

_BY_FIELD: Final = "core_user_get_users_by_field"
_SEARCH: Final = "core_user_get_users"


class MoodleSearch:
    """Looks up accounts on one Moodle site.

    ``known_user`` is the idnumber of an existing account other than the service account. All methods can raise
    LmsUnavailableError, LmsBusyError or LmsMisconfiguredError.
    """

    def __init__(self, call: MoodleClient, known_user: str, zone: ZoneInfo) -> None:
        self._call = call
        self.known_user = known_user
        self.zone = zone
        self._own_id: int | None = None
        self._functions: frozenset[str] = frozenset()

    async def own_id(self) -> int:
        """Return the service account's ID. That account must never be modified, to avoid locking the bridge out."""
        if self._own_id is None:
            self.load_site_info(await self._call.query("core_webservice_get_site_info"))
        return self._own_id or 0

    async def has_function(self, function: str) -> bool:
        """Return whether the site's external service provides a function."""
        await self.own_id()
        return function in self._functions

    def load_site_info(self, info: object) -> None:
        """Store the service account's id and permitted functions from the site information."""
        user_id = info.get("userid") if isinstance(info, dict) else None
        if not isinstance(user_id, int):
            raise LmsUnavailableError(
                "the response is not from Moodle (the site information is in an unexpected format)"
            )
        self._own_id = user_id
        functions = info.get("functions", ()) if isinstance(info, dict) else ()
        self._functions = frozenset(str(item.get("name")) for item in functions if isinstance(item, dict))

    async def by_idnumbers(self, idnumbers: Iterable[str]) -> dict[str, list[MoodleUser]]:
        """Return the accounts for each idnumber. Moodle does not enforce uniqueness, so there may be several.

        Raises LmsMisconfiguredError if the canary account is not found too, because an empty result is then
        meaningless.
        """
        if not self.known_user:
            raise LmsMisconfiguredError(
                "lms.moodle.known_user is not set, so the bridge cannot check whether accounts are missing or hidden",
                "canary-unset",
            )
        matches: dict[str, list[MoodleUser]] = {}
        for batch in batch_values(sorted(set(idnumbers) - {""}), self._call.variables, reserved=2):
            rows = await self.by_field("idnumber", [*batch, self.known_user])
            known = [row for row in rows if row.idnumber == self.known_user]
            if not known or known[0].missing:
                raise LmsMisconfiguredError(
                    "Moodle no longer returns the known account (lms.moodle.known_user)", "canary-unseen"
                )
            for row in rows:
                matches.setdefault(row.idnumber, []).append(row)
        return matches

    async def by_usernames(self, usernames: Iterable[str]) -> dict[str, MoodleUser]:
        """Return the account for each username, skipping invalid usernames."""
        search_values = sorted({name for name in usernames if is_username(name)})
        rows: list[MoodleUser] = []
        for batch in batch_values(search_values, self._call.variables, reserved=1):
            rows += await self.by_field("username", batch)
        return {row.username: row for row in rows}

    async def by_ids(self, ids: Iterable[int]) -> list[MoodleUser]:
        """Return the accounts with these IDs."""
        rows: list[MoodleUser] = []
        for batch in batch_values([str(number) for number in ids], self._call.variables, reserved=1):
            rows += await self.by_field("id", batch)
        return rows

    async def by_field(self, name: str, values: Sequence[str]) -> list[MoodleUser]:
        """Return accounts whose field exactly matches one of the values, which must fit in a single request."""
        pairs = [("field", name), *((f"values[{index}]", value) for index, value in enumerate(values))]
        return parse_users(await self._call.query(_BY_FIELD, pairs), self.zone)

    async def find_used_emails(self, emails: Iterable[str]) -> set[str]:
        """Return the e-mail addresses that are in use, as written or in lower case.

        Moodle itself detects other letter cases when it creates an account.
        """
        search_values = sorted(
            {form for email in emails if is_sendable(email) for form in (email, email.lower())} - {""}
        )
        matches: set[str] = set()
        for batch in batch_values(search_values, self._call.variables, reserved=1):
            matches |= {row.email.casefold() for row in await self.by_field("email", batch)}
        return matches

    async def by_email(self, email: str) -> list[MoodleUser]:
        """Return accounts with this e-mail address, ignoring case as Moodle does when creating an account."""
        rows = await self._search_like("email", email)
        return [row for row in rows if row.email.casefold() == email.casefold()]

    async def by_name(self, key: Literal["firstname", "lastname"], name: str) -> list[MoodleUser]:
        """Return accounts with this first or last name, ignoring case."""
        rows = await self._search_like(key, name)
        return [row for row in rows if row.core.get(key, "").casefold() == name.casefold()]

    async def _search_like(self, key: str, text: str) -> list[MoodleUser]:
        if not text or not is_sendable(text):
            return []
        response = await self._call.query(
            _SEARCH, [("criteria[0][key]", key), ("criteria[0][value]", escape_wildcards(text))]
        )
        if not isinstance(response, dict) or response.get("warnings"):
            # Moodle ignores an unknown key and returns every user.
            raise LmsMisconfiguredError(
                f"Moodle cannot search for accounts by {key}. This version of Moodle may not be supported."
            )
        return parse_users(response.get("users"), self.zone)


def escape_wildcards(text: str) -> str:
    """Escape the SQL wildcards ``%`` and ``_``."""
    return text.replace("\\", "\\\\").replace("%", "\\%").replace("_", "\\_")
