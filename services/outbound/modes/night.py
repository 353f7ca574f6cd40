"""Brings one trust's LMS to its desired state, or sets the backoff after a failure."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping, Sequence
from datetime import date
from functools import cached_property
from time import monotonic
from typing import TYPE_CHECKING, Final, NamedTuple, Self

import structlog

from services.outbound.lms.circuit import Circuit
from services.outbound.lms.credentials import hash_credentials, read_credentials, verify_credentials
from services.outbound.lms.directory import Directory
from services.outbound.lms.drivers import LmsReaders, describe_plugins
from services.outbound.model.mergers import NO_MERGER, MergerPartners
from services.outbound.store import desired_store
from services.outbound.store.to_lms import pending, retry_store, site_store
from services.outbound.store.to_lms.site_store import LmsConnectionState
from services.outbound.sync.accounts import AccountSync
from services.outbound.sync.assignments import AssignmentRemover
from services.outbound.sync.context import SyncContext
from services.outbound.sync.deferred_results import DeferredResultHandler
from services.outbound.sync.driver_change import apply_driver_change
from services.outbound.sync.login_messages import LoginMessageSender
from services.outbound.sync.lost_accounts import LostAccountFinder
from services.outbound.sync.resets import manage_resets
from shared.common.transient_errors import get_error_code, is_database_error, is_transient, safe_log_message
from shared.config import TrustConfig
from shared.db.conditions import ALWAYS, check_conditions
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import ConfigurationError, LmsBusyError, LmsMisconfiguredError, TransientError
from shared.lms.writer_port import Channel, Finding, SiteProblem

if TYPE_CHECKING:
    from services.outbound.modes.plan import Planner
    from services.outbound.modes.reconciliation import Reconciler
    from services.outbound.modes.reversal import Reverter
    from services.outbound.sync.training import TrainingSync

RESULTS_POLL_INTERVAL_SECONDS: Final = 60.0
"""Time between polls of an LMS that reports results later."""

IDLE_INTERVAL_SECONDS: Final = 3600.0
"""Time between checks of a trust with no pending work."""


log = structlog.get_logger(__name__)


class SyncPart(NamedTuple):
    """A part of a sync pass, with an SQL condition that holds whenever it may have work."""

    run: Callable[[], Awaitable[int]]
    when: str = ALWAYS


class LmsSession:
    """The drivers and sync passes for one LMS, built with ``credentials``. The drivers cache the site's state."""

    def __init__(self, context: SyncContext, credentials: bytes) -> None:
        self.context = context
        self.site = context.site
        self.credentials = credentials
        self.assignments = AssignmentRemover(context)
        self.deferred_results = DeferredResultHandler(context.work, context.trust.vpd, self.site.channels)
        self.accounts = AccountSync(context)
        self.parts = [SyncPart(self._revert, pending.HAS_REVERSALS), SyncPart(context.keep_accounts_open)]
        if self.site.jobs is not None and context.trust.syncs_jobs:
            from services.outbound.sync.jobs import JobSync  # noqa: PLC0415

            self.parts.append(SyncPart(JobSync(context).run))
        self.parts.append(SyncPart(self.accounts.run, pending.HAS_ACCOUNTS))
        self.parts.append(SyncPart(LoginMessageSender(context).run, pending.HAS_LOGIN_MESSAGES))
        self.policy_applied = False
        """Whether the trust's current account policy has been applied."""
        self.checked = False
        """Whether the site's set-up was checked and nothing has failed since."""
        self.idle_until = 0.0
        """When to check for work although none is due. Zero, meaning at once, until a check finds none."""
        self.health_due_at = 0.0
        """When to ask the plugin about the site's health again."""

    @cached_property
    def training(self) -> TrainingSync:
        """Writes training. This part and the following ones are loaded when they first have work."""
        from services.outbound.sync.training import TrainingSync  # noqa: PLC0415

        return TrainingSync(self.context)

    @cached_property
    def checker(self) -> Reconciler:
        """Carries out reconciliations."""
        from services.outbound.modes.reconciliation import Reconciler  # noqa: PLC0415

        return Reconciler(self.context)

    @cached_property
    def planner(self) -> Planner:
        """Makes go-live plans."""
        from services.outbound.modes.plan import Planner  # noqa: PLC0415

        return Planner(self.context)

    @cached_property
    def _reverter(self) -> Reverter:
        from services.outbound.modes.reversal import Reverter  # noqa: PLC0415

        return Reverter(self.context)

    async def _revert(self) -> int:
        return await self._reverter.run()


class TrustSync:
    """Runs one trust's sync passes, and its requested plans and reconciliations.

    ``make_site`` and ``make_directory`` read secrets, and raise ConfigurationError if they cannot.
    """

    def __init__(
        self,
        work: UnitOfWorkFactory,
        trust: TrustConfig,
        make_site: Callable[[], Awaitable[LmsReaders]],
        make_directory: Callable[[], Directory | None] = lambda: None,
        partners: MergerPartners = NO_MERGER,
    ) -> None:
        self.trust = trust
        self._work = work
        self._make_site = make_site
        self._make_directory = make_directory
        self._partners = partners
        self._session: LmsSession | None = None

    @property
    def is_matching(self) -> bool:
        """Whether the site's accounts are kept in memory for the next pass."""
        return self._session is not None and self._session.accounts.linker.has_survey

    def has_same_settings(self, other: Self) -> bool:
        """Whether both would do the same. Secrets are not compared, because each pass reads them."""
        return self.trust == other.trust and self._partners == other._partners

    def is_poll_due(self, state: LmsConnectionState, today: date) -> bool:
        """Whether to poll an LMS with no pending work: unchecked, checked long ago, or import results expected."""
        session = self._session
        now_monotonic = monotonic()
        return (
            session is None
            or not session.checked
            or now_monotonic >= session.idle_until
            or state.checked_on != today
            or (session.deferred_results.is_supported and now_monotonic >= state.next_results_poll)
        )

    async def can_attempt(self, state: LmsConnectionState) -> bool:
        """Whether the LMS may be tried: its backoff has ended, or the credentials have changed since it began."""
        return state.circuit.allows_calls(monotonic()) or not await verify_credentials(
            await read_credentials(self.trust), state.credentials_hash
        )

    async def run(self, state: LmsConnectionState, holder_id: str, *, due: bool, may_check: bool = True) -> int:
        """Run one sync pass, update ``state``, and return the number of operations.

        ``holder_id`` identifies this process, which holds the lease. ``due`` is whether work is known to be pending.
        ``may_check`` allows a requested reconciliation to run. Raises failures that are not the LMS's.
        """
        credentials = await read_credentials(self.trust)
        if self._session and (state.lease_holder != holder_id or self._session.credentials != credentials):
            await self.close_session()  # after another lease holder or new credentials, the caches may be stale
        state.lease_holder = holder_id
        if not state.circuit.allows_calls(monotonic()):
            if await verify_credentials(credentials, state.credentials_hash):
                return 0
            state.circuit = Circuit()
        try:
            return await self._sync(state, credentials, due=due, check=may_check and state.has_open_run)
        except Exception as error:
            circuit = self._backoff_for(state, error)
            if circuit is None:
                raise  # do not back off from the LMS when our own database has failed
            state.circuit = circuit
            if self._session is not None:
                self._session.idle_until = 0.0
                self._session.checked = self._session.checked and isinstance(error, LmsBusyError)
            if not await verify_credentials(credentials, state.credentials_hash):
                state.credentials_hash = await hash_credentials(credentials)
            reason = safe_log_message(error) or type(error).__name__
            log.warning("LMS sync paused", vpd=self.trust.vpd, code=state.circuit.code, error=reason)
        finally:
            if self._session is not None and self._session.site.transport is not None:
                state.calls_until = monotonic() + self._session.site.transport.backlog_seconds
        return 0

    async def close_session(self) -> None:
        """Discard the cached site state and close its connections."""
        session = self._session
        self._session = None
        if session is not None:
            await session.site.close()

    def _backoff_for(self, state: LmsConnectionState, error: Exception) -> Circuit | None:
        """Return the circuit state to use after an error, or None if the error is not the LMS's.

        The error's cause replaces the earlier findings.
        """
        if isinstance(error, LmsMisconfiguredError | ConfigurationError):
            finding = Finding(
                error.finding if isinstance(error, LmsMisconfiguredError) else "configuration", error.sentence
            )
            if state.findings[:1] != (finding,):  # else the check of the site has just listed it with the others
                state.findings = (finding,)
            return state.circuit.after_misconfiguration(monotonic(), f"{error.code} {finding.code}")
        if is_database_error(error) or not is_transient(error):
            return None
        state.findings = ()
        if isinstance(error, LmsBusyError):
            return state.circuit.after_throttling(monotonic(), error.code, error.retry_after_seconds)
        if not isinstance(error, TransientError):
            return state.circuit.after_failure(monotonic(), get_error_code(error))
        if error.finding:
            state.findings = (Finding(error.finding, error.sentence),)
        code = f"{error.code} {error.finding}".strip()
        return state.circuit.after_failure(monotonic(), code, error.retry_after_seconds)

    async def _sync(self, state: LmsConnectionState, credentials: bytes, *, due: bool, check: bool) -> int:
        """Check the site, then do any pending work. A reconciliation waits for that work, unless it is a dry run."""
        if self._session is None:
            self._session = await self._open_session(state, credentials)
        session = self._session
        await self._check_site(session, state)
        if check and state.has_dry_run and await session.checker.run_next(is_dry_run=True):
            state.circuit = state.circuit.after_success()
            return 1
        done = await session.deferred_results.run()
        state.has_worked = done > 0
        state.next_results_poll = monotonic() + RESULTS_POLL_INTERVAL_SECONDS
        today = self._work.clock.today()
        if state.checked_on != today:
            done += await LostAccountFinder(session.context).check_for_missing()
            await retry_store.retry_sample(self._work, self.trust.vpd, session.site)
            state.checked_on = today
            session.idle_until = 0.0
            session.health_due_at = 0.0
        if monotonic() >= session.health_due_at:
            state.problems = await list_problems(self._work, self.trust, session.site.channels)
            session.health_due_at = monotonic() + IDLE_INTERVAL_SECONDS
        if due or done or monotonic() >= session.idle_until:
            session.idle_until = 0.0
            done += await self._run_parts(session, state, check=check and not done)
            session.idle_until = 0.0 if done else monotonic() + IDLE_INTERVAL_SECONDS
        elif check:  # what it queues will be due
            done = await session.planner.run_next() if state.has_open_plan else 0
            if done:
                session.idle_until = 0.0  # an approval can start resets although nothing is pending
            else:
                done = await session.checker.run_requested()
        state.circuit = state.circuit.after_success()
        return done

    async def _run_parts(self, session: LmsSession, state: LmsConnectionState, *, check: bool) -> int:
        """Run each part in turn. One that must wait, such as for a file to be collected, does not block the rest.

        With ``check``, a requested plan or reconciliation follows if there was nothing to do.
        """
        conditions = [*(part.when for part in session.parts), pending.HAS_TRAINING, pending.HAS_HELD_CHANGES]
        async with self._work.reading() as connection:
            holds = await check_conditions(connection, conditions, self._work.clock.now(), self.trust.vpd)
        done = 0
        busy: LmsBusyError | None = None
        for part in session.parts:
            if not (done or holds[part.when]):  # what an earlier part did may have given it work
                continue
            try:
                done += await part.run()
            except LmsBusyError as error:
                if error.retry_after_seconds is not None:  # this applies to the whole site
                    raise
                busy = error
        if not done:
            done = await _finish_pass(session, holds)
        state.has_worked |= done > 0
        if check and state.has_open_plan and not done:
            done = await session.planner.run_next()
        if busy is not None and not done:
            raise busy
        if check and not done:
            done = await session.checker.run_requested()
        return done

    async def _open_session(self, state: LmsConnectionState, credentials: bytes) -> LmsSession:
        """Create a new session. Raises ConfigurationError."""
        directory = self._make_directory()
        site = await self._make_site()
        if site.transport is not None:
            site.transport.inherit_backlog(None if state.calls_until is None else state.calls_until - monotonic())
        return LmsSession(SyncContext(self._work, self.trust, site, directory, self._partners), credentials)

    async def _check_site(self, session: LmsSession, state: LmsConnectionState) -> None:
        """Have every driver check that the site would store what it is sent. Raises LmsMisconfiguredError."""
        if not session.policy_applied:
            await desired_store.apply_policy_changes(self._work.engine, self.trust, self._work.clock.now())
            session.policy_applied = True
        if session.checked:
            return
        state.findings = tuple([finding for channel in session.site.channels for finding in await channel.check()])
        if state.findings:
            raise LmsMisconfiguredError(state.findings[0].sentence, state.findings[0].code)
        await apply_driver_change(self._work.engine, self.trust)
        session.checked = True


async def _finish_pass(session: LmsSession, holds: Mapping[str, bool]) -> int:
    """Take the first step that has work, of those that wait until accounts are up to date."""
    done = await session.accounts.check_addresses()
    if not done and session.site.learning is not None and holds[pending.HAS_TRAINING]:
        done = await session.training.run()
    if not done:
        done = await _manage_plugin_holds(session)
    if not done and holds[pending.HAS_HELD_CHANGES]:
        await session.context.holds.drop_unneeded()
    return done


async def _manage_plugin_holds(session: LmsSession) -> int:
    approved = await manage_resets(session.context)
    approved += await session.assignments.run()
    if approved:
        session.health_due_at = 0.0  # waiting resets and assignments' exceptions are among the plugin's problems
    return approved


async def list_problems(
    work: UnitOfWorkFactory, trust: TrustConfig, channels: Sequence[Channel]
) -> tuple[SiteProblem, ...]:
    """Return the problems of the site, and of the certifications that the trust uses.

    Only ``competency`` has the active mappings, but the training that it sends shows what they lead to.
    """
    plugins = await describe_plugins(channels)
    problems = [problem for plugin in plugins for problem in plugin.problems]
    used = {"", *(mapping.certification for mapping in trust.mappings)}
    others = sorted({problem.certification for problem in problems} - used)
    if others:
        async with work.reading() as connection:
            used.update(await site_store.list_certifications_in_use(connection, trust.vpd, others))
    return tuple(problem for problem in problems if problem.certification in used)
