"""The run histories of all services' scheduled tasks, without starting the services."""

from typing import Final

from sqlalchemy import MetaData

from services.competency import schema as competency
from services.confirmations import scheduled_tasks as confirmations_nightly
from services.confirmations import schema as confirmations
from services.console import schema as console
from services.console.erasure.retention import retention_step
from services.ingest import scheduled_tasks as ingest_nightly
from services.ingest import schema as ingest
from services.outbound import scheduled_tasks as outbound_nightly
from services.outbound import schema as outbound
from services.people import schema as people
from shared.common.clock import Clock
from shared.config import BridgeConfig, TrustConfig
from shared.esr.profile import load_profile
from shared.platform.scheduler.history import RunHistory
from shared.platform.scheduler.schedule import Step
from shared.platform.scheduler.tasks import StepSchedule, at_midnight


def _completion_file(trust: TrustConfig) -> Step | None:
    return outbound_nightly.completion_file_step(trust, load_profile(trust.profile))


STEPS: Final[dict[str, tuple[MetaData, tuple[StepSchedule, ...]]]] = {
    "ingest": (ingest.METADATA, (ingest_nightly.files_due_step, ingest_nightly.purge_step)),
    "people": (people.METADATA, (at_midnight,)),
    "competency": (competency.METADATA, (at_midnight,)),
    "outbound": (
        outbound.METADATA,
        (_completion_file, outbound_nightly.reconciliation_step, outbound_nightly.purge_step),
    ),
    "confirmations": (confirmations.METADATA, (confirmations_nightly.overdue_check_step,)),
    "console": (console.METADATA, (retention_step,)),
}
"""The scheduled steps of each service that has any. The service's wiring supplies their work."""


def create_run_histories(config: BridgeConfig, clock: Clock) -> dict[str, RunHistory]:
    """Return each service's run history."""
    histories = {}
    for service, (metadata, steps) in STEPS.items():
        trust_steps = [(trust.vpd, when(trust)) for trust in config.trusts for when in steps]
        steps_by_key = {(vpd, step.name): step for vpd, step in trust_steps if step is not None}
        histories[service] = RunHistory(service, metadata, steps_by_key, clock)
    return histories
