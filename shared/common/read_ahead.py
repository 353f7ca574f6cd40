"""Produces the next item of an asynchronous generator while the caller works on the current one."""

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import aclosing, asynccontextmanager
from typing import TypeVar

T = TypeVar("T")


@asynccontextmanager
async def read_ahead(source: AsyncGenerator[T, None]) -> AsyncIterator[AsyncIterator[T]]:
    """Give an iterator that keeps ``source`` one item ahead. Leaving the block stops and closes ``source``."""
    upcoming = asyncio.ensure_future(anext(source))

    async def iterate() -> AsyncGenerator[T, None]:
        nonlocal upcoming
        while True:
            try:
                item = await upcoming
            except StopAsyncIteration:
                return
            upcoming = asyncio.ensure_future(anext(source))
            yield item

    async with aclosing(source), aclosing(iterate()) as items:
        try:
            yield items
        finally:
            upcoming.cancel()
            await asyncio.gather(upcoming, return_exceptions=True)
