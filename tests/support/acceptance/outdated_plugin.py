"""The story of a site whose plugin is out of date, for both products."""

from shared.lms.plugin_protocol import MIN_PROTOCOL
from tests.acceptance.trust import FIRE, VPD, account


def check_work_waits_for_the_upgrade(trust, set_protocol):
    """Nothing is written or read meanwhile. Afterwards a starter, ESR's training and the site's all arrive."""
    learner = trust.employ()
    trust.run_nights()
    set_protocol(MIN_PROTOCOL - 1)
    starter, brought, passed = trust.employ(), trust.ago(100), trust.ago(1)
    trust.esr.add(starter, FIRE, brought)
    trust.lms.assign(account(learner), "FIRE")
    trust.lms.complete(account(learner), "FIRE", passed)
    before = trust.lms.checksum()

    trust.run_nights(2)

    assert [issue["what"] for issue in _list_incidents(trust) if "plugin-old" in issue["code"]] == ["lms-waits"]
    assert "Install the plugin from this release" in trust.run_for_text("status", code=None)
    assert (trust.lms.checksum(), trust.received_by_esr()) == (before, [])

    set_protocol(MIN_PROTOCOL)
    trust.run_nights(2)

    assert trust.lms.completions(account(starter), "FIRE") == {brought}
    assert trust.received_by_esr() == [("NEW", passed)]
    assert _list_incidents(trust) == []


def _list_incidents(trust):
    return [issue for issue in trust.report["trusts"][VPD]["needs_somebody"] if issue["category"] == "incident"]
