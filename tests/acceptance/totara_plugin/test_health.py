"""The plugin's report on the site's health, as the drivers return it."""

from shared.lms.products.totara.graphql.writer import TotaraWithoutPlugin
from shared.lms.products.totara.health import ACCOUNT_CAPABILITIES, JOB_CAPABILITIES, VIEW_HIDDEN_FIELDS, VIEW_NAMES
from shared.lms.products.totara.plugin_client import PluginCall
from shared.lms.products.totara.plugin_writer import TotaraPlugin
from tests.acceptance.totara_manual import API_USER, read_added_capabilities, read_capabilities
from tests.support.lms.links import load_no_links

PLUGIN_CAPABILITIES = {"local/esrbridge:exchange", "totara/evidence:manageanyevidenceonothers"}
TASK = r"\totara_certification\task\update_certification_task"


async def list_problems(rig):
    driver = TotaraPlugin(rig.client, "Europe/London", load_no_links, ACCOUNT_CAPABILITIES + JOB_CAPABILITIES)
    assert await driver.check() == []
    return {problem.code: problem for problem in (await driver.describe_plugin()).problems}


async def test_the_manual_lists_exactly_the_capabilities_that_are_checked(rig):
    manual = read_capabilities()
    assert manual == {*PLUGIN_CAPABILITIES, *ACCOUNT_CAPABILITIES, *JOB_CAPABILITIES}
    rig.site.grant(manual)
    assert await list_problems(rig) == {}

    rig.site.grant(PLUGIN_CAPABILITIES)
    (problem,) = (await list_problems(rig)).values()
    missing = manual - PLUGIN_CAPABILITIES - {VIEW_HIDDEN_FIELDS}  # the site hides no field
    assert (problem.code, problem.count) == ("capability-missing", len(missing))
    assert {name for name in manual if name in problem.sentence} == missing


async def test_the_role_api_user_and_the_manuals_two_capabilities_are_enough(rig):
    assert read_added_capabilities() == PLUGIN_CAPABILITIES
    if rig.site.is_real:
        query = "SELECT capability FROM {role_capabilities} JOIN {role} r ON r.id = roleid AND archetype = 'apiuser'"
        assert {row["capability"] for row in rig.site.select(query)} - PLUGIN_CAPABILITIES == API_USER
    rig.site.grant(API_USER | PLUGIN_CAPABILITIES)
    assert await list_problems(rig) == {}


async def test_account_that_may_not_use_the_plugin_is_told_all_that_it_lacks(rig):
    missing = {*PLUGIN_CAPABILITIES, VIEW_NAMES}
    rig.site.grant(read_capabilities() - missing)
    rig.site.stop_cron()
    (finding,) = await TotaraPlugin(rig.client, "Europe/London", load_no_links, ACCOUNT_CAPABILITIES).check()
    assert {name for name in read_capabilities() if name in finding.sentence} == missing
    report = await rig.client.request_all(PluginCall("health", {"capabilities": [VIEW_NAMES]}))
    assert "cron-stopped" not in str(report)


async def test_hidden_names_are_reported_without_the_plugin(rig):
    driver = TotaraWithoutPlugin(rig.settings, lambda: rig.secret)
    assert not (await driver.describe_plugin()).problems
    rig.site.grant(read_capabilities() - {VIEW_NAMES})
    (problem,) = (await driver.describe_plugin()).problems
    assert VIEW_NAMES in problem.sentence
    await driver.close()


async def test_cron_tasks_and_certifications_that_cannot_work(rig):
    rig.site.stop_cron()
    rig.site.disable_task(TASK)
    rig.site.set_window("FIRE", "13 month")
    for name in ("IG", "TWICE", "TWICE"):
        rig.site.add_certification(name)

    problems = await list_problems(rig)

    assert {code: problem.certification for code, problem in problems.items()} == {
        "cron-stopped": "",
        "task-disabled": "",
        "certification-unusable": "FIRE",
        "certification-duplicated": "TWICE",
    }
    assert TASK in problems["task-disabled"].sentence
