"""Wiring of ``ingest``: run with ``python -m services.ingest.main``."""

from typing import Final

from fastapi import APIRouter

from services.ingest import attention, figures, nightly
from services.ingest.api import make_router
from services.ingest.arrival import regain, reingest
from services.ingest.arrival.archive import Archive, Purge
from services.ingest.arrival.collect import JOB, Collector
from services.ingest.arrival.door import Door
from services.ingest.arrival.feed_days_api import make_feed_days_router
from services.ingest.arrival.handing_in import add_handing_in
from services.ingest.arrival.regain import Regain
from services.ingest.arrival.watch import Watch
from services.ingest.checking.judge import Judge, policy_of
from services.ingest.esr.files import EsrFiles
from services.ingest.handlers import QUEUE, Accountant
from services.ingest.lms.api import add_completion_routes
from services.ingest.lms.files import LmsFiles
from services.ingest.lms.readers import FeedPoller
from services.ingest.non_staff.api import add_non_staff_route
from services.ingest.non_staff.files import NonStaffFiles
from services.ingest.person_file import HELD
from services.ingest.schema import METADATA
from services.ingest.source import Source
from services.ingest.splitting import lost_letters, stalled
from services.ingest.splitting.files import Splitter
from services.ingest.telling import TELLERS
from services.ingest.towards_esr.answers import Answers
from services.ingest.towards_esr.requests import Requests
from shared.lms.files.profile import completions_profile
from shared.lms.registry import list_feeds
from shared.messaging.consumer import Consumer
from shared.nights import runner
from shared.nights.runner import Nights
from shared.person_file import with_file
from shared.profiles import load_profiles
from shared.retelling import retelling
from shared.retelling.retelling import Retelling
from shared.service.component import Component, Context, Job
from shared.service.runtime import serve

NAME = "ingest"

SENDER_ROUTES: Final = frozenset(
    {
        ("POST", "/v1/trusts/{vpd}/completions"),
        ("POST", "/v1/trusts/{vpd}/non-staff"),
        ("GET", "/v1/trusts/{vpd}/receipts/{receipt}"),
    }
)

LATE_NEWS: Final = 30.0
"""Time for other services to consume a completed file's events, unless there is a large backlog."""


def build(context: Context) -> Component:
    """Build the service."""
    work, trusts = context.work, context.config.trusts
    archive = Archive(context.archive)
    profiles = load_profiles(trusts)
    sources: dict[tuple[str, str], Source] = {}
    for trust in trusts:
        sources[trust.vpd, "esr"] = EsrFiles(profiles[trust.vpd])
        others = {name: completions_profile(profile) for name, profile in trust.lms.file_profiles.items()}
        sources[trust.vpd, "lms"] = LmsFiles(completions_profile(trust.lms.completions_profile), trust.vpd, others)
        sources[trust.vpd, "trust"] = NonStaffFiles()
    pollers = [FeedPoller(work, trusts, archive.path, feed) for feed in list_feeds()]
    door = Door(work, sources, context.files, archive, context.settle_seconds)
    collector = Collector(work, context.config, context.files, context.settle_seconds, door.would_lose)
    lost = Regain(work, sources, context.files, archive)
    restored = reingest.ArchiveReingester(work, [trust.vpd for trust in trusts], context.files, archive)
    requests = Requests(work, profiles, context.files)
    policies = {trust.vpd: policy_of(trust.calendar, profiles[trust.vpd]) for trust in trusts}
    bundles = not context.every_record
    judge = Judge(work, sources, policies, archive.path, requests.on_break, bundles=bundles)
    split = Splitter(work, context.broker, sources, archive.path, context.claim_seconds)
    accounts = Accountant(work)
    patience = 0.0 if context.embedded else LATE_NEWS  # an embedded run ends as soon as it is idle
    answers = Answers(work, profiles, context.files, archive.path, patience)
    watch = Watch(work, trusts, lambda: door.taken)
    nights = Nights(work, trusts, nightly.duties(watch, Purge(work, trusts, archive)), METADATA)

    def build_router() -> APIRouter:
        router = make_router(context.reader, work, requests, archive.path)
        add_completion_routes(router, context, archive.path)
        add_non_staff_route(router, context, archive.path)
        add_handing_in(router, sources, work, archive.path)
        routes = APIRouter()
        routes.include_router(with_file(router, NAME, context.reader, HELD))
        routes.include_router(make_feed_days_router(context))
        return routes

    async def start_over() -> int:
        await split.start_over()
        return 0

    letters = lost_letters.DeadLetterRebuilder(work.ledger, sources, archive.path)
    telling = Retelling(work, context.broker, trusts, TELLERS | {lost_letters.PART: letters}, METADATA)
    return Component(
        name=NAME,
        work=work,
        consumers=(Consumer(context.broker, QUEUE, accounts.on_outcomes, work.give_up, lanes=context.lanes),),
        jobs=(
            Job(JOB, collector.run, lambda: collector.waiting),
            *(Job(poller.name, poller.run, poller.get_waiting) for poller in pollers),
            Job("door", restored.precede(door.run)),
            Job(reingest.JOB, restored.run, lambda: restored.waiting, seldom=True),
            Job(regain.JOB, lost.run, lambda: lost.waiting, seldom=True),
            Job("judge", restored.precede(judge.run), prompt=True),
            Job("split", split.run, prompt=True),
            Job(stalled.JOB, stalled.Stalled(work, context.broker).run),
            Job("answers", answers.run, prompt=True),
            Job("requests", requests.deliver),
            Job("calendar", restored.precede(watch.run)),
            Job(runner.JOB, nights.run, lambda: nights.waiting),
            Job(retelling.JOB, telling.run),
        ),
        nights=nights,
        retelling=telling,
        on_demand=(Job("start-over", start_over),),
        attention=attention.matters,
        figures=figures.read,
        build_router=build_router,
        sender_routes=SENDER_ROUTES,
    )


if __name__ == "__main__":
    serve(NAME, build)
