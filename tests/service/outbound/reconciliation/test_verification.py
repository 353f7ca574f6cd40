"""Which reconciliation a board is told of."""

from datetime import UTC, date, datetime

from services.outbound.model.drift import RunResult
from services.outbound.store.reconciliation import agreement_store, run_store
from shared.common.clock import find_day_end
from shared.db.engine import make_engine


async def test_only_a_complete_check_up_to_the_day_counts_and_agreement_leaves_no_difference(database):
    results = {
        datetime(2026, 3, 28, 4, tzinfo=UTC): RunResult(5, 9, states={"repaired": 2, "noted": 1}),
        datetime(2026, 3, 29, 4, tzinfo=UTC): RunResult(5, 9, states={"held": 1}),
        datetime(2026, 3, 30, 4, tzinfo=UTC): RunResult(5, None, training_reason="no plugin"),
        datetime(2026, 3, 31, 23, 30, tzinfo=UTC): RunResult(5, 9),  # 1 April in the UK
    }
    engine, end = make_engine(database, name="test"), find_day_end(date(2026, 3, 31))
    async with engine.begin() as connection:
        for at, result in results.items():
            await run_store.save_result(connection, "991", await run_store.request(connection, "991", at), result, at)
        runs = [await run_store.get_last_complete(connection, "991", end, agreed=agreed) for agreed in (False, True)]
    await engine.dispose()
    assert [run.finished_at.day for run in runs] == [29, 28]


async def test_training_that_never_reached_the_lms_is_no_difference_but_is_undelivered(start):
    outbound = await start()

    async def count_undelivered():
        async with outbound.work.reading() as connection:
            return (await agreement_store.count_backlog(connection, outbound.trust.vpd)).undelivered

    await outbound.receive(outbound.person(), outbound.achieved())
    assert await count_undelivered() == 0
    await outbound.receive(outbound.achieved(key="2", certification="NOT-IN-THE-LMS"))
    await outbound.reconcile()
    assert (await outbound.entries(), await count_undelivered()) == ([], 1)
