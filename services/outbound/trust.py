"""Brings one trust's LMS to its desired state, or sets the backoff after a failure."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from datetime import date
from time import monotonic
from typing import Final

import structlog

from services.outbound.accounts import policies
from services.outbound.accounts.directory import Directory
from services.outbound.accounts.due import Asked
from services.outbound.accounts.missing import look_for_missing
from services.outbound.accounts.round import AccountsRound
from services.outbound.jobs.round import JobsRound
from services.outbound.learning.round import LearningRound
from services.outbound.lms import refused
from services.outbound.lms.circuit import Circuit
from services.outbound.lms.credentials import Credentials, fits, sealed
from services.outbound.lms.deferred_results import NewsDesk
from services.outbound.lms.site import Site
from services.outbound.lms.standing import Standing
from shared.config import TrustConfig
from shared.db.unit import Work
from shared.errors import ConfigurationError, LmsBusyError, LmsMisconfiguredError, TransientError
from shared.lms.writer_port import Finding
from shared.transient import code_of, is_of_database, is_transient, said_of

NEWS_EVERY: Final = 60.0
"""Time between polls of an LMS that reports results later."""

QUIET_SECONDS: Final = 3600.0
"""Time between checks of a trust with no pending work. Each check makes about a dozen queries."""

log = structlog.get_logger(__name__)


@dataclass(slots=True)
class Visit:
    """The drivers and sync passes for one LMS, built with ``credentials``. The drivers cache the site's state."""

    site: Site
    accounts: AccountsRound
    parts: Sequence[Callable[[], Awaitable[int]]]
    learning: LearningRound | None
    news: NewsDesk
    credentials: bytes
    applied: bool = False
    """Whether the trust's current account policy has been applied."""
    checked: bool = False
    """Whether the site's set-up was checked and nothing has failed since."""
    quiet_until: float = 0.0
    """When to check for work although none is due. Zero, meaning at once, until a check finds none."""


class TrustReconciler:
    """Reconciles what one trust's LMS should hold with what it last accepted.

    ``make_site`` and ``make_directory`` read secrets, and raise ConfigurationError if they cannot.
    """

    def __init__(
        self,
        work: Work,
        trust: TrustConfig,
        make_site: Callable[[], Awaitable[Site]],
        make_directory: Callable[[], Directory | None] = lambda: None,
    ) -> None:
        self.trust = trust
        self._work = work
        self._make_site = make_site
        self._make_directory = make_directory
        self._credentials = Credentials(trust)
        self._visit: Visit | None = None

    @property
    def takes_jobs(self) -> bool:
        """Whether job assignments are sent to the LMS."""
        return self.trust.lms.jobs_driver is not None and bool(self.trust.accounts.hierarchies)

    def asked(self, today: date) -> Asked:
        """Return the parameters that determine whether the trust has pending work."""
        return Asked(self.takes_jobs, held=self._visit is not None and self._visit.accounts.held_on == today)

    def wants_a_look(self, now: Standing, today: date) -> bool:
        """Whether to poll an LMS with no pending work: unchecked, checked long ago, or import results expected."""
        visit, moment = self._visit, monotonic()
        return (
            visit is None
            or not visit.checked
            or moment >= visit.quiet_until
            or now.looked_on != today
            or (visit.news.expected and moment >= now.news_at)
        )

    async def may_go(self, now: Standing) -> bool:
        """Whether the LMS may be tried: its backoff has ended, or the credentials have changed since it began."""
        return now.circuit.lets_through(monotonic()) or not await fits(await self._credentials.read(), now.tried_with)

    async def run(self, now: Standing, keeper: str, *, due: bool) -> int:
        """Run one sync pass, update ``state``, and return the number of operations.

        ``holder_id`` identifies this process, which holds the lease. ``due`` is whether work is known to be pending.
        Raises failures that are not the LMS's.
        """
        credentials = await self._credentials.read()
        if self._visit and (now.keeper != keeper or self._visit.credentials != credentials):
            await self.leave()  # another process has held the lease, or the credentials changed, so caches may be stale
        now.keeper = keeper
        if not now.circuit.lets_through(monotonic()):
            if await fits(credentials, now.tried_with):
                return 0
            now.circuit = Circuit()
        try:
            return await self._round(now, credentials, due=due)
        except Exception as error:
            circuit = self._pause(now, error)
            if circuit is None:
                raise  # do not back off from the LMS when our own database has failed
            now.circuit = circuit
            if self._visit is not None:
                self._visit.checked = self._visit.checked and isinstance(error, LmsBusyError)
            if not await fits(credentials, now.tried_with):
                now.tried_with = await sealed(credentials)
            reason = said_of(error) or type(error).__name__
            log.warning("the LMS waits", vpd=self.trust.vpd, code=now.circuit.code, error=reason)
        finally:
            if self._visit is not None and self._visit.site.way is not None:
                now.calls_until = monotonic() + self._visit.site.way.ahead
        return 0

    async def leave(self) -> None:
        """Discard the cached site state and close its connections."""
        visit, self._visit = self._visit, None
        if visit is not None:
            await visit.site.close()

    def _pause(self, now: Standing, error: Exception) -> Circuit | None:
        """Return the circuit state to use after an error, or None if the error is not the LMS's."""
        if isinstance(error, LmsBusyError):
            return now.circuit.slowed(monotonic(), error.code, error.retry_after_seconds)
        if isinstance(error, LmsMisconfiguredError | ConfigurationError):
            code = error.finding if isinstance(error, LmsMisconfiguredError) else "configuration"
            if all(one.code != code for one in now.findings):
                now.findings = (Finding(code, error.sentence),)
            return now.circuit.barred(monotonic(), f"{error.code} {now.findings[0].code}")
        if is_of_database(error) or not is_transient(error):
            return None
        if not isinstance(error, TransientError):
            return now.circuit.opened(monotonic(), code_of(error))
        if error.finding:
            now.findings = (Finding(error.finding, error.sentence),)
        return now.circuit.opened(monotonic(), f"{error.code} {error.finding}".strip(), error.retry_after_seconds)

    async def _round(self, now: Standing, credentials: bytes, *, due: bool) -> int:
        """Check the site, then do any pending work."""
        if self._visit is None:
            self._visit = await self._begin(now, credentials)
        visit = self._visit
        await self._look_at_the_site(visit, now)
        done = await visit.news.run()
        now.news_at = monotonic() + NEWS_EVERY
        if now.looked_on != (today := self._work.clock.today()):
            done += await look_for_missing(self._work, self.trust.vpd, visit.site.accounts)
            async with self._work.engine.begin() as connection:
                await refused.try_some(connection, self.trust.vpd, visit.site)
            now.looked_on, visit.quiet_until = today, 0.0
        if due or done or monotonic() >= visit.quiet_until:
            visit.quiet_until = 0.0
            done += await self._work_on(visit)
            visit.quiet_until = 0.0 if done else monotonic() + QUIET_SECONDS
        now.circuit = now.circuit.closed()
        return done

    async def _work_on(self, visit: Visit) -> int:
        """Run each part in turn. One that must wait, such as for a file to be collected, does not block the rest."""
        done = 0
        busy: LmsBusyError | None = None
        for part in visit.parts:
            try:
                done += await part()
            except LmsBusyError as error:
                if error.retry_after_seconds is not None:  # this applies to the whole site
                    raise
                busy = error
        if not done and visit.learning is not None:
            done = await visit.learning.run()
        if busy is not None and not done:
            raise busy
        return done

    async def _begin(self, now: Standing, credentials: bytes) -> Visit:
        """Create a new session. Raises ConfigurationError."""
        directory, site = self._make_directory(), await self._make_site()
        if site.way is not None:
            site.way.go_on(None if now.calls_until is None else now.calls_until - monotonic())
        accounts = AccountsRound(self._work, self.trust, site.accounts, directory)
        parts = [accounts.run]
        if site.jobs is not None and self.takes_jobs:
            parts.insert(0, JobsRound(self._work, self.trust, site.jobs).run)
        learning = LearningRound(self._work, self.trust, site.learning) if site.learning is not None else None
        return Visit(site, accounts, parts, learning, NewsDesk(self._work, self.trust.vpd, site.channels), credentials)

    async def _look_at_the_site(self, visit: Visit, now: Standing) -> None:
        """Have every driver check that the site would store what it is sent. Raises LmsMisconfiguredError."""
        if not visit.applied:
            await policies.apply_changes(self._work.engine, self.trust)
            visit.applied = True
        if visit.checked:
            return
        now.findings = tuple([finding for channel in visit.site.channels for finding in await channel.check()])
        if now.findings:
            raise LmsMisconfiguredError(now.findings[0].sentence, now.findings[0].code)
        visit.checked = True
