"""Judges a trust's outcomes: within a reconciliation, and again when the day brings news."""

from collections.abc import Sequence

from services.outbound.model.accounts import AccountRow
from services.outbound.model.drift import RunResult
from services.outbound.model.outcomes import StoredInputs
from services.outbound.rules.outcomes.tally import OutcomeTally
from services.outbound.store.accounts import people_store
from services.outbound.store.outcomes import judgements, news
from services.outbound.sync.observer import SiteObserver
from services.outbound.sync.unlinked_accounts import UnlinkedAccountReader
from shared.contracts.attention.outcomes import Outcome
from shared.db.engine import autocommit
from shared.errors import LmsMisconfiguredError, TransientError
from shared.lms.writer_port import SupportsDeferredResults


class OutcomeJudge(SiteObserver):
    """Runs under the LMS lease, and repairs nothing."""

    async def begin(self, read: RunResult) -> OutcomeTally:
        """Return the tally to which the caller adds everyone."""
        return await self._build_tally(await self._load_inputs(), read)

    async def finish(self, tally: OutcomeTally) -> None:
        """Store the result."""
        uses_import = isinstance(self._site.accounts, SupportsDeferredResults)
        async with autocommit(self._work.engine) as connection:
            people = tally.list_people_with_misses()
            obstacles = await judgements.load_obstacles(connection, self._vpd, people, self._work.clock.today())
            judgement = tally.conclude(obstacles, uses_import=uses_import)
            await judgements.save(connection, self._vpd, judgement, self._work.clock.now())

    async def judge_again(self) -> int:
        """Judge everyone if there is news, and return 1 if so. Training is read only for those who seem to miss."""
        async with autocommit(self._work.engine) as connection:
            has_news = await judgements.take_news(connection, self._vpd)
        if not has_news or self._trust.is_planning:
            return 0
        try:
            return await self._judge_everyone()
        except (TransientError, LmsMisconfiguredError):
            # The LMS's backoff delays the next attempt. Any other error would repeat at once, so it drops the news.
            async with autocommit(self._work.engine) as connection:
                await news.note_news(connection, self._vpd, self._work.clock.today())
            raise

    async def _judge_everyone(self) -> int:
        stored = await self._load_inputs()
        unreadable = {figures.outcome: figures.unreadable for figures in stored.figures}
        if not unreadable:  # no reconciliation has finished
            return 0
        accounts_reason = await self._read_accounts()
        read = RunResult(accounts_reason=accounts_reason, training_reason=unreadable[Outcome.ESR_TRAINING_COUNTS])
        tally = await self._build_tally(stored, read)
        async for rows in people_store.iter_accounts(self._work, self._trust):
            doubtful = await self._add_people(tally, rows)
            if doubtful and not read.training_reason:
                await self._read_training([row.person_id for row in doubtful])
                await self._add_people(tally, doubtful)
        await self.finish(tally)
        return 1

    async def _add_people(self, tally: OutcomeTally, rows: Sequence[AccountRow]) -> list[AccountRow]:
        """Return those who have a miss that a new read of their training could end."""
        async with self._work.reading() as connection:
            records = await people_store.load_records(connection, self._vpd, [row.person_id for row in rows])
        doubtful = []
        for row in rows:
            verdicts = tally.add(row, records[row.person_id])
            misses = (miss for verdict in verdicts for miss in verdict.misses)
            if any(miss.outcome.is_about_training and not miss.is_from_feed for miss in misses):
                doubtful.append(row)
        return doubtful

    async def _load_inputs(self) -> StoredInputs:
        async with autocommit(self._work.engine) as connection:
            return await judgements.begin(connection, self._vpd, self._work.clock.today())

    async def _build_tally(self, stored: StoredInputs, read: RunResult) -> OutcomeTally:
        now = self._work.clock.now()
        tally = OutcomeTally(self._trust, stored, read, now, has_own_completions=self._lists_own_completions)
        if stored.has_questions and not read.accounts_reason:
            reader = UnlinkedAccountReader(self._context)
            tally.note_unlinked(await reader.read(stored.unlinked_passes, has_training=not read.training_reason))
        return tally
