"""An account that is linked to a key is addressed by that key, and keeps its own idnumber."""

import csv
from dataclasses import replace
from datetime import date, timedelta
from pathlib import Path

from shared.common.clock import FixedClock, SystemClock
from shared.lms.account_settings import LinkSettings
from shared.lms.linking_port import AccountLink, IdnumberChange, LoginMessage
from shared.lms.products.totara.drop_folder import create_drop_folder
from shared.lms.products.totara.hr_import.plugin_writer import PluginHrImport
from shared.lms.writer_port import Account, AccountSearchCriteria, JobAssignment
from tests.acceptance.sites import NewAccount, SiteJob
from tests.acceptance.totara_plugin.conftest import LEARNER, PluginRig, days_ago

KEY = "999-7"
ZOE = Account(KEY, "zoe", "Zoe", "Placeholder", "zoe@trust.example", "PERM")


def summarise(results) -> list[str]:
    return [result.code or result.status for result in results]


async def link(rig: PluginRig, userid: int, key: str = KEY) -> str:
    return summarise(await rig.accounts.link_accounts([AccountLink(key, str(userid))]))[0]


async def unlink(rig: PluginRig, userid: int, key: str = KEY, *, retracts: bool = True) -> str:
    return summarise(await rig.accounts.unlink_accounts([AccountLink(key, str(userid))], retracts_training=retracts))[0]


async def read_days(rig: PluginRig) -> set[tuple]:
    return {(status, day) for status, day, *_ in await rig.read_feed()}


async def test_site_is_listed_with_the_evidence_for_matching(rig: PluginRig) -> None:
    site = rig.site
    site.define_field("born", "date")
    fields = {"born": date(1965, 6, 1)}
    details = {"middle_names": "Ann", "auth": "ldap", "is_imported": True, "last_login": days_ago(3), "fields": fields}
    trained, _ = site.add_accounts([NewAccount("HR1", **details), NewAccount("", "nobody", suspended=True)])
    site.complete(trained, "FIRE", days_ago(30))
    await link(rig, trained)
    accounts = [account async for page in rig.accounts.list_site_accounts() for account in page]
    assert [
        (item.idnumber, item.own_idnumber, item.is_imported, item.last_login, item.learning_records, item.suspended)
        for item in accounts
    ] == [
        (LEARNER, None, False, "", 0, False),
        (KEY, "HR1", True, str(days_ago(3)), 1, False),
        ("", None, False, "", 0, True),
    ]
    assert (accounts[1].middle_names, accounts[1].auth, accounts[1].fields) == ("Ann", "ldap", {"born": "1965-06-01"})
    assert await rig.accounts.find_candidates([AccountSearchCriteria(KEY)]) == [[accounts[1]]]
    assert [item async for page in rig.accounts.list_accounts("999-") for item in page] == accounts[:2]
    assert site.fields(trained) == fields


async def test_link_reports_history_and_unlink_retracts_it(rig: PluginRig) -> None:
    userid = rig.site.add_account("HR1")
    for age in (300, 30):
        rig.site.complete(userid, "FIRE", days_ago(age))
    history = {("history", days_ago(300)), ("certified", days_ago(30))}
    retraction = {("gone", None), ("removed", days_ago(300)), ("removed", days_ago(30))}
    before = rig.site.checksum()
    assert await read_days(rig) == set()
    for retracts, expected in ((True, retraction), (False, {("gone", None)}), (True, retraction)):
        assert [await link(rig, userid), await link(rig, userid)] == ["applied"] * 2
        assert await read_days(rig) == history
        assert await unlink(rig, userid, retracts=retracts) == "applied"
        assert await read_days(rig) == expected
        assert await unlink(rig, userid, retracts=retracts) == "applied"
        assert await read_days(rig) == set()
    assert rig.site.checksum() == before


async def test_link_made_by_idnumber_is_retracted(rig: PluginRig) -> None:
    userid = rig.site.account(LEARNER).id
    rig.site.complete(userid, "FIRE", days_ago(30))
    rig.site.unassign(userid, "FIRE")
    await rig.read_feed()
    assert await unlink(rig, userid, LEARNER) == "idnumber-is-key"
    await rig.accounts.set_idnumbers([IdnumberChange(str(userid), "", is_imported=True)])
    assert await read_days(rig) == {("gone", None)}
    await unlink(rig, userid, LEARNER)
    assert await read_days(rig) == {("removed", days_ago(30))}
    assert (rig.site.account(userid).idnumber, rig.site.account(userid).is_imported) == ("", True)


async def test_link_wins_over_an_idnumber(rig: PluginRig) -> None:
    linked, holder = rig.site.add_account("HR1"), rig.site.add_account(KEY)
    for userid, age in ((linked, 40), (holder, 30)):
        rig.site.complete(userid, "FIRE", days_ago(age))
    cursor = (await rig.client.request("changes", {"prefix": "999-"}))["cursor"]
    await link(rig, linked)
    changes = await rig.client.request("changes", {"prefix": "999-", "cursor": cursor})
    assert [item["status"] for item in changes["items"]] == ["gone", "certified"]
    assert await rig.record(days_ago(5), idnumber=KEY) == "applied"
    assert [rig.site.certified_on(userid, "FIRE") for userid in (linked, holder)] == [days_ago(5), days_ago(30)]
    assert set(await rig.list_days()) == {days_ago(40), days_ago(5)}
    rig.site.delete_account(linked)
    assert (await rig.accounts.find_account(KEY)).lms_id == str(holder)


async def test_bad_links_and_idnumbers_are_refused(rig: PluginRig) -> None:
    userid = rig.site.add_account("HR1")
    await link(rig, userid)
    pairs = (("999-8", str(userid)), ("999-8", "2"), ("999-8", "404"), ("999-8", "x"), ("", str(userid)))
    assert summarise(await rig.accounts.link_accounts([AccountLink(*pair) for pair in pairs])) == [
        "belongs-to-another", "protected-account", "unknown-account", "unknown-account", "idnumber-invalid",
    ]  # fmt: skip
    changes = [IdnumberChange(str(userid), idnumber, is_imported=False) for idnumber in (LEARNER, "x" * 256, "hr1")]
    assert summarise(await rig.accounts.set_idnumbers(changes)) == ["idnumber-taken", "idnumber-invalid", "applied"]
    assert (await rig.accounts.find_account(KEY)).own_idnumber == "hr1"


async def test_api_writes_to_linked_accounts_and_hr_import_keeps_them(rig: PluginRig) -> None:
    site, driver = rig.site, rig.accounts
    row = {"idnumber": "HR1", "username": "zoe", "firstname": "Z", "lastname": "P", "email": "works@trust.example"}
    assert site.run_own_hr_import([row]) == []
    userid, manager = site.account("HR1").id, site.add_account("", "manager")
    await link(rig, userid)
    await link(rig, manager, "999-8")
    jobs = [
        JobAssignment("J7", KEY, "Nurse", manager="999-8", manager_job="J8"),
        JobAssignment("J8", "999-8", "Matron"),
    ]
    results = await driver.update_account([replace(ZOE, email="")]) + await driver.put_job_assignment(jobs)
    assert summarise(results + await driver.suspend(["999-8"])) == ["applied"] * 4
    account = site.account(userid)
    assert (account.idnumber, account.last_name, account.email) == ("HR1", "Placeholder", "works@trust.example")
    assert (site.jobs(userid), site.account(manager).suspended) == ([SiteJob("J7", "Nurse", manager=manager)], True)
    await driver.remove_job_assignment(jobs[:1])
    site.run_own_hr_import([row])
    assert (site.jobs(userid), site.account(userid).suspended) == ([], False)
    site.run_own_hr_import([row | {"idnumber": "HR2", "username": "other", "email": "other@trust.example"}])
    assert site.account(userid).suspended
    await unlink(rig, userid)
    assert summarise(await driver.ensure_account([replace(ZOE, own_idnumber="HR1")])) == ["unknown-account"]


async def test_hr_import_rows_name_linked_accounts_by_their_own_idnumber(rig: PluginRig, tmp_path: Path) -> None:
    site, ready = rig.site, tmp_path / "csv" / "ready"
    ready.mkdir(parents=True)
    folder = create_drop_folder(rig.settings.hr_import.connection, ready, tmp_path)
    # HR Import skips a row whose time is the very second in which the account was last changed.
    clock = FixedClock(SystemClock().now() - timedelta(minutes=1))
    driver = PluginHrImport(rig.settings, folder, clock, plugin=rig.client, link=LinkSettings())
    userid, manager = site.add_account("HR1", is_imported=True), site.add_account("HR2")
    site.add_job(manager, SiteJob("old", "Sister"))
    await driver.link_accounts([AccountLink(KEY, str(userid)), AccountLink("999-8", str(manager))])
    await driver.adopt_jobs([((await driver.list_jobs(["999-8"]))[0].lms_id, "J8")])
    assert summarise(await driver.suspend(["999-8"])) == ["not-owned-by-import"]
    await driver.ensure_account([ZOE])
    await driver.put_job_assignment(
        [JobAssignment("J7", KEY, "Nurse", manager="999-8", manager_job="J8"), JobAssignment("J8", "999-8", "Matron")]
    )
    assert site.import_files(tmp_path) == []
    assert (site.account_by_username("zoe").id, site.account(KEY)) == (userid, None)
    assert site.jobs(userid) + site.jobs(manager) == [
        SiteJob("J7", "Nurse", manager=manager, is_imported=True),
        SiteJob("J8", "Matron", is_imported=True),
    ]
    assert summarise([await driver.adopt(str(manager), "999-8")]) == ["applied"]
    await driver.suspend([KEY, "999-8"])
    site.import_files(tmp_path)
    assert [site.account(person).suspended for person in ("HR1", "999-8")] == [True, True]


async def test_adopted_job_is_updated_and_restored(rig: PluginRig) -> None:
    site, driver = rig.site, rig.accounts
    manager = site.add_account("HR2")
    site.add_job(manager, SiteJob("m", "Matron"))
    before = [SiteJob("1", "Nurse & Midwife", days_ago(900), manager, is_imported=True), SiteJob("2", "Bank")]
    for job in before:
        site.add_job(LEARNER, job)
    first, second = await driver.list_jobs([LEARNER, "999-404"])
    assert first.job == JobAssignment("1", LEARNER, "Nurse & Midwife", str(days_ago(900)), "", "", "", "HR2", "m")
    adoptions = [(first.lms_id, "J1"), (second.lms_id, "J1"), ("404", "J3")]
    assert summarise(await driver.adopt_jobs(adoptions)) == ["applied", "job-taken", "not-found"]
    await driver.put_job_assignment([JobAssignment("J1", LEARNER, "Sister")])
    await driver.remove_job_assignment([second.job])
    assert site.jobs(LEARNER) == [SiteJob("J1", "Sister", days_ago(900), manager)]
    for _ in range(2):
        assert summarise(await driver.restore_jobs([first, second])) == ["applied"] * 2
        assert site.jobs(LEARNER) == before


async def test_restoring_a_job_that_was_written_again_keeps_its_newer_values(rig: PluginRig) -> None:
    site, driver = rig.site, rig.accounts
    site.add_job(LEARNER, SiteJob("J1", "Nurse", days_ago(900)))
    (earlier,) = await driver.list_jobs([LEARNER])
    site.add_job(LEARNER, SiteJob("J2", "Bank"))  # or the simulator would use the same ID again
    await driver.remove_job_assignment([earlier.job])
    await driver.put_job_assignment([JobAssignment("J1", LEARNER, "Sister", str(days_ago(5)))])
    await driver.restore_jobs([replace(earlier, keeps=("full_name",))])
    assert SiteJob("J1", "Sister", days_ago(900)) in site.jobs(LEARNER)


async def test_invitation_goes_only_to_a_manual_account_that_never_signed_in(rig: PluginRig) -> None:
    rig.site.add_accounts(
        [
            NewAccount("999-2", last_login=days_ago(1)),
            NewAccount("999-3", auth="ldap"),
            NewAccount("999-4", email="4@no-mail.invalid"),
        ]
    )
    messages = [LoginMessage(f"999-{number}", "invitation") for number in range(1, 6)]
    results = await rig.accounts.send_login_messages([*messages, LoginMessage("999-2", "username")])
    assert summarise(results) == ["applied", "applied", "applied", "not-sent", "unknown-account", "applied"]
    repeated = await rig.accounts.send_login_messages([messages[0], LoginMessage("999-2", "username")])
    assert summarise(repeated) == ["applied"] * 2
    assert [(email.address, email.subject.rpartition(": ")[2]) for email in rig.site.emails()] == [
        ("user-999-1@trust.example", "New user account"),
        ("user-999-2@trust.example", "Your user name has changed"),
    ]


async def test_row_after_a_takeover_is_stamped_later_than_the_account(rig: PluginRig, tmp_path: Path) -> None:
    """HR Import would skip a row with the second in which the plugin changed the account."""
    ready, clock = tmp_path / "csv" / "ready", FixedClock(SystemClock().now())
    ready.mkdir(parents=True)
    folder = create_drop_folder(rig.settings.hr_import.connection, ready, tmp_path)
    driver = PluginHrImport(rig.settings, folder, clock, plugin=rig.client, link=LinkSettings())
    assert summarise([await driver.adopt(str(rig.site.add_account("HR1")), KEY)]) == ["applied"]
    await driver.ensure_account([ZOE])
    (row,) = csv.DictReader((ready / "user.csv").read_text("utf-8-sig").splitlines())
    assert int(row["timemodified"]) > clock.now().timestamp()
