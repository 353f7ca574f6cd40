"""Idle tasks run only when they may have work, and a quiet service rarely asks the database."""

import asyncio
from contextlib import asynccontextmanager

from shared.errors import DatabaseUnavailableError
from shared.platform.service.component import BackgroundTask
from shared.platform.service.polling import INFREQUENT_POLL_FACTOR, UNCONDITIONAL_POLL_FACTOR, TaskPoller


class Service:
    """Tasks that find nothing, and a database in which the conditions in ``true`` hold."""

    def __init__(self, tasks):
        self.true, self.checks, self.error, self.number = set(), [], None, 0
        self.runs = {task.name: [] for task in tasks}
        self.poller = TaskPoller(tasks, self.check, 1.0)

    async def check(self, conditions):
        self.checks.append(self.number)
        if self.error:
            raise self.error
        return {condition: condition in self.true for condition in conditions}

    async def repeat(self, task):
        while True:
            await self.poller.wait_for_work(task)
            self.runs[task.name].append(self.number)

    async def poll_until(self, last):
        while self.number < last:
            self.number += 1
            await self.poller.poll(self.number)
            await asyncio.sleep(0)


@asynccontextmanager
async def start_quiet_service(**options):
    """Yield a service after ten polls, with its history cleared. ``options`` has each task's by name."""
    tasks = [BackgroundTask(name, None, **settings) for name, settings in options.items()]
    service = Service(tasks)
    loops = [asyncio.create_task(service.repeat(task)) for task in tasks]
    await asyncio.sleep(0)
    await service.poll_until(10)
    for history in (service.checks, *service.runs.values()):
        history.clear()
    yield service
    for loop in loops:
        loop.cancel()


async def test_quiet_service_checks_all_conditions_together_in_every_fifth_poll():
    async with start_quiet_service(one={"when": "a"}, two={"when": "b", "prompt": True}) as service:
        await service.poll_until(30)
        assert service.checks == [15, 20, 25, 30]
        assert service.runs == {"one": [], "two": []}


async def test_task_without_a_condition_runs_in_every_poll_without_a_statement():
    async with start_quiet_service(scan={}, rare={"seldom": True}) as service:
        await service.poll_until(15)
        assert service.runs == {"scan": [11, 12, 13, 14, 15], "rare": [15]}
        assert service.checks == []


async def test_activity_brings_back_every_poll_for_a_while():
    async with start_quiet_service(one={"when": "a"}, rare={"when": "a", "seldom": True}) as service:
        service.true.add("a")
        service.poller.wake()
        await service.poll_until(20)
        assert service.runs == {"one": [11, 12, 13, 14, 15, 20], "rare": [15, 20]}


async def test_task_runs_once_more_after_its_condition_has_stopped_holding():
    async with start_quiet_service(one={"when": "a"}, two={"when": "b"}) as service:
        service.true.add("a")
        await service.poll_until(15)
        service.true.clear()
        await service.poll_until(40)
        assert service.runs == {"one": [15, 20], "two": []}


async def test_blocked_task_is_retried_in_every_poll():
    waiting = {}
    async with start_quiet_service(one={"when": "a", "waiting": lambda: waiting}) as service:
        waiting["999"] = "LMS_UNAVAILABLE"
        await service.poll_until(12)
        assert service.runs == {"one": [11, 12]}


async def test_tasks_run_if_the_check_fails_so_that_they_report_the_outage():
    async with start_quiet_service(one={"when": "a"}) as service:
        service.error = DatabaseUnavailableError("down")
        await service.poll_until(10 + INFREQUENT_POLL_FACTOR)
        assert service.runs == {"one": [15]}


async def test_tasks_take_turns_to_run_regardless_of_their_conditions():
    async with start_quiet_service(one={"when": "a"}, two={"when": "b"}) as service:
        await service.poll_until(UNCONDITIONAL_POLL_FACTOR)
        assert service.runs == {"one": [UNCONDITIONAL_POLL_FACTOR], "two": [UNCONDITIONAL_POLL_FACTOR - 1]}


async def test_task_runs_if_its_condition_cannot_be_built_and_the_others_go_on():
    def read_unavailable_folder():
        raise OSError("stale file handle")

    async with start_quiet_service(one={"when": read_unavailable_folder}, scan={}) as service:
        await service.poll_until(11)
        assert service.runs == {"one": [11], "scan": [11]}
