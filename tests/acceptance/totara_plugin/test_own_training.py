"""A learner's own work counts, although they were certified when they did it."""

from itertools import permutations

import pytest

from tests.acceptance.sites import SiteRecord
from tests.acceptance.totara_plugin.conftest import LEARNER, days_ago
from tests.acceptance.trust import add_years

TWIN = "999-2"
VALID, DUE, RECENT = days_ago(100), days_ago(350), days_ago(3)


async def poll(rig, prefix="999-", mapped=("FIRE", "IG")):
    """Return the basis, or ``removed``, of each of the site's own completions that changed, by user and day."""
    params = {"cursor": rig.cursor, "prefix": prefix, "with_basis": True, "renew": list(mapped)}
    page = await rig.client.request("changes", params)
    rig.cursor = page["cursor"]
    own = [item for item in page["items"] if item["origin"] == "lms"]
    return {(item["user"], item["completed_at"][:10]): item["basis"] or item["status"] for item in own}


@pytest.mark.parametrize(
    ("brought", "route", "basis"), [(VALID, "activity", "attempt"), (DUE, "class", "attendance")], ids=["valid", "due"]
)
async def test_newer_training_counts_in_any_order(rig, brought, route, basis):
    site = rig.site
    orders = {f"999-1{number}": order for number, order in enumerate(permutations(("bring", "study", "assign")))}
    for person in orders:
        site.add_account(person)
    for step in range(3):
        for person, order in orders.items():
            if order[step] == "bring":
                await rig.record(brought, idnumber=person)
            elif order[step] == "study":
                site.study(person, "FIRE", RECENT, route)
            else:
                site.assign(person, "FIRE")
        site.run_cron()
    assert {site.record(person, "FIRE").state for person in orders} == {"certified"}
    assert await poll(rig) == {(person, str(RECENT)): basis for person in orders}
    for person in orders:
        assert site.certified_on(person, "FIRE") == RECENT
        assert site.completions(person, "FIRE") == {brought, RECENT}
    assert (await poll(rig), site.check_completions()) == ({}, [])


@pytest.mark.parametrize("renewal", ["expiry", "fixed"])
async def test_own_training_lasts_as_long_as_for_someone_who_brought_nothing(rig, renewal):
    site, later = rig.site, "999-3"
    site.add_certification("IG", renewal=renewal)
    for person in (TWIN, later):
        site.add_account(person)
    await rig.record(DUE, "IG")
    await rig.record(VALID, "IG", later)
    for person in (LEARNER, TWIN):
        site.study(person, "IG", RECENT, "activity")
    site.assign_group("IG", due=days_ago(-60))
    site.run_cron()
    site.study(later, "IG", RECENT, "activity")
    await poll(rig)
    assert site.record(LEARNER, "IG") == site.record(later, "IG") == site.record(TWIN, "IG")
    assert site.certified_on(LEARNER, "IG") == RECENT


async def test_assignment_by_hand_leaves_no_gap_until_cron_runs(rig):
    await rig.record(VALID)
    rig.site.study(LEARNER, "FIRE", RECENT, "activity")
    rig.site.assign(LEARNER, "FIRE")
    assert rig.site.certified_on(LEARNER, "FIRE") == RECENT


async def test_unfinished_work_outlasts_a_window_that_is_already_due(rig):
    site = rig.site
    site.add_account(TWIN)
    site.assign(TWIN, "FIRE")
    for person in (LEARNER, TWIN):
        site.study(person, "FIRE", days_ago(20), "first-half")
        await rig.record(DUE, idnumber=person)
    site.assign(LEARNER, "FIRE")
    site.run_cron()
    for person in (LEARNER, TWIN):
        assert site.record(person, "FIRE").state == "window open"
        site.study(person, "FIRE", RECENT, "second-half")
        assert site.completions(person, "FIRE") == {DUE, RECENT}


@pytest.mark.parametrize(("days_later", "state"), [(50, "window open"), (80, "expired")])
async def test_unfinished_work_outlasts_a_later_window_of_brought_training_only(rig, days_later, state):
    site, first = rig.site, days_ago(300)
    site.add_account(TWIN)
    site.complete(TWIN, "FIRE", first)
    site.assign(LEARNER, "FIRE")
    await rig.record(first)
    for person in (LEARNER, TWIN):
        site.study(person, "FIRE", days_ago(20), "first-half")
    site.run_cron()
    assert site.record(LEARNER, "FIRE").state == "certified"
    site.run_cron(days_ahead=days_later)
    for person in (LEARNER, TWIN):
        assert site.record(person, "FIRE").state == state
        site.study(person, "FIRE", RECENT, "second-half")
    assert (site.completions(LEARNER, "FIRE"), site.completions(TWIN, "FIRE")) == ({first, RECENT}, {first})
    assert site.check_completions() == []


async def test_archived_class_counts_once_the_assessment_is_done_again(rig):
    site = rig.site
    site.add_account(TWIN)
    firsts = {LEARNER: DUE, TWIN: days_ago(380)}  # the window is open or over
    for person, first in firsts.items():
        site.assign(person, "FIRE")
        for day, route in ((first, "scorm"), (first, "class"), (days_ago(70), "class")):
            site.study(person, "FIRE", day, route)
    await poll(rig)
    site.run_cron()
    await poll(rig)
    for person, first in firsts.items():
        site.study(person, "FIRE", RECENT, "scorm")
        assert site.completions(person, "FIRE") == {first}
    changes = await poll(rig)
    site.run_cron()
    for person in firsts:
        assert (changes[person, str(RECENT)], site.certified_on(person, "FIRE")) == ("attendance", RECENT)


@pytest.mark.parametrize("days_later", [0, 40])
async def test_work_between_two_assignments_counts_and_older_work_does_not(rig, days_later):
    site = rig.site
    site.add_account(TWIN)
    for person, day in ((LEARNER, RECENT), (TWIN, days_ago(355))):
        site.assign(person, "FIRE")
        await rig.record(DUE, idnumber=person)
        site.unassign(person, "FIRE")
        site.study(person, "FIRE", day, "activity")
    site.assign_group("FIRE")
    site.run_cron(days_ahead=days_later)
    assert (site.certified_on(LEARNER, "FIRE"), site.completions(TWIN, "FIRE")) == (RECENT, {DUE})


@pytest.mark.parametrize(("route", "basis"), [("class", "attendance"), ("upload", "upload")])
async def test_training_before_the_window_renews_even_after_it_was_archived(rig, route, basis):
    site, day = rig.site, days_ago(70)
    ages = {"999-3": 300, "999-4": 350, "999-5": 380}  # the window is to come, open or over
    for person, age in ages.items():
        site.add_account(person)
        site.complete_course(person, "FIRE", days_ago(age), route)
        site.study(person, "FIRE", day, route)
    site.run_cron()
    await poll(rig, "998-")
    await poll(rig, mapped=())
    await poll(rig, mapped=("IG", "fire"))
    await rig.read_feed()
    assert not any(day in site.completions(person, "FIRE") for person in ages)

    changes = await poll(rig)
    site.run_cron()
    for person in ages:
        assert changes[person, str(day)] == basis
        assert site.record(person, "FIRE") == SiteRecord("certified", day, add_years(day, 1), add_years(day, 1))


@pytest.mark.parametrize("is_brought", [False, True])
async def test_renewal_follows_the_register_until_an_administrator_removes_it(rig, is_brought):
    site = rig.site
    site.assign(LEARNER, "FIRE")
    if is_brought:
        await rig.record(VALID)
    else:
        site.study(LEARNER, "FIRE", VALID, "class")
    before = site.record(LEARNER, "FIRE")
    for route, change in (("no-show", None), ("class", "attendance"), ("no-show", "removed"), ("class", "attendance")):
        site.study(LEARNER, "FIRE", RECENT, route)
        assert (await poll(rig)).get((LEARNER, str(RECENT))) == change
        site.run_cron()
        assert (site.record(LEARNER, "FIRE") == before) == (route == "no-show")

    site.remove(LEARNER, "FIRE", RECENT)
    await poll(rig)
    assert (await poll(rig), site.completions(LEARNER, "FIRE")) == ({}, {VALID})


async def test_backdating_by_an_administrator_stands(rig):
    rig.site.complete_course(LEARNER, "FIRE", RECENT, "class")
    rig.site.redate(LEARNER, "FIRE", RECENT, VALID)
    await poll(rig)
    assert rig.site.completions(LEARNER, "FIRE") == {VALID}


@pytest.mark.parametrize("grant", ["extend", "edit_expiry"])
async def test_renewal_keeps_a_longer_expiry(rig, grant):
    rig.site.complete_course(LEARNER, "FIRE", VALID, "class")
    getattr(rig.site, grant)(LEARNER, "FIRE", days_ago(-400))
    rig.site.study(LEARNER, "FIRE", RECENT, "class")
    await poll(rig)
    assert rig.site.record(LEARNER, "FIRE") == SiteRecord("certified", RECENT, days_ago(-400), days_ago(-400))
