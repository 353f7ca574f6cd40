"""The settings of a history's trust."""

from dataclasses import dataclass

from tests.service.outbound.nights.world import CERTIFICATION_YEARS, COMPETENCES, VPD
from tests.support.trust_settings import NEWEST_VERSION

MAPPINGS = [{"competence_id": COMPETENCES[name], "certification": name} for name in CERTIFICATION_YEARS]


@dataclass(frozen=True)
class Policy:
    defaults: str = NEWEST_VERSION
    limit: int = 1
    """How many changes of each kind a day need no approval. A busy week can lower only a limit of 2."""

    def has(self, changed_default):
        return changed_default.is_in(self.defaults)

    def build_settings(self):
        surges = {"max_completions_always": self.limit, "max_completions_factor": 0}
        surges |= {"max_updates_always": self.limit, "max_updates_percent": 0}
        return {
            "vpd": VPD,
            "defaults": self.defaults,
            "mappings": MAPPINGS,
            "accounts": {"jobs": True, "max_suspensions_always": self.limit},
            "completions": {"resend_after_days": 1, "rows_per_file": 3},
            "reconciliation": {"max_changes_always": self.limit, "at": "04:00"},
            "surges": surges,
        }
