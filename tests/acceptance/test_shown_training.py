"""A starter is ready if Totara shows them any training."""


def test_starters_are_judged_by_what_they_see(trust):
    trust.settings["compliance"] = {"source": "lms"}
    site, colleague = trust.lms, trust.employ()
    trust.run_nights()
    site.assign(trust.account(colleague), "FIRE")
    in_programme, with_exception, with_hidden = (trust.esr.add_employee(trust.clock.today()) for _ in range(3))
    trust.run_nights()
    site.add_learning("programme", "Induction")
    site.enrol(trust.account(in_programme), "Induction")
    site.share_course("SGA", "RESUS")
    for certification in ("SGA", "RESUS"):
        site.assign(trust.account(with_exception), certification)
    site.unassign(trust.account(with_exception), "SGA")
    site.add_certification("WARDEN")
    site.assign(trust.account(with_hidden), "WARDEN")
    site.hide("WARDEN")
    trust.run_nights(2)
    misses = {miss["person_id"]: miss["reason"] for miss in trust.run("reports outcomes", "--json")}
    assert misses == dict.fromkeys((with_exception, with_hidden), "nothing-assigned")
