"""What ESR ends up with when an LMS delivers its completions as files."""

import pytest

from tests.acceptance.trust import FIRE
from tests.support.acceptance.erasure import ERASE, search
from tests.support.file_reports import printed

HEADINGS = "reference,user_idnumber,certification_idnumber,completed_at"
BY_NUMBER = "reference,Employee Number,certification_idnumber,completed_at,withdrawn"


def put_file(trust, name, *lines):
    folder = trust.folder / trust.vpd / "from-lms"
    folder.mkdir(exist_ok=True)
    (folder / name).write_text("".join(f"{line}\n" for line in lines))


def employ_as(trust, number):
    person = trust.employ()
    trust.esr.edit_person(person, employee_number=number)
    return person


def test_later_row_with_the_same_reference_corrects_under_the_key_or_any_number_of_the_person(trust):
    keyed, numbered = trust.employ(), employ_as(trust, "71234000")
    wrong, right, first, second = (trust.ago(days) for days in (20, 120, 25, 30))
    trust.run_nights()

    def deliver(number, day):
        # Blank lines keep the third file from being a repeat of the first.
        put_file(trust, f"{number}.csv", HEADINGS, f"C6,{trust.account(keyed)},FIRE,{day}", *[""] * number)
        trust.run_nights(2)
        assert (trust.esr.days(keyed, FIRE), trust.lms.certified_on(trust.account(keyed), "FIRE")) == ([day], day)

    put_file(trust, "new.csv", HEADINGS, f"C1,{trust.account(numbered)},FIRE,{first}")
    deliver(0, wrong)
    trust.esr.edit_person(numbered, employee_number="71235000")
    put_file(trust, "corrected.csv", BY_NUMBER, f"C1,71235000,FIRE,{second},")
    deliver(1, right)
    put_file(trust, "withdrawn.csv", BY_NUMBER, f"C1,71234000,FIRE,{second},yes")
    deliver(2, wrong)

    for_keyed = [("NEW", wrong), ("CORRECTION", right), ("CORRECTION", wrong)]
    received = trust.received_by_esr()
    assert [record for record in received if record in for_keyed] == for_keyed
    assert [record for record in received if record not in for_keyed] == [
        ("NEW", first),
        ("CORRECTION", second),
        ("WITHDRAWAL", None),
    ]
    assert trust.people_needing_attention() == set()


def test_a_completion_in_other_capitals_is_sent_once_it_is_mapped(trust):
    person, mappings = trust.employ(), trust.settings["mappings"]
    trust.settings["mappings"] = mappings[1:]
    trust.run_nights()
    put_file(trust, "completions.csv", HEADINGS, f"C5,{trust.account(person)},fire,{trust.ago(20)}")
    trust.run_nights()
    assert "1 completion: the certification is not mapped" in printed(t901=trust.report["trusts"][trust.vpd])
    trust.apply_mappings(mappings=mappings)
    trust.run_nights(2)
    assert "not mapped" not in " ".join(printed(t901=trust.report["trusts"][trust.vpd]).split())
    assert trust.esr.days(person, FIRE) == [trust.ago(20)]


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


def test_number_of_a_rehire_with_two_records_counts_once_they_are_merged(trust):
    earlier = employ_as(trust, "71234000")
    trust.run_nights()
    trust.esr.terminate(earlier, trust.clock.today())
    current = trust.esr.add_likely_duplicate(earlier)
    trust.esr.edit_person(current, employee_number="71234000")
    trust.run_nights()
    put_file(trust, "1.csv", BY_NUMBER, f"C1,71234000,FIRE,{(day := trust.clock.today())},")
    trust.run_nights()

    assert list_parked(trust) == {"employee:71234000"}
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


@pytest.mark.parametrize(
    ("earlier_references", "is_corrected"),
    [((), True), (("S801", "S802"), True), (("S801", "S801"), False), (("C801", "C801"), True)],
    ids=["no earlier file", "unique references", "sessions", "sessions have other references"],
)
def test_reference_that_goes_to_another_person_corrects_unless_such_references_are_shared(
    trust, earlier_references, is_corrected
):
    first, second, *others = (trust.employ() for _ in range(4))
    day = trust.ago(20)
    trust.run_nights()
    pairs = zip(earlier_references, others, strict=False)
    earlier = [f"{reference},{trust.account(person)},FIRE,{trust.ago(30)}" for reference, person in pairs]
    if earlier:
        put_file(trust, "earlier.csv", HEADINGS, *earlier)
    for name, key in (("mistyped", f"{trust.vpd}-404"), ("first", trust.account(first)), ("2", trust.account(second))):
        put_file(trust, f"{name}.csv", HEADINGS, f"S907,{key},FIRE,{day}")
        trust.run_nights(2)

    assert [trust.esr.days(person, FIRE) for person in (first, second)] == [[] if is_corrected else [day], [day]]
    assert list_parked(trust) == set()


def test_sessions_that_come_in_separate_files_go_on_showing_that_references_are_shared(trust):
    people = [trust.employ(), trust.employ()]
    days = [trust.ago(30), trust.ago(20), trust.ago(10)]
    trust.run_nights()
    rows = [f"S80{number},{trust.account(person)},FIRE,{day}" for number, day in enumerate(days) for person in people]
    for number, lines in enumerate([rows[:2], *([row] for row in rows[2:])]):
        put_file(trust, f"{number}.csv", HEADINGS, *lines)
        trust.run_nights()
    trust.run_nights()
    assert [trust.esr.days(person, FIRE)[-1] for person in people] == [days[-1]] * 2


def test_third_person_under_a_reference_shows_a_session_and_one_file_brings_back_the_first(trust):
    people, day = [trust.employ() for _ in range(3)], trust.ago(20)
    trust.run_nights()
    rows = [f"S907,{trust.account(person)},FIRE,{day}" for person in people]
    for number, row in enumerate(rows):
        put_file(trust, f"{number}.csv", HEADINGS, row)
        trust.run_nights(2)
    assert [trust.esr.days(person, FIRE) for person in people] == [[], [day], [day]]

    put_file(trust, "session.csv", HEADINGS, *rows)
    trust.run_nights(2)
    assert [trust.esr.days(person, FIRE) for person in people] == [[day]] * 3
