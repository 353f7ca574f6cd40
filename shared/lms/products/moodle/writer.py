"""Driver ``moodle-rest``: accounts and competency ratings in Moodle (4.3) through its REST web services.

Moodle has no equivalent of job assignments, so this driver takes none. Responses are not trusted on their own: accounts
are looked up before creation, and writes are read back.
"""

import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Final
from zoneinfo import ZoneInfo

import httpx2

from shared.errors import ConfigurationError
from shared.lms.account_settings import FieldMapping
from shared.lms.products.moodle.accounts import checks, rules
from shared.lms.products.moodle.accounts.adopt import adopt, candidates
from shared.lms.products.moodle.accounts.guard import KeyLocks, Unsettled
from shared.lms.products.moodle.accounts.rows import candidate
from shared.lms.products.moodle.accounts.search import MoodleSearch
from shared.lms.products.moodle.accounts.sync import MoodleKeeper
from shared.lms.products.moodle.accounts.update import Answers, rejected
from shared.lms.products.moodle.learning import checks as learning_checks
from shared.lms.products.moodle.learning.ratings import MoodleRatings
from shared.lms.products.moodle.plugin_client import MoodlePlugin
from shared.lms.products.moodle.settings import MoodleSiteSettings
from shared.lms.products.moodle.write_calls import MoodleWriter
from shared.lms.web_services.client import MoodleCall
from shared.lms.writer_port import Account, Answer, Candidate, Certification, Evidence, Finding, Sought

SETTLING: Final = 60.0
"""The minimum time to allow for a call that is still running at the site after it timed out."""


class MoodleRest:
    """Writes accounts to one Moodle site, and training records if the trust has a competency framework.

    ``fields`` are the trust's profile fields, used here for their menu options. ``token`` reads the token for each
    call; ``clock`` counts seconds. Every operation raises LmsUnavailableError if the site is unavailable, LmsBusyError
    if it is rate limiting, and LmsMisconfiguredError if an operator must act. Raises ConfigurationError if
    ``settings.time_zone`` is invalid.
    """

    def __init__(
        self,
        settings: MoodleSiteSettings,
        fields: Sequence[FieldMapping],
        token: Callable[[], str],
        *,
        transport: httpx2.AsyncBaseTransport | None = None,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self.settling = max(SETTLING, 2 * settings.timeout_seconds)
        self._menus = {one.to: one.options for one in fields if one.kind == "menu"}
        self._call = MoodleCall(
            settings.url,
            token,
            timeout=settings.timeout_seconds,
            variables=settings.moodle.variables,
            transport=transport,
        )
        self._search = MoodleSearch(self._call, settings.moodle.known_user, _zone(settings.time_zone))
        self._writer = MoodleWriter(self._call)
        self._keeper = MoodleKeeper(self._search, self._writer, Unsettled(self.settling, clock))
        self._locks = KeyLocks()
        self._moodle = settings.moodle
        self._plugin = MoodlePlugin(self._call, self._search)
        self._ratings = MoodleRatings(self._call, self._search, settings.moodle, self.settling, clock)

    async def check(self) -> list[Finding]:
        """Check that the site is usable and would store what we send."""
        if self._moodle.framework is None:
            return await checks.findings(self._call, self._search)
        found = await checks.findings(self._call, self._search, learning_checks.FUNCTIONS)
        return found or await learning_checks.findings(self._call, self._search, self._moodle)

    async def close(self) -> None:
        """Close connections."""
        await self._call.close()

    async def ensure_account(self, accounts: Sequence[Account]) -> list[Answer]:
        """Create or update accounts. Suspended accounts stay suspended."""
        return await self._keep(accounts, self._keeper.ensure)

    async def update_account(self, accounts: Sequence[Account]) -> list[Answer]:
        """Update existing accounts. Suspended accounts stay suspended."""
        return await self._keep(accounts, self._keeper.update)

    async def suspend(self, idnumbers: Sequence[str]) -> list[Answer]:
        """Suspend accounts: their open sessions end at once."""
        return await self._flag(idnumbers, suspended=True)

    async def reactivate(self, idnumbers: Sequence[str]) -> list[Answer]:
        """Reactivate suspended accounts."""
        return await self._flag(idnumbers, suspended=False)

    async def find_account(self, idnumber: str) -> Candidate | None:
        """Return the account as Moodle holds it, or None. Of several with this idnumber it is the oldest."""
        rows = (await self._search.by_idnumbers([idnumber])).get(idnumber)
        return candidate(rows[0]) if rows else None

    async def absent(self, idnumbers: Sequence[str]) -> list[str]:
        """Return the idnumbers that no account has, if the site can check them in bulk."""
        return await self._plugin.absent(idnumbers)

    async def candidates(self, sought: Sequence[Sought]) -> list[list[Candidate]]:
        """Return, for each person, the accounts with the same idnumber, username, address or last name.

        The employee number counts as an idnumber and as a username.
        """
        return await candidates(self._search, sought)

    async def adopt(self, lms_id: str, idnumber: str, *, instead_of: str = "") -> Answer:
        """Give an account our idnumber, unless that is another's, or the account already is another person's."""
        async with self._locks.hold([f"id/{idnumber}"]):
            return await adopt(self._search, self._writer, lms_id, idnumber, instead_of)

    async def record_completion(self, certifications: Sequence[Certification]) -> list[Answer]:
        """Rate the competency with the certification's idnumber, with the dates in the note."""
        return await self._ratings.record(certifications)

    async def add_evidence(self, evidence: Sequence[Evidence]) -> list[Answer]:
        """Note evidence under the competency that is set for it; without one it is refused with ``no-evidence``."""
        return await self._ratings.add_evidence(evidence)

    async def _keep(
        self, accounts: Sequence[Account], work: Callable[[Mapping[str, Account]], Awaitable[Answers]]
    ) -> list[Answer]:
        """Apply an operation to all valid accounts. Repeated idnumbers go into successive batches."""
        tidied = [rules.tidy(account) for account in accounts]
        answers = [rejected(rules.fault(account, self._menus)) for account in tidied]
        sound = [index for index, answer in enumerate(answers) if not answer.code]
        for turn in _turns([tidied[index].idnumber for index in sound]):
            wanted = {tidied[sound[place]].idnumber: tidied[sound[place]] for place in turn}
            async with self._locks.hold(key for account in wanted.values() for key in _keys(account)):
                made = await work(wanted)
            for place in turn:
                answers[sound[place]] = made[tidied[sound[place]].idnumber]
        return answers

    async def _flag(self, idnumbers: Sequence[str], *, suspended: bool) -> list[Answer]:
        wanted = sorted(set(idnumbers))
        if not wanted:
            return []
        async with self._locks.hold(f"id/{one}" for one in wanted):
            answers = await self._keeper.suspend(wanted, suspended=suspended)
        return [answers[one] for one in idnumbers]


def _zone(name: str) -> ZoneInfo:
    try:
        return ZoneInfo(name)
    except (KeyError, ValueError, OSError):
        raise ConfigurationError(f"lms.time_zone '{name}' is no time zone; write it like Europe/London") from None


def _keys(account: Account) -> tuple[str, ...]:
    """Return the lock keys that concurrently created accounts must not share."""
    return f"id/{account.idnumber}", f"name/{account.username}", f"mail/{account.email.casefold()}"


def _turns(keys: Sequence[str]) -> list[list[int]]:
    """Group the keys' indexes, in order, into batches without duplicate keys."""
    turns: list[list[int]] = []
    seen: dict[str, int] = {}
    for place, key in enumerate(keys):
        number = seen[key] = seen.get(key, -1) + 1
        if number == len(turns):
            turns.append([])
        turns[number].append(place)
    return turns
