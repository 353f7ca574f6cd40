"""With the LMS as the source, the bridge's figure is that of Totara's own report, or each difference has a cause."""

import pytest

from tests.acceptance.trust import FIRE, RESUSCITATION, SAFEGUARDING, account


def explain_differences(trust):
    """Return each difference's cause and person, after checking that they lead from one report to the other."""
    comparison = trust.run("reports differences", "--reveal", "--json")
    certified, assigned = trust.lms.count_certified()
    assert (comparison["lms"]["valid"], comparison["lms"]["required"]) == (certified, assigned)
    total = trust.run("reports compliance", "--format", "json")["total"]
    rows = comparison["rows"]
    assert certified + sum(row["valid"] for row in rows) == total["valid"]
    assert assigned + sum(row["required"] for row in rows) == total["required"]
    return sorted((row["cause"], row["person_id"]) for row in rows if row["required"] or row["valid"])


@pytest.mark.own_bridge
def test_figure_follows_audiences_movers_and_exemptions(trust):
    site = trust.lms
    trust.settings["compliance"] = {"source": "lms"}
    nurse, mover, untrained, excused = staff = [trust.employ() for _ in range(4)]
    trust.esr.add(nurse, FIRE, trust.ago(100))
    trust.esr.add(mover, RESUSCITATION, trust.ago(100))
    trust.run_nights()

    site.set_audience("Ward", [account(person) for person in staff])
    site.assign_group("FIRE", "audience", "Ward", due=trust.ago(-60))
    site.assign_group("RESUS", "audience", "Theatre")
    site.run_cron()
    site.complete(account(mover), "FIRE", trust.ago(10))
    site.complete(account(untrained), "FIRE", trust.ago(1000))
    site.run_cron()
    trust.run_nights()
    assert (site.count_certified(), explain_differences(trust)) == ((2, 4), [])

    site.set_audience("Ward", [account(person) for person in (nurse, untrained, excused)])
    site.set_audience("Theatre", [account(mover), account(nurse)])
    site.run_cron()
    trust.run_nights()
    assert (site.count_certified(), explain_differences(trust)) == ((2, 5), [])

    site.lms_settings["plugin"] = {"assign": True}
    trust.esr.add(mover, SAFEGUARDING, trust.ago(10))
    trust.run_nights()
    exemption = ("fire_safety", "--until", trust.ago(-90), "--reason", "Restricted duties", "--json")
    trust.run("requirements exemptions add", excused, *exemption)
    site.add_account("agency")
    site.complete("agency", "FIRE", trust.ago(10))
    site.add_certification("PARKING")
    site.assign(account(nurse), "PARKING")
    site.share_course("FIRE", "SGA")
    site.assign(account(untrained), "SGA")
    site.dismiss_exception(account(untrained), "SGA")
    site.complete(account(nurse), "RESUS", trust.ago(400))
    site.extend(account(nurse), "RESUS", trust.ago(-60))
    site.run_cron()
    trust.run_nights()
    assert explain_differences(trust) == [
        ("bridge_made", mover),
        ("dismissed", untrained),
        ("exempt", excused),
        ("no_person", ""),
        ("other_expiry", nurse),
        ("unmapped", nurse),
    ]
