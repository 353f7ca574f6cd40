"""The story on a three-node broker, with nodes killed or partitioned at random times."""

import asyncio
import os
import random
from collections.abc import Iterator

import pytest

from tests.e2e import story
from tests.e2e.scale.broker_cluster import BrokerCluster, broker_cluster
from tests.e2e.stack import Stack, running_stack
from tests.e2e.story_runner import STEPS, StoryRunner, observe

TRUSTS = int(os.environ.get("ESRBRIDGE_TEST_CLUSTER_TRUSTS", "1"))
"""Each trust runs the story of five files, with one node failure and one partition."""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[BrokerCluster]:
    with broker_cluster(tmp_path_factory.mktemp("nodes")) as running:
        yield running


@pytest.fixture(scope="module")
def stack(cluster: BrokerCluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Stack]:
    make_folder, vpds = tmp_path_factory.mktemp, [str(901 + number) for number in range(TRUSTS)]
    with running_stack(make_folder("stack"), make_folder("database"), cluster.broker, vpds) as running:
        yield running


@pytest.mark.parametrize("number", range(TRUSTS))
async def test_story_survives_a_node_failure_and_a_partition(stack: Stack, cluster: BrokerCluster, number: int) -> None:
    vpd, rng = str(901 + number), random.Random(number)
    kill_step, partition_step = rng.sample(range(STEPS), 2)

    async def disturb(step: int) -> None:
        if step not in (kill_step, partition_step):
            return
        victim = rng.randrange(len(cluster.nodes))
        await asyncio.sleep(rng.uniform(0.0, 0.8))
        if step == kill_step:
            await asyncio.to_thread(cluster.nodes[victim].kill)
            await asyncio.sleep(rng.uniform(1.0, 10.0))
            await asyncio.to_thread(cluster.nodes[victim].start)
        else:
            await asyncio.to_thread(cluster.partition, victim)
            await asyncio.sleep(rng.uniform(1.0, 10.0))
            await asyncio.to_thread(cluster.heal, victim)

    await StoryRunner(stack, vpd, disturb).run()

    assert await observe(stack, vpd) == story.expected(vpd)
