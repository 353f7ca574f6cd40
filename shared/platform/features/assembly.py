"""Builds a service from its features, and adds the scheduler, the republisher and the eraser that they share."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from shared.db.unit_of_work import UnitOfWork
from shared.platform.erasure import eraser as erasing
from shared.platform.erasure.screening import MessageScreen
from shared.platform.features.declaration import Erasure, Service, load_service
from shared.platform.features.issues import IssueFinder
from shared.platform.republish import republisher as republishing
from shared.platform.scheduler import runner
from shared.platform.service.component import REQUESTED_PHASES, BackgroundTask, Component, Context, Parts, Phase
from shared.platform.subject_access import DataSubject

if TYPE_CHECKING:
    from fastapi import APIRouter

    from shared.platform.service.person_lookup import PersonLookup


def build_service(context: Context) -> Component:
    """Build the service that a context is for."""
    context = replace(context, built=dict(context.built))  # nothing of an earlier build may keep its settings
    service = context.share(_load_own_service)
    component = Component(
        service.name,
        context.work,
        attention=IssueFinder(service).find_all,
        task_causes=service.task_causes,
        backlogs=service.backlogs,
        build_router=partial(_build_router, service, context),
        build_lookup=partial(context.share, _build_lookup),
        sender_routes=service.sender_routes,
    )
    for feature in service.features:
        if feature.build_parts:
            component = _add_parts(component, feature.build_parts(context))
    component = _add_scheduler(component, context.share(build_scheduler))
    if component.publishers:
        component = _add_republisher(component, service, context)
    component = _add_eraser(component, context.share(_build_eraser))
    _require_unique_names(service, component.jobs)
    return _sort_tasks(component, is_embedded=context.embedded)


def build_scheduler(context: Context) -> runner.Scheduler:
    """Build the scheduler of all the service's steps."""
    service = context.share(_load_own_service)
    tasks = {step.schedule: step.build(context) for step in service.steps}
    if len(tasks) < len(service.steps):
        raise ValueError(f"two steps of {service.name} have the same schedule, and so the same name. Rename one")
    return runner.Scheduler(context.work, context.config.trusts, tasks, service.metadata)


def build_screen(context: Context) -> MessageScreen:
    """Build the screen that keeps erased people's messages from a consumer."""
    return MessageScreen(context.work, context.share(_build_eraser))


def _load_own_service(context: Context) -> Service:
    return load_service(context.work.service)


def _build_lookup(context: Context) -> PersonLookup:
    from shared.platform.service.peers import create_peer_client  # noqa: PLC0415 - a folder's run looks nobody up
    from shared.platform.service.person_lookup import PersonLookup, ask_people, find_own  # noqa: PLC0415

    service = context.share(_load_own_service)
    for feature in service.features:
        if feature.build_lookup:
            return feature.build_lookup(context)
    ask = partial(ask_people, context.share(create_peer_client))
    return PersonLookup(ask, partial(find_own, context.reader, service.personal_data))


def _build_eraser(context: Context) -> erasing.Eraser:
    service = context.share(_load_own_service)
    actions = [partial(_erase, context, build) for build in service.erasure_builders]
    return erasing.Eraser(context.work, service.personal_data, *actions, typed_text=service.typed_text)


async def _erase(
    context: Context,
    build: Callable[[Context], Erasure],
    uow: UnitOfWork,
    subject: DataSubject,
    delete_rows: erasing.DeleteRows,
) -> None:
    """Run a feature's part of an erasure. It is built only now, because most nights erase nobody."""
    await context.share(build).action(uow, subject, delete_rows)


def _add_parts(component: Component, parts: Parts) -> Component:
    return replace(
        component,
        consumers=component.consumers + parts.consumers,
        jobs=component.jobs + parts.jobs,
        publishers={**component.publishers, **parts.publishers},
        reloadables={**component.reloadables, **parts.reloadables},
        releases=component.releases + parts.releases,
        metrics=component.metrics + parts.metrics,
        feed_resets=component.feed_resets + parts.feed_resets,
        waiting_input=component.waiting_input + parts.waiting_input,
        progress=component.progress + parts.progress,
    )


def _add_scheduler(component: Component, scheduler: runner.Scheduler) -> Component:
    task = BackgroundTask(
        runner.JOB,
        scheduler.run,
        lambda: scheduler.waiting,
        has_own_issue=True,
        phase=Phase.DEADLINES,
        when=scheduler.get_condition,
    )
    return replace(component, nights=scheduler, jobs=(*component.jobs, task))


def _add_republisher(component: Component, service: Service, context: Context) -> Component:
    republisher = republishing.StateRepublisher(
        context.work, context.broker, context.config.trusts, component.publishers, service.metadata
    )
    task = BackgroundTask(republishing.JOB, republisher.run, when=republisher.get_condition)
    return replace(component, retelling=republisher, jobs=(*component.jobs, task))


def _add_eraser(component: Component, eraser: erasing.Eraser) -> Component:
    task = BackgroundTask(erasing.JOB, eraser.run, when=eraser.has_tasks)
    return replace(component, jobs=(*component.jobs, task))


def _require_unique_names(service: Service, tasks: Sequence[BackgroundTask]) -> None:
    """Refuse two tasks of one name, because health checks and metrics would show only one."""
    names = [task.name for task in tasks]
    for name in names:
        if names.count(name) > 1:
            raise ValueError(f"{service.name} has two tasks named {name}. Rename one")


def _sort_tasks(component: Component, *, is_embedded: bool) -> Component:
    """Take out of ``jobs`` the tasks that this runtime does not run all the time."""
    jobs: list[BackgroundTask] = []
    on_demand: list[BackgroundTask] = []
    when_idle: list[BackgroundTask] = []
    for task in component.jobs:
        if task.phase in REQUESTED_PHASES:
            on_demand.append(task)
        elif is_embedded and task.phase not in (Phase.MAIN, Phase.DEADLINES):
            when_idle.append(task)
        else:
            jobs.append(task)
    return replace(component, jobs=tuple(jobs), on_demand=tuple(on_demand), when_idle=tuple(when_idle))


def _build_router(service: Service, context: Context) -> APIRouter:
    from fastapi import APIRouter, Depends  # noqa: PLC0415 - a folder's run serves no routes

    from shared.platform.erasure.api import add_erasure_route  # noqa: PLC0415
    from shared.platform.service.routing import reject_nul_characters  # noqa: PLC0415
    from shared.platform.subject_access_api import add_export_route  # noqa: PLC0415

    router = APIRouter(tags=[service.name], dependencies=[Depends(reject_nul_characters)])
    for feature in service.features:
        if feature.add_routes:
            feature.add_routes(router, context)
    if not service.personal_data or service.name == "console":  # it asks the others, and nobody asks it
        return router
    erasures = [context.share(build) for build in service.erasure_builders]
    inspections = [erasure.inspect for erasure in erasures if erasure.inspect]
    add_erasure_route(router, context.reader, service.personal_data, inspections)
    return add_export_route(router, service.name, context.reader, service.personal_data)
