"""Invents a trust's staff. Their training is valid today, because a real site's clock cannot be set."""

from dataclasses import dataclass, field
from datetime import timedelta
from pathlib import Path
from typing import Final

from bench.national.files import COMPETENCES_PER_PERSON, MAPPED, SUBJECTS
from shared.common.clock import SystemClock
from tests.acceptance.esr import ScriptedEsr
from tests.acceptance.real_totara import RealSite
from tests.acceptance.site_interface import NewAccount, Site

VPD: Final = "901"

_COMPLETED: Final = """SELECT userid, certifid FROM {certif_completion} WHERE timecompleted > 0
UNION SELECT userid, certifid FROM {certif_completion_history} WHERE timecompleted > 0"""


@dataclass
class Staff:
    """The folder with ESR's full file, and what the file contains."""

    folder: Path
    accounts: list[NewAccount] = field(default_factory=list)
    completions: list[dict[str, str]] = field(default_factory=list)
    evidence: int = 0

    def add_to(self, site: RealSite) -> None:
        """Give the site the certifications, and an account for everyone."""
        for subject in MAPPED:
            site.add_certification(subject.certification or "", subject.months // 12)
        site.add_accounts(self.accounts)

    def assign(self, site: Site) -> None:
        """Assign everyone to every certification."""
        for subject in MAPPED:
            site.assign_group(subject.certification or "")
        site.run_cron()

    def require_completions(self, site: RealSite) -> None:
        """Stop unless the site holds every completion."""
        held = len(site.select(_COMPLETED))
        if held != len(self.completions):
            raise SystemExit(f"the site holds {held} completions instead of {len(self.completions)}")


def create_staff(folder: Path, people: int, *, is_trained: bool) -> Staff:
    """Write a full file into a new folder."""
    folder.mkdir()
    clock = SystemClock()
    esr = ScriptedEsr(folder.with_suffix(".sqlite"), VPD, clock)
    staff = Staff(folder)
    for index in range(people):
        person = esr.add_employee(clock.today() - timedelta(days=3650))
        record = esr.details(person) or {}
        number = record["employee_number"]
        staff.accounts.append(NewAccount(number, number, record["first_name"], record["last_name"]))
        for offset in range(COMPETENCES_PER_PERSON if is_trained else 0):
            subject = SUBJECTS[(index + offset) % len(SUBJECTS)]
            day = clock.today() - timedelta(days=30 + (index + 37 * offset) % 270)
            esr.add(person, subject.competence_id, day)
            if subject.certification:
                staff.completions.append(
                    {"user": number, "certification": subject.certification, "completed_on": str(day)}
                )
            else:
                staff.evidence += 1
    esr.write_full(folder, clock.today())
    return staff
