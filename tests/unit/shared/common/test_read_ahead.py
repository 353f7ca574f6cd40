"""Reading one item ahead of an asynchronous generator."""

import asyncio

import pytest

from shared.common.read_ahead import read_ahead


async def test_next_item_is_produced_while_the_current_one_is_in_use():
    produced = [asyncio.Event() for _ in range(3)]

    async def count():
        for number, event in enumerate(produced):
            event.set()
            yield number

    async with asyncio.timeout(30), read_ahead(count()) as numbers:
        assert await anext(numbers) == 0
        await produced[1].wait()
        assert not produced[2].is_set()
        assert [number async for number in numbers] == [1, 2]


async def test_error_of_the_source_reaches_the_caller():
    async def fail():
        yield 1
        raise KeyError

    with pytest.raises(KeyError):
        async with read_ahead(fail()) as numbers:
            _ = [number async for number in numbers]


@pytest.mark.parametrize("is_blocked", [True, False])
async def test_leaving_early_closes_the_source(is_blocked):
    resumed, closed = asyncio.Event(), []

    async def count():
        try:
            yield 1
            resumed.set()
            if is_blocked:
                await asyncio.Event().wait()
            yield 2
        finally:
            closed.append(True)

    async with asyncio.timeout(30), read_ahead(count()) as numbers:
        await anext(numbers)
        await resumed.wait()
    assert closed == [True]
