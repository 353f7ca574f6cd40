"""Whatever breaks, by the next morning either the LMS and ESR are right, or the status is not green.

The faults are derived from the trust's settings, its folders, the scheduled steps and the queues. One trust suffers
them in turn, so each night also has to deliver what the night before could not.
"""

import json
from contextlib import contextmanager, nullcontext
from datetime import datetime, time, timedelta
from functools import partial
from pathlib import Path
from unittest.mock import patch

import pytest

from esrbridge.folder import archive_of
from esrbridge.local.processes import free_ports
from services.console.peers import SERVICES
from shared.common.clock import LONDON
from shared.config import load_config
from shared.messaging.consumer import Consumer
from shared.messaging.topology import QUEUES
from shared.platform.features.declaration import load_services
from shared.platform.republish.republisher import StateRepublisher
from shared.platform.scheduler.runner import Scheduler
from shared.platform.scheduler.store import AttemptResult
from tests.acceptance.trust import FIRE, RESUSCITATION, SAFEGUARDING, VPD, account, open_trust
from tests.integration.network.transport.servers import make_key, openssh
from tests.support.cli import run_cli
from tests.support.serving import UNTHROTTLED
from tests.support.sweeps import choose_part


class BusyTrust:
    """Every day it has a starter, a leaver, and training in ESR, in Totara and in a file from another LMS."""

    def __init__(self, trust, server):
        self.trust = trust
        self.server = server
        self.expected = {}
        trust.settings["accounts"] = {"max_suspensions_percent": 100}  # a leaver a day would reach the limit
        trust.settings["esr"] = self._connect("esr")
        files = self._connect("lms", deliver_to=None)
        trust.settings["lms"] = UNTHROTTLED | trust.lms.lms_settings | {"connection": files}
        trust.serve_esr_from(server.root / "esr" / "Out", server.root / "esr" / "In")
        self._staff = [trust.employ() for _ in range(45)]
        self._leaver = trust.employ()
        assert self.run_night() == []

    def _connect(self, name, **changes):
        connection = self.server.connection(name, **changes)
        return connection.model_dump(mode="json", exclude_unset=True)

    def work_a_day(self):
        trust, esr, lms = self.trust, self.trust.esr, self.trust.lms
        day = trust.clock.today()
        learner, leaver, starter = self._staff.pop(), self._leaver, trust.employ()
        self._leaver = learner
        esr.terminate(leaver, day)
        esr.add(learner, FIRE, day)
        lms.complete(account(learner), "SGA", day - timedelta(days=1))
        rows = (
            f"reference,user_idnumber,certification_idnumber,completed_at\n{day},{account(learner)},RESUS,{day}T05:00\n"
        )
        (self.server.root / "lms" / "Out" / f"{day}.csv").write_text(rows)
        self.expected |= {
            f"{day} starter": lambda: lms.account(account(starter)),
            f"{day} leaver": lambda: lms.account(account(leaver)).suspended,
            f"{day} from ESR": lambda: lms.certified_on(account(learner), "FIRE") == day,
            f"{day} from Totara": partial(self._was_sent, learner, SAFEGUARDING),
            f"{day} from a file": partial(self._was_sent, learner, RESUSCITATION),
        }

    def _was_sent(self, person, competence_id):
        files = (self.server.root / "esr" / "In").glob("*_CMP_*")
        lines = (line.split("~") for path in files for line in path.read_text("iso-8859-1").splitlines())
        return sum(person in line and competence_id in line for line in lines) == 1

    def list_undelivered(self):
        return [name for name, has_arrived in self.expected.items() if not has_arrived()]

    def run_night(self, fault=nullcontext):
        """Return the incidents that the status shows three hours after the night's run."""
        trust = self.trust
        trust.clock.set(datetime.combine(trust.clock.today() + timedelta(days=1), time(6), LONDON))
        trust.run_esr()
        with fault():
            return self.run_again()

    def run_again(self):
        self.trust.write_settings()
        now = self.trust.clock.now()
        run_cli("once", self.trust.folder, "--now", f"{now:%Y-%m-%dT%H:%M}", code=None)
        status = run_cli("status", self.trust.folder, "--json", "--now", f"{now:%Y-%m-%d}T09:00", code=None)
        self.report = json.loads(status.stdout)["trusts"][VPD]
        incidents = self.list_issues("incident")
        assert status.exit_code == bool(incidents)
        return incidents

    def list_issues(self, category):
        issues = self.report["needs_somebody"]
        return [f"{issue['what']}: {issue['code']}" for issue in issues if issue["category"] == category]


@pytest.fixture
def busy(tmp_path):
    with open_trust(tmp_path, simulated=True) as trust, openssh(tmp_path / "sshd") as server:
        yield BusyTrust(trust, server)


@contextmanager
def take_away(path, put_instead=lambda _: None):
    saved = path.rename(path.with_name(f".{path.name}.saved"))
    put_instead(path)
    yield
    path.unlink(missing_ok=True)
    saved.rename(path)


def list_connection_faults(busy, section=None, prefix=""):
    section = section or busy.trust.settings
    for key, value in section.items():
        name = prefix + key
        if isinstance(value, dict):
            yield from list_connection_faults(busy, value, f"{name}.")
        elif key in ("port", "url"):
            (port,) = free_ports(1)
            yield name, partial(patch.dict, section, {key: port if key == "port" else f"http://127.0.0.1:{port}"})
        elif key in ("collect_from", "deliver_to"):
            yield name, partial(take_away, busy.server.root / value)
        elif key.endswith("_file"):
            wrong = busy.server.root.parent / f"wrong-{name}"
            make_key(wrong) if key == "key_file" else wrong.write_text("an-expired-secret")
            yield f"{name} is wrong", partial(patch.dict, section, {key: str(wrong)})
            yield f"{name} is gone", partial(take_away, Path(value))


def list_folder_faults(busy):
    busy.work_a_day()
    assert busy.run_night() == []
    folder = busy.trust.folder
    for path in sorted([*filter(Path.is_dir, (folder / VPD).iterdir()), archive_of(folder) / VPD]):
        yield str(path.relative_to(folder)), partial(take_away, path, Path.touch)


def list_step_faults(busy):
    attempt = Scheduler._attempt

    def fail(service, name):
        async def try_step(scheduler, key, night):
            if (scheduler._work.service, key[1]) == (service, name):
                return AttemptResult(scheduler._work.clock.now(), {}, "RuntimeError")
            return await attempt(scheduler, key, night)

        return patch.object(Scheduler, "_attempt", try_step)

    (settings,) = load_config(busy.trust.folder / "bridge.yaml").trusts
    for service in load_services():
        for step in filter(None, (declared.schedule(settings) for declared in service.steps)):
            if not step.only_month_ends:  # not due on these nights
                yield f"{service.name} {step.name}", partial(fail, service.name, step.name)


CAUSES = {
    "esr.deliver_to": "work-stopped: to-esr outbound deliver/esr TRANSPORT_FOLDER",
    "lms.connection.key_file is wrong": "work-stopped: to-esr ingest collect/lms TRANSPORT_REFUSED",
    "lms.graphql.client_secret_file is gone": "step-late: not-run",
    f"{VPD}/to-esr": "work-stopped: to-esr outbound completion-files STORAGE_UNAVAILABLE",
    f"state/archive/{VPD}": "work-stopped: to-lms ingest door/esr STORAGE_UNAVAILABLE",
    "outbound completion-file": "step-late: completion-file",
}
TASKS_UNTIL_THE_NEXT_NIGHT = {f"state/archive/{VPD}": ["outcome-missed: esr-training-counts"]}
"""A reconciliation writes a file's completion to Totara, and that night's has already run."""


@pytest.mark.parametrize("list_faults", [list_connection_faults, list_folder_faults, list_step_faults])
def test_a_fault_delivers_everything_or_needs_attention(busy, list_faults):
    faults = dict(list_faults(busy))
    assert faults.keys() & CAUSES.keys()
    for name, fault in choose_part(faults.items(), 5, list_faults.__name__):
        busy.work_a_day()
        incidents = busy.run_night(fault)
        assert incidents or not busy.list_undelivered(), name
        assert name not in CAUSES or CAUSES[name] in incidents, (name, incidents)
        busy.trust.clock.set(busy.trust.clock.now() + timedelta(minutes=30))
        assert (busy.run_again(), busy.list_undelivered()) == ([], []), f"after {name}"
        assert busy.list_issues("task") in ([], TASKS_UNTIL_THE_NEXT_NIGHT.get(name)), f"after {name}"


def test_the_status_says_how_far_each_direction_is_complete(busy):
    before = busy.trust.clock.now().isoformat()
    busy.work_a_day()
    busy.run_night(dict(list_connection_faults(busy))["esr.deliver_to"])
    assert busy.report["complete_up_to"] == {"to_lms": busy.trust.clock.now().isoformat(), "to_esr": before}


def test_a_folder_that_supplied_files_needs_attention_while_it_is_gone(tmp_path):
    with open_trust(tmp_path, simulated=True) as trust:
        learner = trust.employ()
        trust.run_nights()
        volunteer = {"reference": "V1", "kind": "volunteer", "first_name": "Sam", "last_name": "Helper"}
        trust.write_register([volunteer | {"start": "2026-01-01", "email": "sam@trust.example"}])
        inbox = trust.folder / VPD / "from-lms"
        inbox.mkdir(exist_ok=True)
        header = "reference,user_idnumber,certification_idnumber,completed_at"
        (inbox / "class.csv").write_text(f"{header}\n1,{account(learner)},FIRE,{trust.ago(3)}T10:00\n")
        trust.run_nights()
        for origin, direction in (("lms", "to-esr"), ("trust", "to-lms")):
            with take_away(trust.folder / VPD / f"from-{origin}"):
                issues = trust.run("once", "--json", code=1)["trusts"][VPD]["needs_somebody"]
                assert [issue["code"] or issue["what"] for issue in issues] == [
                    f"{direction} ingest door/{origin} STORAGE_UNAVAILABLE"
                ]
                assert f"from-{origin} has supplied files" in run_cli("doctor", trust.folder, "--json", code=1).stdout
        trust.run("once", "--json", code=0)

        with take_away(inbox, Path.touch):
            assert (
                "door/lms STORAGE_UNAVAILABLE"
                in run_cli("once", trust.folder, "--now", f"{trust.clock.now():%Y-%m-%dT%H:%M}", code=2).stdout
            )


@contextmanager
def lose_commits(queue, *, until_resync=True):
    """Acknowledge a queue's messages and keep nothing of them, as after a failover to a standby that lags."""
    settle, request = Consumer.settle, StateRepublisher.request
    resyncs = []

    async def settle_others(consumer, *arguments):
        if consumer.queue != queue or (resyncs and until_resync):
            await settle(consumer, *arguments)

    async def note_resync(republisher, *arguments):
        resyncs.append(republisher)
        return await request(republisher, *arguments)

    with patch.object(Consumer, "settle", settle_others), patch.object(StateRepublisher, "request", note_resync):
        yield
    assert len(resyncs) <= len(SERVICES)


def test_lost_events_are_found_and_repaired_by_the_next_morning(busy):
    queues = [queue.name for queue in QUEUES if queue.name.endswith(".events")]
    for queue in choose_part(queues, 3, "lost events"):
        busy.work_a_day()
        assert (busy.run_night(partial(lose_commits, queue)), busy.list_undelivered()) == ([], []), queue
        assert busy.list_issues("task") == [], queue
    assert (busy.run_night(), busy.list_issues("task")) == ([], [])
    assert busy.report["completions"].keys() == {"confirmed"}


def test_a_loss_that_a_resync_does_not_repair_needs_attention_until_one_does(busy):
    busy.work_a_day()
    incidents = busy.run_night(partial(lose_commits, "outbound.events", until_resync=False))
    assert incidents == ["work-stopped: console services-differ"]
    assert (busy.run_night(), busy.list_issues("task"), busy.list_undelivered()) == ([], [], [])
