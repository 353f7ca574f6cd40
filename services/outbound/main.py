"""Wiring of ``outbound``: run with ``python -m services.outbound.main``."""

from functools import partial

from fastapi import APIRouter

from services.outbound import attention, gates, handlers, nightly, reconcile
from services.outbound.accounts.api import make_people_router
from services.outbound.accounts.directory import Directory
from services.outbound.api import make_router
from services.outbound.delivery.files import JOB, Deliverer
from services.outbound.handlers import OutboundHandlers
from services.outbound.lms.driver_store import Records
from services.outbound.lms.site import MakeSite, make_site
from services.outbound.person_file import HELD
from services.outbound.reconcile import Reconciler
from services.outbound.schema import METADATA
from services.outbound.towards_esr.completions import CompletionFiles
from services.outbound.towards_esr.telling import TELLERS
from services.outbound.trust import TrustReconciler
from shared.config import TrustConfig
from shared.config.secret_file import secret
from shared.messaging.consumer import Consumer
from shared.nights import runner
from shared.nights.runner import Nights
from shared.person_file import with_file
from shared.profiles import load_profiles
from shared.retelling import retelling
from shared.retelling.retelling import Retelling
from shared.service.component import Component, Context, Job
from shared.service.runtime import serve

NAME = "outbound"


def make_directory(trust: TrustConfig) -> Directory | None:
    """Return the directory of a trust that looks user names up. Raises ConfigurationError."""
    settings = trust.accounts.directory
    if not settings.url:
        return None
    password = secret(trust.vpd, settings.password_file)
    password()
    return Directory(settings, password)


def build(context: Context, site: MakeSite = make_site) -> Component:
    """Build the service. ``site`` lets the embedded mode reach an LMS without a socket."""
    trusts = context.config.trusts

    def reconciled(trust: TrustConfig) -> TrustReconciler:
        records = Records(context.work.engine, trust.vpd)
        make = partial(site, trust, context.files, context.clock, records)
        return TrustReconciler(context.work, trust, make, partial(make_directory, trust))

    outbound = OutboundHandlers(context.work, {trust.vpd: trust.accounts for trust in context.config.known})
    reconciler = Reconciler(context.work, [*map(reconciled, trusts)], claim_seconds=context.claim_seconds)
    profiles = load_profiles(trusts)
    completions = CompletionFiles(context.work, trusts, profiles, context.files, context.clock)
    deliverer = Deliverer(context.work, context.config, context.files)
    nights = Nights(context.work, trusts, [nightly.duty(completions, profiles)], METADATA)

    def build_router() -> APIRouter:
        router = APIRouter()
        router.include_router(make_router(context.reader, context.config, completions, context.work))
        router.include_router(make_people_router(context.work, context.reader, reconciler))
        return with_file(router, NAME, context.reader, HELD)

    async def write_now() -> int:
        written = sum([await completions.write(trust.vpd) for trust in trusts])
        return written + await completions.deliver()

    telling = Retelling(context.work, context.broker, context.config.trusts, TELLERS, METADATA)
    return Component(
        name=NAME,
        work=context.work,
        consumers=(
            Consumer(context.broker, handlers.QUEUE, outbound.on_events, outbound.give_up, lanes=context.lanes),
        ),
        jobs=(
            Job(gates.JOB, outbound.gates.open, prompt=True),
            Job(reconcile.JOB, reconciler.run, lambda: reconciler.waiting, prompt=True),
            Job("completion-files", completions.deliver, lambda: completions.waiting),
            Job(JOB, deliverer.run, lambda: deliverer.waiting),
            Job(runner.JOB, nights.run, lambda: nights.waiting),
            Job(retelling.JOB, telling.run),
        ),
        nights=nights,
        attention=attention.matters,
        retelling=telling,
        on_demand=(Job("write-completion-files", write_now),),
        leave=reconciler.stop,
        build_router=build_router,
    )


if __name__ == "__main__":
    serve(NAME, build)
