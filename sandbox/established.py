"""The Totara of a typical large trust, before the bridge arrives.

Accounts have employee numbers as ID numbers. The trust's own HR Import keeps jobs, organisations and positions, and
audiences of positions assign the certifications. So an account that HR Import cannot match gets no training.
"""

import tempfile
from collections import defaultdict
from dataclasses import replace
from datetime import date
from pathlib import Path

from sandbox.catalogue import NATIONAL
from sandbox.esr.inspector import EsrInspector
from sandbox.hospital.training import REQUIRED
from sandbox.own_feeds import write_own_feeds
from sandbox.totara.site import SandboxTotara


def establish_totara(totara: SandboxTotara, esr: EsrInspector, day: date) -> None:
    """Fill a site from ``create_totara_site``. Every employee gets an account, and their staff group's training."""
    add_certifications(totara)
    positions: defaultdict[str, list[str]] = defaultdict(list)
    for position in esr.records_on("POA", day):
        for competence in REQUIRED[position["job_staff_group"]]:
            if competence.certification:
                positions[competence.certification].append(position["position_id"])
    for certification, idnumbers in positions.items():
        totara.assign_group(certification, "post-holders", ",".join(idnumbers))
    run_own_import(totara, esr, day, users=True)
    totara.update_assignments()


def add_certifications(totara: SandboxTotara) -> None:
    """Add a certification for each national competence that has one."""
    for competence in NATIONAL:
        if competence.certification:
            period = f"{competence.months} month"
            totara.add_certification(competence.certification, active=period, shortname=competence.title)


def run_own_import(totara: SandboxTotara, esr: EsrInspector, day: date, *, users: bool) -> None:
    """Run one night of the trust's own HR Import. Its files have all records, so what they leave out is removed."""
    with tempfile.TemporaryDirectory() as folder:
        write_own_feeds(esr, Path(folder), day, users=users)
        totara.run_hr_import(Path(folder), replace(totara.settings, all_records=True))
