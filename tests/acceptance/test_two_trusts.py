"""Under an agreement, a person's account and training cross between trusts."""

from datetime import timedelta

import pytest

from tests.acceptance.trust import FIRE, RESUSCITATION, SAFEGUARDING


@pytest.mark.own_bridge
def test_someone_who_works_for_two_trusts_on_one_site_has_one_account(trust):
    other = trust.add_trust("902")
    trust.agree(other, "shared-site")
    trust.settings["accounts"] = {"jobs": True}
    trust.settings["mappings"] = [row for row in trust.settings["mappings"] if row["certification"] != "RESUS"]
    other.esr.accept_earlier_training()
    first, colleague = trust.employ(), trust.employ()
    other.employ()
    trust.esr.add(first, FIRE, trust.ago(200))
    trust.esr.add(colleague, FIRE, trust.ago(201))
    trust.run_nights()
    user = trust.lms.account(trust.account(first))
    second = other.esr.add_employee(trust.clock.today(), same_person_as=first)
    other.esr.add(second, FIRE, trust.ago(200))
    other.esr.add(second, SAFEGUARDING, trust.ago(100))
    trust.run_nights()
    completed = trust.clock.today()
    trust.lms.complete(user.id, "RESUS", completed)
    trust.run_nights(2)

    assert (trust.lms.account(user.id), trust.lms.account(other.account(second))) == (user, None)
    days = [trust.ago(200), trust.ago(100), completed]
    assert [trust.lms.certified_on(user.id, name) for name in ("FIRE", "SGA", "RESUS")] == days
    # Only the other trust maps resuscitation.
    assert [trust.esr.days(first, key) for key in (FIRE, SAFEGUARDING, RESUSCITATION)] == [days[:1], days[1:2], []]
    assert [other.esr.days(second, key) for key in (FIRE, SAFEGUARDING, RESUSCITATION)] == [[day] for day in days]
    assert other.received_by_esr() == [("NEW", completed)]
    assert set(other.compliance()) == {(second, key) for key in (FIRE, SAFEGUARDING, RESUSCITATION)}

    trust.esr.terminate(first, trust.clock.today())
    trust.run_nights()
    renewed = trust.clock.today()
    trust.lms.complete(user.id, "FIRE", renewed)
    trust.run_nights(2)

    kept = trust.lms.account(user.id)
    assert (kept.suspended, kept.username) == (False, user.username)
    assert len(trust.lms.jobs(user.id)) == 1
    assert kept.email == other.esr.details(second)["office_email"]
    assert (trust.esr.days(first, FIRE), other.esr.days(second, FIRE)) == ([days[0]], [days[0], renewed])

    del other.settings["agreements"]
    trust.run_nights(2)

    assert trust.lms.account(user.id).suspended
    own = trust.lms.account(other.account(second))
    assert (own.suspended, own.email) == (False, kept.email)
    assert [trust.lms.certified_on(own.id, name) for name in ("FIRE", "SGA", "RESUS")] == [renewed, *days[1:]]
    assert other.received_by_esr() == [("NEW", completed), ("NEW", renewed)]
    assert (trust.people_needing_attention(), other.people_needing_attention()) == (set(), set())


def test_doctor_on_placement_brings_training_to_the_host_and_takes_new_training_back(trust, another_site):
    employer = trust.add_trust("902", site=another_site)
    trust.agree(employer, "placements", "host", "employer")
    trust.employ()
    doctor, colleague = employer.employ(), employer.employ()
    fire = employer.esr.add(doctor, FIRE, trust.ago(200))
    employer.esr.add(doctor, RESUSCITATION, trust.ago(900))
    employer.esr.add(colleague, SAFEGUARDING, trust.ago(100))
    record, start = employer.esr.details(doctor), trust.first_day + timedelta(days=2)
    entry = {"reference": "D1", "kind": "honorary", "start": start, "end": start + timedelta(days=2)}
    entry |= {name: record[name] for name in ("first_name", "last_name", "employee_number")}
    trust.write_register([entry | {"employer_vpd": "902"}])
    trust.run_nights()
    assert trust.lms.account(trust.account("N-D1")) is None
    trust.run_nights()

    user = trust.lms.account(trust.account("N-D1"))
    assert [trust.lms.certified_on(user.id, name) for name in ("FIRE", "SGA", "RESUS")] == [trust.ago(200), None, None]
    assert trust.lms.evidence(user.id) == []

    trust.lms.complete(user.id, "RESUS", start)
    employer.esr.edit(fire, date_from=trust.ago(190))
    trust.run_nights(3)
    assert trust.lms.account(user.id).suspended
    trust.lms.complete(user.id, "SGA", trust.clock.today())
    trust.run_nights()

    assert trust.lms.completions(user.id, "FIRE") == {trust.ago(190)}
    assert (trust.received_by_esr(), employer.received_by_esr()) == ([], [("NEW", start)])
    assert employer.esr.days(doctor, RESUSCITATION) == [trust.ago(900), start]
    assert another_site.certified_on(employer.account(doctor), "RESUS") == start
    assert (trust.people_needing_attention(), employer.people_needing_attention()) == (set(), set())
