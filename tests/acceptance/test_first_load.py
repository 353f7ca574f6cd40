"""An LMS that was in use before the bridge is read before anything is written to it."""

from tests.acceptance.trust import FIRE, RESUSCITATION


def test_training_that_the_lms_already_has_is_not_written_again(trust):
    person, expired, valid = trust.employ(), trust.ago(900), trust.ago(100)
    details = trust.esr.inspect().person(person)
    trust.settings["accounts"] = {"link": {"by": "email"}}
    trust.lms.add_account("HR-7", "established", details["first_name"], details["last_name"], details["office_email"])
    trust.lms.complete("HR-7", "RESUS", expired)
    trust.lms.complete("HR-7", "FIRE", valid)
    trust.lms.run_cron()
    trust.esr.add(person, RESUSCITATION, expired)
    trust.esr.add(person, FIRE, valid, trust.ago(-500))

    trust.run_nights()

    assert [user.username for user in trust.lms.accounts() if user.email == details["office_email"]] == ["established"]
    assert trust.lms.evidence("HR-7") == []
    assert trust.lms.completions("HR-7", "FIRE") == {valid}
    assert trust.run("mappings warnings")["codes"] == {"RW01": 1}
    assert trust.received_by_esr() == []
