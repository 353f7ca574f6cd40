"""Brings one trust's LMS to the desired state, or says how long it is to be left alone."""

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
"""Seconds between two looks at a site that tells later what became of something."""

QUIET_SECONDS: Final = 3600.0
"""For how long a trust is left alone for which nothing is due. Each look asks the database a dozen questions."""

log = structlog.get_logger(__name__)


@dataclass(slots=True)
class Visit:
    """What is at work at a site, made with ``credentials``. Its drivers know the site as they left it."""

    site: Site
    accounts: AccountsRound
    parts: Sequence[Callable[[], Awaitable[int]]]
    learning: LearningRound | None
    news: NewsDesk
    credentials: bytes
    applied: bool = False
    """Whether the accounts follow the trust's settings of today."""
    checked: bool = False
    """Whether the site was looked at, and nothing was the matter since."""
    quiet_until: float = 0.0
    """When to look for work although none is due: at once, until nothing was found."""


class TrustReconciler:
    """Closes the difference between what one trust's LMS should hold and what it was last seen to accept.

    ``make_site`` and ``make_directory`` read secrets, and raise ConfigurationError when they cannot.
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
        """Whether the LMS is told who works where."""
        return self.trust.lms.jobs_driver is not None and bool(self.trust.accounts.hierarchies)

    def asked(self, today: date) -> Asked:
        """Return what the trust's work depends on."""
        return Asked(self.takes_jobs, held=self._visit is not None and self._visit.accounts.held_on == today)

    def wants_a_look(self, now: Standing, today: date) -> bool:
        """Whether to visit the site although nothing is due: not looked at yet or for long, or with news perhaps."""
        visit, moment = self._visit, monotonic()
        return (
            visit is None
            or not visit.checked
            or moment >= visit.quiet_until
            or now.looked_on != today
            or (visit.news.expected and moment >= now.news_at)
        )

    async def may_go(self, now: Standing) -> bool:
        """Whether the site may be tried: its pause is over, or began with other credentials than today's."""
        return now.circuit.lets_through(monotonic()) or not await fits(await self._credentials.read(), now.tried_with)

    async def run(self, now: Standing, keeper: str, *, due: bool) -> int:
        """Do one round; return how many operations were made, and have ``now`` say how the site stands.

        ``keeper``: this process, which has the site to itself. ``due``: whether there is work, as far as is known.
        Raises what is not the LMS's failure.
        """
        credentials = await self._credentials.read()
        if self._visit and (now.keeper != keeper or self._visit.credentials != credentials):
            await self.leave()  # others have worked there since: what our drivers know may not be so any more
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
                raise  # the LMS is not to be left alone because our own database failed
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
        """Forget what is known of the site, and let go of connections."""
        visit, self._visit = self._visit, None
        if visit is not None:
            await visit.site.close()

    def _pause(self, now: Standing, error: Exception) -> Circuit | None:
        """Return for how long to leave the site alone after an error, or None when the error is not the LMS's."""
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
        """Look at the site, and do what there is to do."""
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
        """Do each part in turn. One that has to wait (a file not collected yet) does not keep the others waiting."""
        done = 0
        busy: LmsBusyError | None = None
        for part in visit.parts:
            try:
                done += await part()
            except LmsBusyError as error:
                if error.retry_after_seconds is not None:  # that is about the whole site
                    raise
                busy = error
        if not done and visit.learning is not None:
            done = await visit.learning.run()
        if busy is not None and not done:
            raise busy
        return done

    async def _begin(self, now: Standing, credentials: bytes) -> Visit:
        """Make everything anew. Raises ConfigurationError."""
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
        """Ask every driver whether the site would keep what it is sent. Raises LmsMisconfiguredError."""
        if not visit.applied:
            await policies.apply_changes(self._work.engine, self.trust)
            visit.applied = True
        if visit.checked:
            return
        now.findings = tuple([finding for channel in visit.site.channels for finding in await channel.check()])
        if now.findings:
            raise LmsMisconfiguredError(now.findings[0].sentence, now.findings[0].code)
        visit.checked = True
