"""Lists the rows that completion files would hold, by the file builder's own decisions. It saves nothing."""

from collections.abc import AsyncGenerator
from typing import Final

from services.outbound.plan.previews import PlannedChange
from services.outbound.to_esr import store
from services.outbound.to_esr.decision_types import NextStep
from services.outbound.to_esr.file_builder import (
    COMPLETION_FILE_KIND,
    PAGE_SIZE,
    WITHHELD_STATES,
    CompletionFileBuilder,
)
from services.outbound.to_esr.store import CompletionCase
from shared.config import TrustConfig
from shared.config.trust_profiles import load_profiles
from shared.db.unit_of_work import UnitOfWorkFactory

_KIND_BY_STATE: Final = {**dict.fromkeys(WITHHELD_STATES, "esr-withheld"), "unsendable": "refused"}


async def preview_completions(work: UnitOfWorkFactory, trust: TrustConfig) -> AsyncGenerator[list[PlannedChange], None]:
    """Yield pages of the rows for ESR, and of the completions that would be held back."""
    profile, today = load_profiles([trust])[trust.vpd], work.clock.today()
    if COMPLETION_FILE_KIND not in profile.kinds:
        return
    builder = CompletionFileBuilder(trust, profile)
    after = ("", "")
    while True:
        async with work.reading() as connection:
            keys = await store.list_undecided(connection, trust.vpd, after, PAGE_SIZE)
            if not keys:
                return
            cases = await store.load_cases(connection, trust, today, keys)
        yield [change for case in cases if (change := _to_change(case, builder.preview(case, today)))]
        after = keys[-1]


def _to_change(case: CompletionCase, step: NextStep) -> PlannedChange | None:
    if step.change:
        kind, content = "esr-withdrawal" if step.change == "withdrawal" else "esr-row", step.content
    elif step.state == "waiting" or step.state in _KIND_BY_STATE:
        kind, content = _KIND_BY_STATE.get(step.state, "esr-waiting"), case.desired.content
    else:
        return None
    parts = (
        content.achieved_on,
        content.expires_on and f"expires {content.expires_on}",
        step.change in ("correction", "resend") and step.change,
        step.code,
    )
    organisation = case.person.organisation_id if case.person else ""
    description = ", ".join(part for part in parts if part)
    return PlannedChange("completions", case.person_id, organisation, kind, content.competence_name, after=description)
