"""The settings of a history's trust."""

from dataclasses import dataclass

from tests.service.outbound.nights.world import CERTIFICATION_YEARS, COMPETENCES, VPD

MAPPINGS = [{"competence_id": COMPETENCES[name], "certification": name} for name in CERTIFICATION_YEARS]


@dataclass(frozen=True)
class Policy:
    limit: int = 1
    """How many changes of each kind a day need no approval. A busy week can lower only a limit of 2."""
    idnumber_owner: str = "auto"
    """Only if it is the bridge is an edited ID number repaired."""

    def build_settings(self):
        surges = {"max_completions_always": self.limit, "max_completions_factor": 0}
        surges |= {"max_updates_always": self.limit, "max_updates_percent": 0}
        return {
            "vpd": VPD,
            "mappings": MAPPINGS,
            "accounts": {
                "jobs": True,
                "max_suspensions_always": self.limit,
                "owners": {"idnumber": self.idnumber_owner},
            },
            "calendar": {"absent_percent": 100, "full_files_a_week": 0},
            "completions": {"resend_after_days": 1, "rows_per_file": 3},
            "reconciliation": {"max_changes_always": self.limit, "at": "04:00"},
            "surges": surges,
        }
