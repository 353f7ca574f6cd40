"""The schedules of all services' scheduled tasks, without starting the services."""

from typing import Final

from services.confirmations import scheduled_tasks as confirmations_nightly
from services.console.erasure.retention import retention_step
from services.ingest import scheduled_tasks as ingest_nightly
from services.outbound import scheduled_tasks as outbound_nightly
from shared.config import TrustConfig
from shared.config.trust_profiles import load_trust_profile
from shared.platform.scheduler.schedule import Step
from shared.platform.scheduler.tasks import StepSchedule, at_midnight


def _completion_file(trust: TrustConfig) -> Step | None:
    return outbound_nightly.completion_file_step(trust, load_trust_profile(trust.profile, trust.vpd))


STEPS: Final[dict[str, tuple[StepSchedule, ...]]] = {
    "ingest": (ingest_nightly.files_due_step, ingest_nightly.purge_step),
    "people": (at_midnight,),
    "competency": (at_midnight,),
    "outbound": (_completion_file, outbound_nightly.reconciliation_step, outbound_nightly.purge_step),
    "confirmations": (confirmations_nightly.overdue_check_step,),
    "console": (retention_step,),
}
"""The scheduled steps of each service that has any. The service's wiring supplies their work."""
