"""Totara decides who must do a certification. The bridge only changes who has done it."""

from dataclasses import dataclass
from datetime import timedelta

from tests.acceptance.established import LINK_BY_NUMBER, add_old_account
from tests.acceptance.site_interface import SiteJob
from tests.acceptance.trust import CERTIFICATIONS, FIRE, RESUSCITATION, SAFEGUARDING, account, add_years
from tests.support.acceptance.decisions import list_issues


@dataclass
class Twins:
    """One person's account that the bridge writes to, and another that only the administrator looks after."""

    person: str
    bridged: int
    control: int

    @property
    def users(self):
        return [self.bridged, self.control]


def pass_days(trust, days):
    """Run the last of these nights, with Totara's cron before and after it."""
    trust.clock.set(trust.clock.now() + timedelta(days=days - 1))
    trust.lms.follow_clock(trust.clock.today() + timedelta(days=1))
    trust.lms.run_cron()
    trust.run_nights()
    trust.lms.run_cron()


def employ_twins(trust, organisation, position):
    person = trust.employ()
    trust.esr.edit_assignment(person, supervisor_person_id="", supervisor_assignment_id="")
    twins = Twins(person, add_old_account(trust, person), trust.lms.add_account("", f"control{person}"))
    for user in twins.users:
        trust.lms.add_job(user, SiteJob("typed", "As typed"))
    move(trust, twins, organisation, position)
    for competence in CERTIFICATIONS:
        trust.esr.add(person, competence, trust.clock.today() - timedelta(days=200))
    return twins


def move(trust, twins, organisation, position):
    for user in twins.users:
        (job,) = trust.lms.jobs(user)
        trust.lms.place_job(user, job.idnumber, organisation, position)


def test_a_year_with_the_bridge_requires_the_same_of_everyone_as_a_year_without(trust):
    site = trust.lms
    trust.settings["accounts"] = LINK_BY_NUMBER | {"jobs": True, "max_suspensions_percent": 100}
    for kind, names in {"organisation": ("WARD", "OFFICE"), "position": ("NURSE", "CLERK")}.items():
        for name in names:
            site.add_hierarchy_item(kind, name)
    site.add_certification("SGA-2")
    site.share_course("SGA", "SGA-2")
    site.assign_group("FIRE", "staff", "Exempt")
    site.assign_group("RESUS", "organisation", "WARD")
    site.assign_group("SGA-2", "position", "NURSE")
    nurse, mover = (employ_twins(trust, "WARD", "NURSE") for _ in range(2))
    exempt, leaver, clerk = (employ_twins(trust, "OFFICE", "CLERK") for _ in range(3))
    staff = [nurse, mover, exempt, leaver, clerk]

    def compare_after(days):
        pass_days(trust, days)
        required = site.requirements()
        assert [required.get(twins.bridged) for twins in staff] == [required.get(twins.control) for twins in staff]

    compare_after(1)
    move(trust, mover, "OFFICE", "CLERK")
    site.set_audience("Exempt", exempt.users)
    trust.esr.terminate(leaver.person, trust.clock.today())
    site.edit_account(leaver.control, suspended=True)
    compare_after(75)
    emails = site.emails()
    starter = employ_twins(trust, "OFFICE", "CLERK")
    staff.append(starter)
    compare_after(75)
    renewed_on = trust.clock.today()
    for twins in (nurse, mover, starter):
        trust.esr.add(twins.person, RESUSCITATION, renewed_on)
    compare_after(75)
    for twins in (starter, clerk):
        move(trust, twins, "WARD", "NURSE")
    compare_after(75)
    assert [site.record(twins.bridged, "RESUS").completed_on for twins in (nurse, starter)] == [renewed_on] * 2
    assert site.record(clerk.bridged, "RESUS").state == "assigned"
    trust.esr.rehire(leaver.person)
    site.edit_account(leaver.control, suspended=False)
    compare_after(75)

    assert [site.required_of(twins.bridged) for twins in (starter, mover, exempt)] == [
        {"FIRE", "RESUS", "SGA-2"},
        {"FIRE"},
        set(),
    ]
    assert site.record(leaver.bridged, "FIRE").state == "certified"
    left_alone = {site.account(twins.bridged).email for twins in (mover, exempt)}
    assert sum(email.address in left_alone for email in site.emails()) == sum(
        email.address in left_alone for email in emails
    )
    assert (trust.received_by_esr(), trust.people_needing_attention()) == ([], set())


def test_early_renewal_counts_and_any_other_disagreement_needs_attention(trust):
    site, person = trust.lms, trust.employ()
    site.add_certification("BY-EXPIRY", 1, "expiry")
    trust.settings["mappings"][2]["certification"] = "BY-EXPIRY"
    site.assign_group("BY-EXPIRY")
    site.assign_group("FIRE")
    trust.esr.add(person, RESUSCITATION, trust.ago(296))
    trust.esr.add(person, FIRE, trust.ago(535), trust.ago(-145))  # too little short of the period to have ended early
    pass_days(trust, 1)
    trust.esr.add(
        person, RESUSCITATION, trust.first_day
    )  # about 39 days before the window, which is open when it arrives
    pass_days(trust, 50)
    assert trust.people_needing_attention() == set()

    pass_days(trust, 100)
    record = site.record(account(person), "BY-EXPIRY")
    assert (record.state, record.expires_on) == ("certified", add_years(trust.first_day, 1))
    (entry,) = trust.run("reconciliation list")
    assert (entry["person_id"], entry["code"]) == (person, "validity-differs")

    site.edit_expiry(account(person), "FIRE", trust.ago(-145))
    pass_days(trust, 1)
    assert (trust.received_by_esr(), trust.people_needing_attention()) == ([], set())


def test_shorter_period_in_totara_is_a_disagreement_unless_the_mapping_states_it(trust):
    person = trust.employ()
    trust.settings["mappings"][0] |= {"expiry": "local", "period": "1 year"}
    trust.esr.add(person, FIRE, trust.ago(400))
    trust.esr.add(person, RESUSCITATION, trust.ago(400), trust.ago(-30))
    trust.run_nights()
    for name in ("FIRE", "RESUS"):
        trust.lms.assign(account(person), name)
    trust.run_nights()
    entries = trust.run("reconciliation list")
    assert [(entry["code"], entry["reference"]) for entry in entries] == [("validity-differs", "RESUS")]


def test_exception_on_a_mapped_certification_needs_attention(trust):
    site, person = trust.lms, trust.employ()
    site.add_certification("SGA-NEW", 3)
    site.share_course("SGA-NEW", "SGA")
    colleague = trust.employ()
    trust.run_nights()
    trust.apply_mappings(
        mappings=[
            *trust.settings["mappings"],
            {"competence_id": SAFEGUARDING, "certification": "SGA-NEW", "direction": "to-esr"},
        ]
    )
    site.complete(account(colleague), "SGA-NEW", trust.ago(1))
    trust.run_nights()
    assert "lms-unhealthy" not in list_issues(trust)
    site.assign(account(person), "SGA")
    site.assign(account(person), "SGA-NEW")
    trust.run_nights()
    assert list(list_issues(trust)) == ["lms-unhealthy"]
