"""The plugin lists everything that the site teaches, who works in the unmappable part, and who sees any training."""

import json

import pytest

from tests.acceptance.totara_plugin.conftest import LEARNER, days_ago


async def read_catalogue(rig):
    """Return the certifications and the other entries, by name."""
    records = json.loads((await rig.client.request("catalogue"))["records"])
    return [{item["name"]: item for item in records[part]} for part in ("certifications", "unmappable")]


def add_unmappable(site):
    site.add_learning("programme", "Induction", "INDUCT")
    site.add_learning("course", "Parking & permits")
    site.add_certification("", name="Fire 2027")


async def test_entry_keeps_its_id_whatever_else_changes(rig):
    site = rig.site
    add_unmappable(site)
    site.complete_course(LEARNER, "FIRE", days_ago(3), "activity")
    before, others = await read_catalogue(rig)
    assert {name: (item["kind"], item["idnumber"], item["is_hidden"]) for name, item in others.items()} == {
        "Induction": ("programme", "INDUCT", False),
        "Parking & permits": ("course", "", False),
        "Fire 2027": ("certification", "", False),
    }
    site.copy_certification("FIRE", "FIRE-COPY", "Copy")
    site.rename("FIRE", "Fire 2026")
    site.change_idnumber("FIRE", "FIRE-OLD")
    site.hide("FIRE-OLD")
    site.change_idnumber("Fire 2027", "FIRE")
    site.hide("Parking & permits")
    site.delete("INDUCT")
    after, remaining = await read_catalogue(rig)
    assert after["Fire 2026"] == before["FIRE"] | {"name": "Fire 2026", "idnumber": "FIRE-OLD", "is_hidden": True}
    assert after["Fire 2027"]["id"] == others["Fire 2027"]["id"]
    assert after["Copy"]["created"] >= before["FIRE"]["created"] > 0
    assert ("Induction" in remaining, remaining["Parking & permits"]["is_hidden"]) == (False, True)


async def test_work_is_the_last_recent_pass_or_an_open_assignment(rig):
    site = rig.site
    add_unmappable(site)
    for key, days in (("999-2", 5), ("999-3", 405)):
        site.add_account(key)
        site.pass_learning(key, "INDUCT", days_ago(days))
        site.pass_learning(key, "Parking & permits", days_ago(days))
        site.complete(key, "Fire 2027", days_ago(days))
    site.enrol(LEARNER, "INDUCT")
    site.enrol(LEARNER, "Parking & permits")
    site.assign(LEARNER, "Fire 2027")
    site.add_account("999-4")
    await rig.record(days_ago(5), idnumber="999-4")
    site.change_idnumber("FIRE", "")
    await rig.read_feed()
    _, entries = await read_catalogue(rig)
    names = {(item["kind"], item["id"]): name for name, item in entries.items()}
    accounts = await rig.read_accounts()
    work = {key: {names[it.kind, it.id]: it.completed_on for it in accounts[key].unmappable} for key in accounts}
    assert work[LEARNER] == dict.fromkeys(("Induction", "Parking & permits", "Fire 2027"))
    assert work["999-2"] == dict.fromkeys(work[LEARNER], days_ago(5))
    assert work["999-3"] == work["999-4"] == {}


@pytest.mark.parametrize("how", ["flag", "audience", "dates"])
async def test_learner_sees_what_is_assigned_and_neither_hidden_nor_held_up(rig, how):
    site = rig.site
    add_unmappable(site)
    site.add_certification("WARDEN")
    site.share_course("FIRE", "WARDEN")
    for key in ("programme", "course", "no-idnumber", "exception", "nothing"):
        site.add_account(key)
    site.assign(LEARNER, "FIRE")
    site.enrol("programme", "INDUCT")
    site.enrol("course", "Parking & permits")
    site.assign("no-idnumber", "Fire 2027")
    site.assign("exception", "FIRE")
    site.assign("exception", "WARDEN")

    async def list_seeing():
        accounts = {key: account for key, account in (await rig.read_accounts()).items() if key}
        for key in accounts if site.is_real else ():
            assert accounts[key].sees_training == bool(site.list_current_learning(key)), key
        return {key for key, account in accounts.items() if account.sees_training}

    assert await list_seeing() == {LEARNER, "programme", "course", "no-idnumber", "exception"}
    for entry in ("FIRE", "INDUCT", "Fire 2027"):
        site.hide(entry, how)
    site.hide("Parking & permits", "flag" if how == "dates" else how)
    assert await list_seeing() == set()
    certifications, others = await read_catalogue(rig)
    assert [name for name, item in (certifications | others).items() if not item["is_hidden"]] == ["WARDEN"]
