"""Advice about the installation. Some kinds exist only for running services."""

import asyncio
from datetime import timedelta
from unittest.mock import patch

from shared.contracts.attention.issues import IssueKind
from shared.platform.scheduler.runner import Scheduler
from shared.platform.scheduler.store import AttemptResult
from tests.acceptance.trust import FIRE
from tests.advice.case import WHY
from tests.advice.steps import get_number, pass_training, put_export
from tests.advice.table import row
from tests.service.replicas import NORTH, SOUTH, save
from tests.support.cli import run_cli
from tests.support.notifications import run_mail_server


@row(IssueKind.WORK_STOPPED, own_bridge=True)
def folder_for_esr_cannot_be_written(case, trust):
    share = trust.folder.parent / "share"
    outgoing = share / "In"
    outgoing.mkdir(parents=True)
    (share / "Out").mkdir()
    trust.settings["esr"] = {"transport": "folder", "path": str(share), "collect_from": "Out", "deliver_to": "In"}
    trust.serve_esr_from(share / "Out", outgoing)
    person = pass_training(case, trust)
    unmounted = outgoing.rename(outgoing.with_name("unmounted"))
    trust.run_nights()
    case.expect("Run `esrbridge doctor`, and fix what it or the code names. The bridge then continues by itself.")

    assert "In" in trust.run_for_text("doctor", code=1)
    unmounted.rename(outgoing)
    trust.run_nights(2)
    case.assert_trained(person, FIRE, trust.ago(5))


@row(IssueKind.WORK_STOPPED)
def nightly_export_stops(case, trust):
    trust.settings |= {"lms": {"driver": "files"}, "calendar": {"days": [], "silent_after_days": 99}}
    person = trust.employ()
    rows = [f"C1,{get_number(trust, person)},FIRE,{trust.ago(500)}"]
    for _ in range(8):
        put_export(trust, rows)
        trust.run_nights()
    trust.clock.set(trust.clock.now() + timedelta(days=6))
    trust.run_nights()
    case.expect("Restart its export, and send the days that were missed.", code="to-esr ingest lms-silent")

    put_export(trust, [*rows, f"C2,{get_number(trust, person)},FIRE,{trust.ago(-10)}"])
    trust.run_nights(2)
    assert trust.esr.days(person, FIRE) == [trust.ago(500), trust.ago(-10)]


@row(IssueKind.TRUST_PAUSED, own_bridge=True)
def trust_was_left_paused(case, trust):
    person = pass_training(case, trust)
    run_cli("admin", "pause", trust.vpd, "--folder", trust.folder, *WHY)
    trust.run_nights()
    case.expect("To serve it here, run `esrbridge admin resume`.")

    run_cli("admin", "resume", trust.vpd, "--folder", trust.folder, *WHY)
    trust.run_nights(2)
    case.assert_trained(person, FIRE, trust.ago(5))


@row(IssueKind.STEP_LATE, own_bridge=True)
def nothing_runs_the_folder(case, trust):
    person = pass_training(case, trust)
    trust.clock.set(trust.clock.now() + timedelta(days=2))
    case.expect("Run `esrbridge once`, and check whatever should run it every night.", code="not-run")

    trust.run_nights(2)
    case.assert_trained(person, FIRE, trust.ago(5))


@row(IssueKind.STEP_LATE, own_bridge=True)
def step_fails(case, trust):
    person = pass_training(case, trust)
    attempt = Scheduler._attempt

    async def fail_completion_file(scheduler, key, night):
        if key[1] == "completion-file":
            return AttemptResult(scheduler._work.clock.now(), {}, "RuntimeError")
        return await attempt(scheduler, key, night)

    with patch.object(Scheduler, "_attempt", fail_completion_file):
        trust.run_nights()
    trust.clock.set(trust.clock.now() + timedelta(hours=3))
    case.expect("Fix the cause, then run the step.", code="completion-file")

    for step in trust.run("status", "--json", code=1)["trusts"][trust.vpd]["late_steps"]:
        trust.run("admin nights run", step["step"], "--day", step["day"], *WHY, "--json")
    assert case.list_open() == ([], [])
    trust.run_nights(2)
    case.assert_trained(person, FIRE, trust.ago(5))


@row(IssueKind.NOTIFICATIONS_FAILING, own_bridge=True)
def recipient_is_mistyped(case, trust):
    with run_mail_server() as mailbox:
        mailbox.replies["lerning@trust.example"] = "550 no such user"
        trust.console_settings["mail"] = mailbox.settings
        trust.settings["notify"] = [{"mail": ["lerning@trust.example"], "summary": "05:00"}]
        case.go_live()
        trust.run_nights()
        case.expect("Correct the recipient or the channel's settings, then run `esrbridge admin notify test`.")

        trust.settings["notify"][0]["mail"] = ["learning@trust.example"]
        trust.write_settings()
        trust.run("admin notify test", "--json")
        assert mailbox.received_by("learning@trust.example")


@row(IssueKind.TRUST_REMOVED)
async def trusts_file_is_deleted(case):
    async with case.replica("console", "only", north=NORTH, south=SOUTH) as case.console:
        (case.folder / "only" / "trusts.d" / "south.yaml").unlink()
        await case.expect("Add the trust again")

        save(case.folder / "only", "south", SOUTH)
        await case.wait_until_ended()


@row(IssueKind.SETTINGS)
async def setting_is_mistyped(case):
    async with case.replica("console", "only", north=NORTH) as case.console:
        save(case.folder / "only", "north", "{vpd: 991, nmae: Renamed}")
        await case.expect("Run `esrbridge check` and fix the errors it lists.")

        assert "nmae" in (await asyncio.to_thread(run_cli, "check", case.folder / "only", code=1)).stdout
        save(case.folder / "only", "north", "{vpd: 991, name: Renamed}")
        await case.wait_until_ended()
        await case.console.wait_for_json("/v1/needs", lambda trusts: trusts["991"]["name"] == "Renamed")
