"""The plugin's report on the site's health."""

from collections import Counter
from typing import Final

from sandbox.totara import state
from sandbox.totara.certifications import state as certs
from sandbox.totara.certifications.rules import UnusableSettingsError, shift_timestamp
from sandbox.totara.plugin.comparison import Comparison
from sandbox.totara.state import TotaraSettings
from shared.common.json_types import Json

TASKS: Final = frozenset(
    {
        r"\totara_certification\task\update_certification_task",
        r"\totara_program\task\completions_task",
        r"\totara_program\task\user_assignments_task",
    }
)


def check_site(settings: TotaraSettings, comparison: Comparison, params: Json) -> Json:
    """Return the site's problems, each as a code and the task, capability or certification concerned."""
    rows = [row for row in state.find(comparison.db, "certif") if row["idnumber"]]
    harmless = () if settings.hides_suspension else ("moodle/user:viewhiddendetails",)
    subjects = {
        "cron-stopped": [""] * settings.cron_stopped,
        "task-disabled": sorted(settings.disabled_tasks & TASKS),
        "certification-duplicated": [name for name, n in Counter(row["idnumber"] for row in rows).items() if n > 1],
        "certification-unusable": [row["idnumber"] for row in rows if not _can_expire(settings, comparison, row["id"])],
        "capability-missing": [
            name for name in params.get("capabilities") or () if name not in {*settings.capabilities, *harmless}
        ],
    }
    return {"problems": [{"code": code, "subject": name} for code, names in subjects.items() for name in names]}


def _can_expire(settings: TotaraSettings, comparison: Comparison, certifid: int) -> bool:
    terms = certs.get_terms(comparison.db, certifid, settings.zone)
    try:
        expires = shift_timestamp(comparison.now, terms.active, 1, terms.zone)
        return shift_timestamp(expires, terms.window, -1, terms.zone) >= comparison.now
    except UnusableSettingsError:
        return False
