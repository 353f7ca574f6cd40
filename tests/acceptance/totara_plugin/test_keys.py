"""The writer follows a change of ID numbers that ``ingest`` has not seen yet."""

import pytest

from shared.lms.catalogue_links import link_entries
from shared.lms.key_translator import CatalogueChangedError
from shared.lms.products.totara.plugin_writer import TotaraPlugin
from shared.lms.writer_port import Certification
from tests.acceptance.totara_plugin.conftest import LEARNER, days_ago


@pytest.fixture
async def linked(rig):
    rig.site.add_certification("IG")
    links = link_entries((), await rig.client.fetch_entries())

    async def load_links():
        return links

    rig.driver = TotaraPlugin(rig.client, "Europe/London", load_links, assigns=True)
    return rig


def swap(site):
    for old, new in (("FIRE", "SPARE"), ("IG", "FIRE"), ("SPARE", "IG")):
        site.change_idnumber(old, new)


async def test_each_call_reaches_the_certification_with_the_key(linked):
    site, driver, day = linked.site, linked.driver, days_ago(10)
    swap(site)
    assert await linked.record(day) == "applied"
    assert (site.certified_on(LEARNER, "IG"), site.certified_on(LEARNER, "FIRE")) == (day, None)
    swap(site)
    assert [record.reference for record in await linked.list_training()] == ["FIRE"]
    swap(site)
    (preview,) = await driver.preview_completions([Certification(LEARNER, "FIRE", str(day), "")])
    assert preview.outcome == "held"
    site.change_idnumber("IG", "F1")
    (assignment,) = await driver.list_own_assignments("999-")
    assert assignment.certification == "FIRE"
    site.change_idnumber("F1", "F2")
    assert [result.status for result in await driver.remove_assignments([assignment])] == ["applied"]
    site.change_idnumber("F2", "F3")
    assert await linked.withdraw(day) == "applied"
    assert site.completions(LEARNER, "F3") == set()


async def test_key_of_a_deleted_certification_does_not_reach_the_one_with_its_idnumber(linked):
    linked.site.delete("FIRE")
    linked.site.change_idnumber("IG", "FIRE")
    assert await linked.record(days_ago(10)) == "certification-unknown"
    assert linked.site.completions(LEARNER, "FIRE") == set()


async def test_problem_is_reported_under_the_key(linked):
    linked.site.set_window("FIRE", "2 year")
    linked.site.change_idnumber("FIRE", "F1")
    await linked.driver.check()
    (problem,) = [item for item in (await linked.driver.describe_plugin()).problems if item.certification]
    assert (problem.certification, "F1" in problem.sentence) == ("FIRE", True)


async def test_listing_fails_if_idnumbers_change_between_its_pages(linked):
    pages = linked.driver.list_training("999-", [f"999-{number}" for number in range(201)])
    await anext(pages)
    swap(linked.site)
    with pytest.raises(CatalogueChangedError):
        await anext(pages)
