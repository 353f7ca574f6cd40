"""A list or report that arrives after one with a later date in its name undoes nothing."""

from datetime import timedelta

from tests.acceptance.trust import FIRE

PEOPLE = "reference,kind,first_name,last_name,start"
EXPORT = "reference,user_idnumber,certification_idnumber,completed_at,withdrawn"
REPORT = "User ID Number,Certification ID Number,Status,Completion Date,Expiry Date"


def put_file(trust, folder, days_old, *lines):
    path = trust.folder / trust.vpd / folder / f"list_{trust.clock.today() - timedelta(days=days_old):%Y%m%d}.csv"
    path.parent.mkdir(exist_ok=True)
    path.write_text("".join(f"{line}\n" for line in lines))


def test_late_list_of_people_adds_only_what_the_later_ones_do_not_say(trust):
    trust.employ()
    start, end = trust.ago(100), trust.ago(1)
    trust.run_nights()
    put_file(trust, "from-trust", 0, PEOPLE, f"V2,volunteer,Bea,Married,{start}")
    put_file(trust, "from-trust", 1, f"{PEOPLE},end", f"V1,volunteer,Ada,Leaver,{start},{end}")
    trust.run_nights()

    rows = [
        f"V1,volunteer,Ada,Leaver,{start},",
        f"V2,volunteer,Bea,Single,{start},{end}",
        f"V3,student,Cy,Only,{start},",
    ]
    put_file(trust, "from-trust", 4, f"{PEOPLE},end", *rows)
    trust.run_nights()
    accounts = [trust.lms.account(trust.account(f"N-V{number}")) for number in (1, 2, 3)]
    assert accounts[0] is None
    assert [(account.last_name, account.suspended) for account in accounts[1:]] == [("Married", True), ("Only", False)]


def test_late_report_of_everyones_status_is_discarded_without_a_task(trust):
    trust.settings["lms"] = {"completions_profile": "totara-certification-report"}
    person, right, wrong = trust.employ(), trust.ago(30), trust.ago(10)
    trust.run_nights()
    for days_old, day in ((0, right), (3, wrong)):
        row = f"{trust.account(person)},FIRE,Certified,{day},{day + timedelta(days=700)}"
        put_file(trust, "from-lms", days_old, REPORT, row)
        trust.run_nights()
    report = trust.report["trusts"][trust.vpd]
    assert [file["code"] for file in report["files"] if file["status"] != "complete"] == ["F026"]
    assert (trust.received_by_esr(), trust.esr.days(person, FIRE)) == ([("NEW", right)], [right])
    assert report["needs_somebody"] == []


def test_overdue_cut_off_waits_for_every_export_that_has_arrived(trust):
    person, day = trust.employ(), trust.ago(10)
    trust.run_nights()
    row = f"c1,{trust.account(person)},FIRE,{day}"
    put_file(trust, "from-lms", 0, EXPORT, f"{row},yes")
    put_file(trust, "from-lms", 1, EXPORT, f"{row},")
    trust.run_nights(esr_runs=False)
    trust.run_nights(2)
    assert trust.received_by_esr() == []
    assert [file["status"] for file in trust.report["trusts"][trust.vpd]["files"] if "list_" in file["name"]] == [
        "complete",
        "complete",
    ]
