"""An idle service finds out from one statement that it has nothing to do."""

import pytest
from sqlalchemy import Engine, event

from shared.db.releases import SERVICES
from tests.support.waiting import eventually


@pytest.mark.system
@pytest.mark.sweep(3)
@pytest.mark.parametrize("service", SERVICES)
async def test_idle_service_repeats_only_the_check_of_its_conditions(serve, service, monkeypatch):
    statements = []

    def record(_connection, _cursor, statement, *_):
        statements.append(statement)

    def are_last_six_one_check(last):
        return len(last) == 6 and len(set(last)) == 1 and f"{service}.outbox" in last[0] and "boolean[]" in last[0]

    monkeypatch.setattr("shared.platform.service.polling.INFREQUENT_POLL_FACTOR", 1)
    event.listen(Engine, "before_cursor_execute", record)
    try:
        async with serve(service):
            assert await eventually(lambda: statements[-6:], are_last_six_one_check)
    finally:
        event.remove(Engine, "before_cursor_execute", record)
