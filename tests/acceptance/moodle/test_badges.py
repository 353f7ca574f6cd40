"""Moodle's cron awards badges for training from ESR, and e-mails each."""

from tests.acceptance.established import LINK_BY_NUMBER, add_old_account, read_number
from tests.acceptance.trust import FIRE, RESUSCITATION, SAFEGUARDING
from tests.support.acceptance.plans import apply, list_items


def test_plan_counts_the_emails_about_badges(trust):
    trust.lms.add_competency("RESUS")
    trust.lms.add_badge("course", "FIRE")
    trust.lms.add_badge("course", "FIRE", "SGA")
    trust.lms.add_badge("competency", "RESUS")
    holder, starter, partly_trained = trust.employ(), trust.employ(), trust.employ()
    user = add_old_account(trust, holder)
    trust.lms.complete(user, "FIRE", trust.ago(300))
    trust.lms.award_badges()
    for person in (holder, starter):
        trust.esr.add(person, FIRE, trust.ago(50))
    for person in (holder, starter, partly_trained):
        trust.esr.add(person, SAFEGUARDING, trust.ago(50))
    trust.esr.add(starter, RESUSCITATION, trust.ago(50))
    trust.esr.add(partly_trained, RESUSCITATION, trust.ago(400))
    trust.settings |= {"mode": "plan", "accounts": LINK_BY_NUMBER}
    trust.run_nights()

    emails = list_items(trust.run("go-live plan", "--json", "--reveal"), "email", "person_id", "subject")
    planned = [person for person, subject in emails if subject == "certification"]
    assert planned == [holder, starter, starter, starter]

    apply(trust, "accounts")
    earlier = len(trust.lms.emails())
    apply(trust, "training")
    trust.lms.award_badges()
    addresses = {holder: trust.lms.account(user).email, starter: trust.lms.account(read_number(trust, starter)).email}
    received = sorted(email.address for email in trust.lms.emails()[earlier:])
    assert received == sorted(addresses[person] for person in planned)
