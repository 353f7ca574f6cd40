"""An LMS whose results arrive later."""

from typing import Any

from shared.lms.writer_port import DeferredResult


class DeferredSource:
    """A driver that returns its deferred results until they are acknowledged."""

    def __init__(self, *results: DeferredResult) -> None:
        self.results = list(results)

    async def check(self) -> list[Any]:
        return []

    async def fetch_deferred_results(self) -> list[DeferredResult]:
        return list(self.results)

    async def acknowledge_results(self) -> None:
        self.results.clear()

    async def close(self) -> None:
        pass
