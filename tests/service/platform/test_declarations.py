"""Runs each feature's SQL by itself. In use it is joined to the others', so an error would not say whose it is."""

from importlib import import_module

import pytest
from sqlalchemy import text

from esrbridge.embedded import as_role
from shared.common.clock import SystemClock
from shared.common.feature_lists import SERVICE_NAMES, read_feature_list
from shared.config import BridgeConfig
from shared.contracts.attention.issue_kinds import list_kinds
from shared.db.conditions import check_conditions
from shared.db.engine import TrustReader, make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.memory import MemoryBroker
from shared.platform.features.declaration import IssueQuery
from shared.platform.features.issues import collect_parameters
from shared.platform.service.component import Context
from shared.platform.task_causes import TaskQuery
from tests.support.trust_settings import build_trust_config

CONFIG = BridgeConfig(trusts=(build_trust_config(vpd="991"),))
LISTED = [(service, module) for service in SERVICE_NAMES for module in read_feature_list(service).features]


@pytest.fixture
async def context(service, module_database, passwords, tmp_path):
    engine = make_engine(as_role(module_database, service, passwords[service]), name="test")
    broker, clock = MemoryBroker(), SystemClock()
    work = UnitOfWorkFactory(service, engine, broker, clock)
    yield Context(CONFIG, work, broker, clock, TrustReader(engine, service), tmp_path, tmp_path, embedded=True)
    await engine.dispose()


async def check_query(connection, query, now):
    result = await connection.execute(text(query.sql), collect_parameters([query], CONFIG.trusts, now))
    required = {"vpd", "number"} if query.kind else {"vpd", "number", "what"}
    assert set(result.keys()) - {"code", "since", "latest"} == required, f"the columns of the query for {query.kind}"
    assert query.kind in (None, *list_kinds()), f"declare {query.kind} in the feature's contract.py"


@pytest.mark.parametrize(("service", "module"), LISTED)
async def test_a_features_queries_and_conditions_are_valid(context, module):
    feature, now = import_module(module).FEATURE, context.clock.now()
    conditions = [part.when for part in feature.status]
    if feature.build_parts:
        conditions += [task.get_condition() for task in feature.build_parts(context).jobs]
    async with context.work.reading() as connection:
        for source in feature.issues:
            if isinstance(source, TaskQuery):
                assert await source(connection, CONFIG.trusts[0], now) == []
                counted = await connection.execute(
                    text(source.counting_sql), collect_parameters([source], CONFIG.trusts, now)
                )
                assert counted.all() == []
            elif isinstance(source, IssueQuery):
                await check_query(connection, source, now)
            else:
                conditions.append(source.when)
        for read_causes in feature.task_causes:
            assert await read_causes(connection, CONFIG.trusts[0], now) == []
        await check_conditions(connection, conditions, now)
