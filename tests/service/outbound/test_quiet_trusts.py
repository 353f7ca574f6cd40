"""Idle trusts are skipped, so that hundreds of them do not keep the database busy."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from sqlalchemy import event, text

from shared.lms.writer_port import DeferredResult, OperationResult
from tests.service.outbound.bench import VPD, OutboundBench, somebody
from tests.service.outbound.conftest import Open
from tests.service.outbound.test_late_news import LateTeller


@contextmanager
def asked(outbound: OutboundBench) -> Iterator[list[str]]:
    """Record the SQL statements that are executed, except lease renewals."""
    found: list[str] = []

    def note(connection: Any, cursor: Any, statement: str, *_: Any) -> None:
        if "kept_until = clock_timestamp()" not in statement:
            found.append(statement)

    engine = outbound.work.engine.sync_engine
    event.listen(engine, "before_cursor_execute", note)
    try:
        yield found
    finally:
        event.remove(engine, "before_cursor_execute", note)


async def test_where_nothing_is_due_two_questions_for_all_trusts_are_enough(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.night(somebody())
        with asked(outbound) as statements:
            assert await outbound.reconciler.run() == 0
        assert len(statements) == 2, statements


async def test_each_day_every_trust_is_looked_at_though_nothing_is_due(bench: Open) -> None:
    async with bench() as outbound:
        await outbound.night(somebody())
        outbound.later(days=1)
        with asked(outbound) as statements:
            await outbound.reconciler.run()
        assert any("outbound.accounts" in one for one in statements[2:])


async def test_a_look_for_late_news_alone_does_not_look_for_work(bench: Open) -> None:
    late = LateTeller()
    async with bench(learning=lambda _: late) as outbound:
        await outbound.night(somebody())
        async with outbound.work.engine.begin() as connection:
            await connection.execute(text("UPDATE outbound.sites SET news_at = clock_timestamp()"))
        with asked(outbound) as statements:
            await outbound.reconciler.run()
        assert not any("FROM outbound.accounts a WHERE a.vpd = $1" in one for one in statements)
        late.told.append(DeferredResult("account", f"{VPD}-9000001", OperationResult("rejected", "too-late")))
        async with outbound.work.engine.begin() as connection:
            await connection.execute(text("UPDATE outbound.sites SET news_at = clock_timestamp()"))
        assert await outbound.reconciler.run() == 1
