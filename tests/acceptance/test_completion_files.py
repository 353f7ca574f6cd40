"""What ESR ends up with when an LMS delivers its completions as files."""

from tests.acceptance.trust import FIRE
from tests.support.acceptance.erasure import ERASE, search
from tests.support.file_reports import printed

HEADINGS = "reference,user_idnumber,certification_idnumber,completed_at"
BY_NUMBER = "reference,Employee Number,certification_idnumber,completed_at,withdrawn"


def put_file(trust, name, *lines):
    folder = trust.folder / trust.vpd / "from-lms"
    folder.mkdir(exist_ok=True)
    (folder / name).write_text("".join(f"{line}\n" for line in lines))


def test_another_date_under_the_same_reference_is_a_correction_and_can_be_taken_back(trust):
    person, wrong, right = trust.employ(), trust.ago(20), trust.ago(120)
    trust.run_nights()
    for number, day in enumerate((wrong, right, wrong)):
        # Blank lines keep the third file from being a repeat of the first.
        put_file(trust, f"{number}.csv", HEADINGS, f"C6,{trust.account(person)},FIRE,{day}", *[""] * number)
        trust.run_nights(3)
        assert (trust.esr.days(person, FIRE), trust.lms.certified_on(trust.account(person), "FIRE")) == ([day], day)
    assert trust.received_by_esr() == [("NEW", wrong), ("CORRECTION", right), ("CORRECTION", wrong)]
    assert trust.people_needing_attention() == set()


def test_a_completion_in_other_capitals_is_sent_once_it_is_mapped(trust):
    person, mappings = trust.employ(), trust.settings["mappings"]
    trust.settings["mappings"] = mappings[1:]
    trust.run_nights()
    put_file(trust, "completions.csv", HEADINGS, f"C5,{trust.account(person)},fire,{trust.ago(20)}")
    trust.run_nights()
    assert "1 completion: the certification is not mapped" in printed(t901=trust.report["trusts"][trust.vpd])
    trust.apply_mappings(mappings=mappings)
    trust.run_nights(3)
    assert "not mapped" not in " ".join(printed(t901=trust.report["trusts"][trust.vpd]).split())
    assert trust.esr.days(person, FIRE) == [trust.ago(20)]


def employ_as(trust, number):
    person = trust.employ()
    trust.esr.edit_person(person, employee_number=number)
    return person


def list_parked(trust):
    report = trust.report["trusts"][trust.vpd]
    assert sum(file["accounted"]["parked"] for file in report["files"]) == len(report["parked"])
    return {row["waits_for"] for row in report["parked"]}


def test_employee_number_credits_only_its_one_holder_whenever_esr_sends_them(trust):
    bystander, day = trust.employ(), trust.ago(20)
    holders = [employ_as(trust, number) for number in (bystander, "00071234", "71235000")]
    twins = [employ_as(trust, "71236000"), employ_as(trust, "71236000")]
    trust.run_nights()
    numbers = (bystander, "71234", "71235000-2", "71236000", "71237000", twins[0])
    put_file(trust, "1.csv", BY_NUMBER, *(f"C{number},{number},FIRE,{day}," for number in numbers))
    trust.run_nights()
    assert list_parked(trust) == {"employee:71236000", "employee:71237000", f"employee:{twins[0]}"}

    holders.append(employ_as(trust, "71237000"))
    trust.run_nights(2)

    assert [trust.esr.days(person, FIRE) for person in holders] == [[day]] * 4
    assert len(trust.received_by_esr()) == 4
    assert list_parked(trust) == {"employee:71236000", f"employee:{twins[0]}"}


def test_corrections_find_their_completion_under_the_key_and_under_any_number_of_the_person(trust):
    person, wrong, right = employ_as(trust, "71234000"), trust.ago(20), trust.ago(30)
    put_file(trust, "1.csv", HEADINGS, f"C1,{trust.account(person)},FIRE,{wrong}")
    trust.run_nights(2)
    trust.esr.edit_person(person, employee_number="71235000")
    put_file(trust, "2.csv", BY_NUMBER, f"C1,71235000,FIRE,{right},")
    trust.run_nights(2)
    put_file(trust, "3.csv", BY_NUMBER, f"C1,71234000,FIRE,{right},yes")
    trust.run_nights(2)

    assert trust.received_by_esr() == [("NEW", wrong), ("CORRECTION", right), ("WITHDRAWAL", None)]


def test_number_of_a_rehire_with_two_records_counts_once_they_are_merged(trust):
    earlier = employ_as(trust, "71234000")
    trust.run_nights()
    trust.esr.terminate(earlier, trust.clock.today())
    trust.run_nights()
    current = trust.esr.add_employee(trust.clock.today(), same_person_as=earlier)
    trust.esr.edit_person(current, employee_number="71234000")
    trust.run_nights()
    put_file(trust, "1.csv", BY_NUMBER, f"C1,71234000,FIRE,{(day := trust.clock.today())},")
    trust.run_nights()

    trust.run("people same", earlier, current, "--why", "agreed")
    trust.run_nights(2)

    assert (trust.esr.days(earlier, FIRE), trust.esr.days(current, FIRE)) == ([], [day])


def test_report_by_employee_number_counts_and_does_not_bring_back_an_erased_person(trust):
    (trust.folder / "numbers.yaml").write_text("extends: totara-certification-report\nperson: employee_number\n")
    trust.settings["lms"] = {"driver": "files", "completions_profile": "numbers.yaml"}
    headings = "User ID Number,Certification ID Number,Completion Date,Expiry Date"
    person, day = employ_as(trust, "07654321"), trust.ago(20)
    put_file(trust, "1.csv", headings, f"7654321,FIRE,{day},", "7654321,SGA,never,")
    trust.run_nights(2)
    assert trust.esr.days(person, FIRE) == [day]
    trust.esr.terminate(person, trust.clock.today())
    trust.run_nights(2)

    trust.run("people erase", person, *ERASE)
    put_file(trust, "2.csv", headings, f"7654321,RESUS,{day},")
    trust.run_nights()

    assert (search(trust, ["7654321"]), list_parked(trust)) == ({}, set())
    assert trust.received_by_esr() == [("NEW", day)]
