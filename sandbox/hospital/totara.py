"""The hospital's Totara: its audiences follow people's posts, and its learners renew their training."""

from collections import defaultdict
from collections.abc import Callable
from datetime import date, datetime, time
from pathlib import Path
from typing import Final

from sandbox.catalogue import CATALOGUE
from sandbox.esr.inspector import EsrInspector
from sandbox.established import add_certifications
from sandbox.fake_people import seeded_random
from sandbox.hospital.structure import POSTS
from sandbox.totara.certifications import state as certs
from sandbox.totara.site import SandboxTotara
from shared.common.clock import LONDON
from shared.common.json_types import Json

_LEARNERS_SHARE: Final = 0.025
"""The share of the accounts that complete a certification in a day."""


class HospitalTotara(SandboxTotara):
    """A site whose accounts the bridge makes. ``clock`` returns epoch seconds."""

    def __init__(self, state: Path, vpd: str, clock: Callable[[], float]) -> None:
        super().__init__(state, clock=clock)
        self._vpd = vpd

    def set_up(self) -> None:
        """Add the certifications, each assigned to an audience of the same name."""
        if self._rows("select id from certif"):
            return
        add_certifications(self)
        for certification, _ in CATALOGUE:
            self.assign_group(certification, "audience", certification)

    def run_scheduled_tasks(self, esr: EsrInspector, day: date) -> None:
        """Put each account into the audiences of its person's post, and run cron."""
        userids = {user["idnumber"]: user["id"] for user in self.users()}
        audiences: defaultdict[str | None, set[int]] = defaultdict(set)
        for assignment in esr.records_on("ASA", day):
            if userid := userids.get(f"{self._vpd}-{assignment['person_id']}"):
                for competence in POSTS[assignment["position_id"]].required:
                    audiences[competence.certification].add(userid)
        for certification, _ in CATALOGUE:
            self.set_audience(certification, sorted(audiences[certification]))
        self.cron()

    def simulate_learners(self, day: date, seed: int, *, one_each_of: tuple[str, ...] = ()) -> None:
        """Have some learners complete training that is due, among them one for each of ``one_each_of``."""
        noon = int(datetime.combine(day, time(12), LONDON).timestamp())
        records = self._list_open_records()
        if any(record["completed"] == noon for record in records):
            return
        due = [record for record in records if record["state"] != certs.CERTIFIED]
        seeded_random(seed, "learners", day).shuffle(due)
        others = [record for record in due if record["certification"] not in one_each_of]
        chosen = others[: max(1, round(len(self.users()) * _LEARNERS_SHARE))]
        for certification in one_each_of:
            chosen += [record for record in due if record["certification"] == certification][:1]
        for record in chosen:
            self.learner_studies(record["username"], record["certification"], noon, "activity")

    def remove_certification(self) -> None:
        """Remove the oldest valid certification, as an administrator might by mistake."""
        valid = [record for record in self._list_open_records() if record["state"] == certs.CERTIFIED]
        oldest = min(valid, key=lambda record: record["completed"])
        day = datetime.fromtimestamp(oldest["completed"], LONDON).date()
        self.remove_completion(oldest["username"], oldest["certification"], day)

    def _list_open_records(self) -> list[Json]:
        suspended = {user["id"] for user in self.users() if user["suspended"]}
        return [record for record in self.completions() if record["userid"] not in suspended]
