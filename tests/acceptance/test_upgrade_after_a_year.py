"""An earlier release runs a trust for a year, which is then upgraded. A twin has this release from the start.

The year does not depend on what a bridge does, so both must end with the same accounts and training.
"""

import json
import os
import random
import subprocess
from collections import Counter
from contextlib import contextmanager
from datetime import timedelta

import pytest

from bench.release import prepare_release
from shared.common.clock import LONDON
from tests.acceptance.trust import CERTIFICATIONS, FIRE, LOCAL, RESUSCITATION, SAFEGUARDING, Trust, account, open_totara
from tests.support.embedded import keep_database_running

SEED = int(os.environ.get("ESRBRIDGE_TEST_UPGRADE_SEED", "1"))
STAFF = 12
MAPPED = {key: name for key, (name, _) in CERTIFICATIONS.items()} | {LOCAL: "GASES"}
CHANGES_IN_THE_LMS = {"new-account", "value", "suspension", "reactivation", "certification", "evidence", "withdrawal"}


class Year:
    """Hires, leavers, returners, and training that is added, corrected, cut short and deleted on either side."""

    def __init__(self, trust: Trust) -> None:
        self.trust = trust
        self.random = random.Random(SEED)
        self.staff = [trust.employ() for _ in range(STAFF)]
        self.everyone = list(self.staff)
        self.leavers = []
        self.elements = {}
        self.passes = set()
        trust.esr.accept_earlier_training()
        trust.lms.add_certification("GASES", 2)
        trust.settings["mappings"].append({"competence_id": LOCAL, "certification": "GASES"})

    def run(self, nights: int) -> None:
        self.trust.run_nights()
        for _ in range(nights):
            self.trust.clock.set(self.trust.clock.now() + timedelta(days=364 // nights - 1))
            self._train(self.trust.clock.today())
            self._hire_and_leave(self.trust.clock.today())
            self.trust.run_nights()
        self.trust.run_nights()

    def _train(self, today) -> None:
        esr = self.trust.esr
        for person in self.random.sample(self.staff, 2):
            competence = self.random.choice((RESUSCITATION, LOCAL))
            self.trust.lms.complete(account(person), MAPPED[competence], today)
            self.passes.add((person, competence, today))
        if len(self.elements) > 1:
            deleted, corrected = self.random.sample(sorted(self.elements), 2)
            esr.delete(self.elements.pop(deleted))
            esr.edit(self.elements[corrected], date_from=today - timedelta(days=self.random.randrange(30, 90)))
        untrained = [(person, key) for person in self.staff for key in (FIRE, SAFEGUARDING)]
        untrained = [pair for pair in untrained if pair not in self.elements]
        ends = (None, None, today + timedelta(days=20))
        for pair, end in zip(self.random.sample(untrained, min(len(untrained), len(ends))), ends, strict=False):
            self.elements[pair] = esr.add(*pair, today - timedelta(days=10), end)

    def _hire_and_leave(self, today) -> None:
        esr = self.trust.esr
        leaver = self.staff.pop(self.random.randrange(len(self.staff)))
        esr.terminate(leaver, today - timedelta(days=1))
        if self.leavers and self.random.random() < 0.3:
            self.staff.append(self.leavers.pop(0))
            esr.rehire(self.staff[-1])
        else:
            self.staff.append(esr.add_employee(today))
            self.everyone.append(self.staff[-1])
        self.leavers.append(leaver)

    def read_lms(self) -> dict:
        lms = self.trust.lms
        return {
            person: (
                lms.account(account(person)).suspended,
                {name: lms.completions(account(person), name) for name in MAPPED.values()},
                len(lms.evidence(account(person))),
            )
            for person in self.everyone
        }

    def read_esr(self) -> dict:
        return {(person, key): self.trust.esr.days(person, key) for person in self.everyone for key in MAPPED}

    def approve_everything(self) -> None:
        for hold in self.trust.run("approvals list", "--json")["holds"]:
            self.trust.run("approvals approve", hold["id"], "--checksum", hold["checksum"], "--why", "agreed", "--json")
        self.trust.run_nights(2)


@contextmanager
def open_year(folder):
    with open_totara(folder, simulated=True) as (site, clock), keep_database_running(folder / "bridge"):
        yield Year(Trust(folder, site, clock))


def run_with(release, trust, command="once", *options):
    now = trust.clock.now().astimezone(LONDON).strftime("%Y-%m-%dT%H:%M")
    arguments = [release / ".venv/bin/esrbridge", *command.split(), trust.folder, *options, "--json", "--now", now]
    result = subprocess.run(arguments, capture_output=True, text=True, check=False)
    assert result.returncode < 2, result.stderr
    return json.loads(result.stdout)


def list_admitted(items):
    """Leave out of a plan's items what is on hold already, and the withdrawals that a limit will hold."""
    over_limit = {item["person_id"] for item in items if item["kind"] == "over-limit"}
    items = [item for item in items if item["kind"] != "withdrawal" or item["person_id"] not in over_limit]
    return [item for item in items if "waits for approval" not in item["after"]]


@pytest.mark.usefixtures("without_template")
@pytest.mark.parametrize(
    ("commit", "defaults", "nights"),
    [
        ("987eba56", "0.4", 3),
        pytest.param("987eba56", "0.4", 52, marks=pytest.mark.release),
        pytest.param("6c26fc92", "0.5", 52, marks=pytest.mark.release),
    ],
)
@pytest.mark.timeout(1800)
def test_trust_does_what_its_plan_showed_and_ends_like_a_new_one(tmp_path_factory, commit, defaults, nights):
    release = prepare_release(commit)
    with open_year(tmp_path_factory.mktemp("upgraded")) as year:
        trust = year.trust
        trust.settings["defaults"] = defaults
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(trust, "_run_bridge", lambda: run_with(release, trust))
            year.run(nights)
        lms, sent = year.read_lms(), Counter(trust.received_by_esr())

        plan = trust.run("check", "--upgrade", "--json")["upgrade"]
        assert year.read_lms() == lms
        trust.run_nights(2)

        items = list_admitted([item for change in plan for item in change["items"]])
        changed = {person for person, state in year.read_lms().items() if state != lms[person]}
        assert changed == {item["person_id"] for item in items if item["kind"] in CHANGES_IN_THE_LMS}
        newly_sent = Counter(trust.received_by_esr()) - sent
        assert newly_sent.total() == sum(item["kind"] in {"esr-row", "esr-withdrawal"} for item in items)

        # A local competence still reaches ESR.
        trust.lms.complete(account(year.staff[0]), "GASES", trust.clock.today())
        year.approve_everything()
        assert trust.clock.today() - timedelta(days=2) in trust.esr.days(year.staff[0], LOCAL)
        # No copy has returned to ESR, which got nothing but each pass, once.
        assert sorted(trust.received_by_esr()) == sorted(
            [*(("NEW", day) for *_, day in year.passes), ("NEW", trust.clock.today() - timedelta(days=2))]
        )
        upgraded = year.read_lms() | year.read_esr(), trust.compliance()

    with open_year(tmp_path_factory.mktemp("new")) as year:
        year.trust.settings["for_esr"] = [LOCAL]
        year.run(nights)
        year.trust.run_nights(2)
        year.trust.lms.complete(account(year.staff[0]), "GASES", year.trust.clock.today())
        year.approve_everything()
        new = year.read_lms() | year.read_esr(), year.trust.compliance()
    for actual, expected in zip(upgraded, new, strict=True):
        assert {key: (value, expected.get(key)) for key, value in actual.items() if value != expected.get(key)} == {}
        assert actual.keys() == expected.keys()


@pytest.mark.release
@pytest.mark.usefixtures("without_template")
def test_copy_that_somebody_accepted_is_not_withdrawn(tmp_path):
    release = prepare_release("987eba56")
    with open_year(tmp_path) as year, pytest.MonkeyPatch.context() as patch:
        trust, people = year.trust, year.staff[:2]
        trust.settings["defaults"] = "0.4"
        patch.setattr(trust, "_run_bridge", lambda: run_with(release, trust))
        elements = [trust.esr.add(person, FIRE, trust.ago(10)) for person in people]
        trust.run_nights()
        for element in elements:
            trust.esr.delete(element)
        trust.run_nights()
        entries = {entry["person_id"]: entry["id"] for entry in run_with(release, trust, "reconciliation list")}
        run_with(release, trust, "reconciliation accept", entries[people[0]], "--why", "seen on paper")
        patch.undo()

        trust.run_nights()

        assert [trust.lms.certified_on(account(person), "FIRE") for person in people] == [trust.ago(10), None]
