"""Competences besides the trust's national ones: a version without renewal, and a local competence."""

from datetime import timedelta

import pytest

from shared.common.clock import find_day_end, find_month_end
from tests.acceptance.trust import FIRE, LOCAL, account, add_years

OWN_VERSION = "3100099"


@pytest.mark.own_bridge
def test_version_without_renewal_counts_for_the_assigned_period(trust):
    trust.esr.add_version(FIRE, OWN_VERSION, "NHS|CSTF|Fire Safety - 2 Years|", trust.ago(4000))
    unlimited = {"renewal_period_frequency": "", "renewal_period_units": ""}
    trust.esr.edit_competence(FIRE, competence_name="NHS|CSTF|Fire Safety - No Specified Renewal|", **unlimited)
    trust.settings["mappings"] = [{"competence_id": OWN_VERSION, "certification": "FIRE"}]
    trust.settings["compliance"] = {"source": "lms"}
    long_ago, lately = trust.ago(3000), trust.ago(90)
    lapsed, renewed = (trust.esr.add_employee(trust.ago(2)) for _ in range(2))
    for person, day in ((lapsed, long_ago), (renewed, long_ago), (renewed, lately)):
        trust.esr.add(person, FIRE, day)
    trust.run_nights()
    for person in (lapsed, renewed):
        trust.lms.assign(account(person), "FIRE")
    trust.run_nights()

    expected = {lapsed: ("expired", str(add_years(long_ago, 2))), renewed: ("compliant", str(add_years(lately, 2)))}
    rows = trust.run("reports compliance", "--list", "all", "--format", "json")["rows"]
    assert {row["person_id"]: (row["status"], row["expires_on"]) for row in rows} == expected
    assert trust.run("reports compliance", "--format", "json")["total"]["valid"] == 1
    assert trust.run("reports differences", "--json")["bridge"]["valid"] == 1
    starters = trust.run("reports starters", "--from", trust.ago(10), "--json")["figures"]
    assert (starters["fully_trained"], starters["records_expired"]) == (1, 1)

    trust.clock.set(find_day_end(find_month_end(trust.clock.today())) - timedelta(hours=12))
    trust.run_nights(2)
    assert trust.run("reports months list", "--json")[0]["percent"] == 50


@pytest.mark.own_bridge
def test_local_competence_goes_to_esr_once_it_is_listed(trust):
    trust.lms.add_certification("GASES", 2)
    person, day = trust.employ(), trust.ago(3)
    trust.run_nights()
    trust.lms.complete(account(person), "GASES", day)
    adding = ("mappings add", "--competence-id", LOCAL, "--certification", "GASES", "--why", "agreed")
    assert "again with --for-esr" in trust.run_for_text(*adding)
    assert "--for-esr" not in trust.run_for_text(*adding, "--for-esr")
    trust.run("mappings apply", "--why", "agreed")
    trust.run_nights(2)
    assert trust.esr.days(person, LOCAL) == [day]
