"""Idle trusts are skipped, so that hundreds of them do not keep the database busy."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from sqlalchemy import event, text

from shared.lms.writer_port import DeferredResult, OperationResult
from tests.service.outbound.bench import VPD, OutboundBench, make_person
from tests.service.outbound.conftest import BenchFactory
from tests.support.outbound.deferred_source import DeferredSource


@contextmanager
def record_statements(outbound: OutboundBench) -> Iterator[list[str]]:
    """Record the SQL statements that are executed, except lease renewals."""
    recorded: list[str] = []

    def record(connection: Any, cursor: Any, statement: str, *_: Any) -> None:
        if "kept_until = clock_timestamp()" not in statement:
            recorded.append(statement)

    engine = outbound.work.engine.sync_engine
    event.listen(engine, "before_cursor_execute", record)
    try:
        yield recorded
    finally:
        event.remove(engine, "before_cursor_execute", record)


async def test_idle_pass_needs_only_two_queries(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.sync_people(make_person())
        with record_statements(outbound) as statements:
            assert await outbound.reconciler.run() == 0
        assert len(statements) == 2, statements


async def test_idle_trust_is_still_checked_daily(bench: BenchFactory) -> None:
    async with bench() as outbound:
        await outbound.sync_people(make_person())
        outbound.advance_clock(days=1)
        with record_statements(outbound) as statements:
            await outbound.reconciler.run()
        assert any("outbound.accounts" in statement for statement in statements[2:])


async def test_polling_deferred_results_does_not_query_for_other_work(bench: BenchFactory) -> None:
    source = DeferredSource()
    async with bench(learning=lambda _: source) as outbound:
        await outbound.sync_people(make_person())
        async with outbound.work.engine.begin() as connection:
            await connection.execute(text("UPDATE outbound.sites SET news_at = clock_timestamp()"))
        with record_statements(outbound) as statements:
            await outbound.reconciler.run()
        assert not any("FROM outbound.accounts a WHERE a.vpd = $1" in statement for statement in statements)
        source.results.append(DeferredResult("account", f"{VPD}-9000001", OperationResult("rejected", "too-late")))
        async with outbound.work.engine.begin() as connection:
            await connection.execute(text("UPDATE outbound.sites SET news_at = clock_timestamp()"))
        assert await outbound.reconciler.run() == 1
