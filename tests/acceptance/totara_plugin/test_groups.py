"""The simulator assigns by group as Totara does."""

from tests.acceptance.totara_plugin.conftest import LEARNER, days_ago


async def test_cron_follows_audiences_and_raises_exceptions(rig):
    site = rig.site
    others = {name: site.add_account(name) for name in ("exempt", "leaver", "nurse")}
    site.add_certification("FIRE-2")
    site.share_course("FIRE", "FIRE-2")
    site.assign_group("FIRE", "staff", "Exempt", due=days_ago(-30))
    site.assign_group("FIRE-2", "audience", "Nurses")
    site.run_cron()
    assert list(site.requirements().values()) == [{"FIRE"}] * 4
    assert site.record(LEARNER, "FIRE").due_on == days_ago(-30)

    site.set_audience("Exempt", ["exempt"])
    site.edit_account("leaver", suspended=True)
    site.run_cron()
    site.set_audience("Nurses", ["exempt", "nurse"])
    site.run_cron()
    learner = site.account(LEARNER).id
    assert site.requirements() == {learner: {"FIRE"}, others["exempt"]: {"FIRE-2"}, others["nurse"]: {"FIRE"}}
