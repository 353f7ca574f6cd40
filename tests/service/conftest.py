"""``serve``: starts one of the six services on a database of the module and on the real RabbitMQ."""

import os
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractAsyncContextManager
from pathlib import Path

import pytest

from tests.service.harness import TOKEN, RunningService, running

Serve = Callable[..., AbstractAsyncContextManager[RunningService]]


@pytest.fixture(autouse=True, scope="module")
def without_settings_of_this_machine() -> Iterator[None]:
    """Keep only the tests' own settings, and the RabbitMQ that a later fixture may have to start."""
    with pytest.MonkeyPatch.context() as patch:
        for name in list(os.environ):
            if name.startswith("ESRBRIDGE_") and "TEST" not in name and name != "ESRBRIDGE_RABBITMQ_SERVER":
                patch.delenv(name)
        yield


@pytest.fixture
def serve(module_database: str, passwords: Mapping[str, str], rabbitmq_url: str, tmp_path: Path) -> Serve:
    """``async with serve("people") as service``; ``database`` and ``broker`` may name other ways to the same two."""

    def start(
        service: str, *, database: str = module_database, broker: str = rabbitmq_url, token: str = TOKEN
    ) -> AbstractAsyncContextManager[RunningService]:
        return running(
            service, database=database, password=passwords[service], broker=broker, files=tmp_path, token=token
        )

    return start
