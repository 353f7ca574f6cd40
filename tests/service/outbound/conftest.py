"""A fixture that opens an ``OutboundBench``."""

from collections.abc import Callable, Mapping
from contextlib import AbstractAsyncContextManager
from pathlib import Path
from typing import Any

import pytest

from tests.service.outbound.bench import OutboundBench, outbound_bench

BenchFactory = Callable[..., AbstractAsyncContextManager[OutboundBench]]


@pytest.fixture
def bench(database: str, passwords: Mapping[str, str], tmp_path: Path) -> BenchFactory:
    def open_(**settings: Any) -> AbstractAsyncContextManager[OutboundBench]:
        return outbound_bench(database, passwords, tmp_path, **settings)

    return open_
