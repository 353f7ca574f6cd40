"""A trust that moves or is restored sends ESR and the LMS nothing again, and forgets nothing."""

import asyncio
import json
import shutil
from contextlib import AsyncExitStack
from datetime import timedelta
from types import SimpleNamespace
from zipfile import ZipFile

import asyncpg
import pytest
import yaml

from esrbridge.folder import archive_of
from esrbridge.local.processes import free_ports
from esrbridge.moving.migration import UNSTATED_REVISIONS
from esrbridge.trust_export import write_export
from shared.db.releases import SERVICES
from shared.settings import syncing
from tests.acceptance.trust import FIRE, SAFEGUARDING, account
from tests.released.folder import open_released_folder
from tests.service.harness import running
from tests.support.acceptance.erasure import ERASE, search
from tests.support.cli import run_cli
from tests.support.embedded import keep_database_running
from tests.support.personal_data import search_tables
from tests.support.tables import engine_of
from tests.support.waiting import eventually

pytestmark = pytest.mark.own_bridge

UNFINISHED_STEPS = """
SELECT step FROM outbound.nights WHERE vpd = '901' AND due_at <= $1 AND state NOT IN ('done', 'covered')
UNION SELECT part FROM people.retellings UNION SELECT part FROM competency.retellings
"""
ERASED_NAME = "Quillfeather"
VOLUNTEER = {
    "reference": "V1",
    "kind": "volunteer",
    "first_name": "Rowan",
    "start": "01/01/2026",
    "end": "01/01/2027",
    "email": "rowan@trust.example",
}


def run_admin(clock, *arguments, url=None):
    env = {"ESRBRIDGE_NOW": clock.now().isoformat(), "ESRBRIDGE_ADMIN_DATABASE_URL": url}
    return json.loads(run_cli("admin", *arguments, "--why", "moving", "--json", env=env).stdout)


def live_through_a_month(trust):
    """Leave a withdrawn training, an accepted edit, a held suspension, an erased person and a closed month."""
    people = SimpleNamespace(**{name: trust.employ() for name in ("withdrawn", "edited", "held", "erased")})
    trust.clock.set(trust.clock.now().replace(day=27))
    trust.esr.edit_person(people.erased, last_name=ERASED_NAME)
    trust.esr.add(people.edited, FIRE, trust.ago(200))
    trust.write_register([VOLUNTEER | {"last_name": "Mockford"}])
    trust.run_nights()
    trust.lms.complete(account(people.withdrawn), "FIRE", trust.ago(40))
    trust.lms.redate(account(people.edited), "FIRE", trust.ago(200), trust.ago(10))
    trust.esr.terminate(people.erased, trust.clock.today())
    trust.run_nights(2)
    trust.lms.remove(account(people.withdrawn), "FIRE", trust.ago(40))
    trust.run("reconciliation accept", trust.run("reconciliation list")[0]["id"], "--why", "seen the certificate")
    trust.run("people erase", people.erased, *ERASE)
    trust.lms.delete_account(account(people.erased))
    trust.run_nights(2)  # a suspension from before the month's end would make it wait
    trust.settings["accounts"] = {"max_suspensions_always": 0, "max_suspensions_percent": 0}
    trust.esr.terminate(people.held, trust.clock.today())
    trust.run_nights(2)
    assert trust.received_by_esr() == [("NEW", trust.ago(40)), ("WITHDRAWAL", None)]
    return people


def read_records(trust):
    commands = ("reports months list", "approvals list", "reconciliation list")
    return [trust.run(command, "--json", code=None) for command in commands]


def list_issues(trusts, vpd):
    return [(issue["what"], issue["code"]) for issue in trusts[vpd]["needs_somebody"]]


def list_sent(*folders):
    """Return the kind and number of each file for ESR."""
    return sorted(
        (path.name.split("_")[3], path.stem[-8:]) for folder in folders for path in folder.glob("901/to-esr/*")
    )


def test_trust_moves_to_the_services_and_on_to_a_folder_and_back(
    trust, tmp_path, database, passwords, rabbitmq_url, monkeypatch
):
    people = live_through_a_month(trust)
    pilot, hosted, last = trust.folder, tmp_path / "hosted", tmp_path / "last"
    records, lms, sent = read_records(trust), trust.lms.checksum(), list_sent(pilot)
    assert (records[0][0]["state"], records[1]["holds"][0]["id"]) == ("closed", "suspensions")
    assert not trust.lms.account(account(people.held)).suspended

    # The old home reads and writes nothing more. A file that it had not read goes with the trust.
    trust.clock.set(trust.clock.now() + timedelta(days=1))
    trust.run_esr()
    run_admin(trust.clock, "export", "901", tmp_path / "1.zip", "--folder", pilot, "--hand-over")
    for command in ("once", "status"):
        assert list_issues(trust.run(command, "--json", code=1)["trusts"], "901") == [("trust-paused", "handed-over")]
    assert "handed over" in run_cli("reconciliation", "run", pilot, code=2).stderr
    assert list_sent(pilot) == sent
    assert "has been handed over" in run_cli("status", pilot, code=1).stdout

    monkeypatch.setattr(syncing, "MIN_LEASE_SECONDS", 1)
    monkeypatch.setenv("ESRBRIDGE_NOW", trust.clock.now().isoformat())
    asyncio.run(host_for_a_night(trust, hosted, database, passwords, rabbitmq_url))
    assert trust.lms.checksum() == lms
    assert [kind for kind, _ in list_sent(hosted)] == ["CTC", "CTC"]

    trust.move_to(last)
    with keep_database_running(last):
        run_admin(trust.clock, "import", "901", tmp_path / "2.zip", "--folder", last, "--yes")
        trust.esr.edit_person(people.erased, title="Dr")
        trust.run_nights()
        assert (trust.lms.checksum(), trust.received_by_esr(), read_records(trust)) == (lms, [], records)
        assert search(trust, [ERASED_NAME]) == {}

        trust.lms.complete(account(people.withdrawn), "FIRE", trust.ago(5))
        trust.write_register([VOLUNTEER | {"last_name": "Newname"}])
        trust.run_nights(2)
        assert trust.esr.days(people.withdrawn, FIRE) == [trust.ago(5)]
        run_admin(trust.clock, "export", "901", tmp_path / "3.zip", "--folder", last, "--hand-over")

    trust.move_to(pilot)
    lms, received = trust.lms.checksum(), trust.received_by_esr()
    run_admin(
        trust.clock, "import", "901", tmp_path / "3.zip", "--folder", pilot, "--yes", "--keep", tmp_path / "4.zip"
    )
    run_admin(trust.clock, "resume", "901", "--folder", pilot)
    trust.run_nights()
    assert (trust.lms.checksum(), trust.received_by_esr()) == (lms, received)
    assert list_sent(pilot, hosted, last) == sorted(set(list_sent(pilot, hosted, last)))
    trail = [entry[key] for entry in trust.run("reports audit", "--json")["entries"] for key in ("why", "action")]
    assert (trail.count("seen the certificate"), trail.count("handed the trust over")) == (1, 3)


async def host_for_a_night(trust, folder, database, passwords, broker):
    """Import the trust into running services, let them do its night, and hand it over again."""
    (folder / "archive").mkdir(parents=True)
    disks = ("--files", folder, "--archive", folder / "archive")
    settings = yaml.safe_load((trust.folder / "bridge.yaml").read_text())
    settings["trusts"].append({"vpd": "992"})
    [closed_port] = free_ports(1)
    settings["console"] = {"services": dict.fromkeys(SERVICES[:-1], f"http://127.0.0.1:{closed_port}")}
    (folder / "bridge.yaml").write_text(yaml.safe_dump(settings))

    async def admin(*arguments):
        return await asyncio.to_thread(run_admin, trust.clock, *arguments, url=database)

    await admin("pause", "901")
    async with AsyncExitStack() as stack:
        services = {
            name: await stack.enter_async_context(
                running(name, database=database, password=passwords[name], broker=broker, files=folder, follows=True)
            )
            for name in SERVICES
        }
        assert (await admin("import", "901", folder.parent / "1.zip", *disks, "--yes"))["paused"]
        await admin("resume", "901")
        await eventually(lambda: list_sent(folder))
        connection = await asyncpg.connect(database)
        stack.push_async_callback(connection.close)
        await eventually(lambda: connection.fetch(UNFINISHED_STEPS, trust.clock.now()), lambda steps: not steps)

        # A restore under running services pauses and resumes by itself, and reloads the night's file.
        await admin("import", "901", folder.parent / "1.zip", *disks, "--yes", "--keep", folder.parent / "kept.zip")
        await eventually(lambda: len(list_sent(folder)) == 2)
        await eventually(lambda: connection.fetch(UNFINISHED_STEPS, trust.clock.now()), lambda steps: not steps)

        await admin("export", "901", folder.parent / "2.zip", *disks, "--hand-over")
        paused = [("trust-paused", "handed-over")]
        await services["console"].wait_for_json("/v1/needs", lambda trusts: list_issues(trusts, "901") == paused)
        for vpd, is_served in (("901", False), ("992", True)):
            response = await services["ingest"].client.post(f"/v1/trusts/{vpd}/completions", json={"completions": []})
            assert (response.status_code != 404) == is_served
    assert await search_tables(database, [ERASED_NAME]) == {}


def test_restore_repeats_no_file_number_and_keeps_later_erasures_and_audit_entries(trust, another_site, tmp_path):
    other = trust.add_trust("902", another_site)
    learner, leaver, _ = trust.employ(), trust.employ(), other.employ()
    trust.esr.edit_person(leaver, last_name=ERASED_NAME)
    trust.run_nights()
    run_admin(trust.clock, "export", "901", tmp_path / "backup.zip", "--folder", trust.folder)
    trust.lms.complete(account(learner), "FIRE", trust.ago(40))
    trust.esr.terminate(leaver, trust.clock.today())
    trust.run_nights(2)
    trust.run("people erase", leaver, *ERASE)
    trust.lms.delete_account(account(leaver))
    lms, sent = trust.lms.checksum(), list_sent(trust.folder)
    for path in [*trust.folder.glob("901/to-esr/*"), *trust.folder.rglob("erasures.txt")]:
        path.unlink()

    options = ("--folder", trust.folder, "--keep", tmp_path / "before.zip", "--yes")
    run_admin(trust.clock, "import", "901", tmp_path / "backup.zip", *options)
    starter = other.employ()
    trust.run_nights()

    assert (trust.lms.checksum(), search(trust, [ERASED_NAME])) == (lms, {})
    assert another_site.account(other.account(starter))
    assert "request 17" in json.dumps(trust.run("reports audit", "--json"))
    trust.lms.complete(account(learner), "FIRE", trust.ago(5))
    trust.run_nights(2)
    assert trust.esr.days(learner, FIRE) == [trust.ago(40), trust.ago(5)]
    assert set(sent).isdisjoint(list_sent(trust.folder))


def decide(trust, verdict, hold):
    checksum = trust.run("approvals show", hold, "--json")["checksum"]
    trust.run(f"approvals {verdict}", hold, "--checksum", checksum, "--why", "checked", "--json")


def test_restore_lists_later_decisions_and_returns_no_withdrawn_training_to_esr(trust, tmp_path):
    early, late, removed, recalled, rejected, genuine = people = [trust.employ() for _ in range(6)]
    day, backup = trust.ago(40), ("901", tmp_path / "backup.zip", "--folder", trust.folder)
    trust.run_nights()
    trust.lms.complete(account(early), "FIRE", day)
    trust.apply_mappings()
    run_admin(trust.clock, "export", *backup)
    for person in (late, removed):
        trust.lms.complete(account(person), "FIRE", day)
    trust.lms.complete(account(recalled), "SGA", day)
    trust.run_nights()
    trust.lms.remove(account(removed), "FIRE", day)
    trust.run("completions recall open", "--course", "SGA", "--why", "false")
    decide(trust, "approve", "recall-1")
    for reference in ("L901-0000000001", "L901-0000000002"):
        trust.run("completions withdraw", "--reference", reference, "--why", "did not attend")

    preview = run_cli("admin", "import", *backup, "--why", "wrong links").stdout
    assert "completions: withdraw L901-0000000002" in preview
    assert "Withdrawals that have not reached ESR: 3" in preview

    trust.settings["surges"] = {"max_completions_always": 0, "max_completions_factor": 0}
    trust.lms.complete(account(rejected), "FIRE", day)
    trust.run_nights()
    decide(trust, "reject", "esr-completions")
    del trust.settings["surges"]
    trust.run("approvals show", "recall-1", "--reveal", "--json")
    received = len(trust.received_by_esr())

    report = run_admin(trust.clock, "import", *backup, "--keep", tmp_path / "before.zip", "--yes")
    assert [(decision["action"], decision["is_kept"]) for decision in report["decisions"]] == [
        ("recall: open", True),
        ("approvals: approve", True),
        *[("completions: withdraw", True)] * 2,
        ("approvals: reject", False),
    ]
    new_day = trust.ago(5)
    trust.lms.complete(account(genuine), "FIRE", new_day)
    trust.run_nights(2)

    assert [record for record in trust.received_by_esr()[received:] if record[0] != "WITHDRAWAL"] == [("NEW", new_day)]
    assert [person for person in people if trust.esr.days(person, FIRE) + trust.esr.days(person, SAFEGUARDING)] == [
        genuine
    ]
    assert not trust.lms.completions(account(removed), "FIRE")
    for kind in ("CMP", "CTC"):
        numbers = [int(number) for sent_kind, number in list_sent(trust.folder) if sent_kind == kind]
        assert numbers == list(range(1, len(numbers) + 1))


async def export_unmigrated(folder, vpd, file):
    with keep_database_running(folder.path) as server:
        async with engine_of(server.url) as engine:
            await write_export(engine, vpd, file, "moving", folder.clock.now(), archive_of(folder.path), folder.path)


def write_as_released(source, target, release):
    """Leave out what has been added to the format since. The rows come from that release's own tables."""
    with ZipFile(source) as export, ZipFile(target, "w") as released:
        manifest = json.loads(export.read("manifest.json")) | {"version": release}
        assert " ".join(manifest.pop("revisions").values()) == UNSTATED_REVISIONS[release]
        del manifest["handed_over"]
        released.writestr("manifest.json", json.dumps(manifest))
        for name in export.namelist():
            if name.endswith(".dat"):
                released.writestr(name, export.read(name))
            elif name.startswith("tables/"):
                released.writestr(name, export.read(name).replace(b'"_json_nulls"', b'"_unknown"'))


@pytest.mark.release
@pytest.mark.parametrize("release", UNSTATED_REVISIONS)
def test_partners_move_together_from_a_released_version(release, tmp_path):
    new = tmp_path / "new"
    with open_released_folder(release, tmp_path) as folder, keep_database_running(new):
        shutil.copy(folder.path / "bridge.yaml", new)
        shutil.copytree(folder.path / "secrets", new / "secrets")
        for vpd in folder.esr_by_vpd:
            file = tmp_path / f"released-{vpd}.zip"
            asyncio.run(export_unmigrated(folder, vpd, tmp_path / f"{vpd}.zip"))
            write_as_released(tmp_path / f"{vpd}.zip", file, release)
            run_admin(folder.clock, "import", vpd, file, "--folder", new, "--yes")
        holds = "approvals list FOLDER --trust 901 --json"
        lms, held = folder.read_lms(), folder.run(holds)
        folder.path = new
        assert folder.run(holds) == held

        folder.run_night()
        run_admin(folder.clock, "pause", "901", "--folder", new)  # its partners must not split the shared accounts
        folder.run_night()

        # The plugin is told the mappings and the links, which changes nothing for a learner.
        changed = {table for table, rows in folder.read_lms().items() if rows != lms[table]}
        assert changed == {"plugin_mappings", "plugin_link", "sqlite_sequence"}
        assert {name.split("_")[3] for name in folder.read_files_for_esr()} == {"CTC"}
