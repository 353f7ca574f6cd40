"""What ESR ends up with when an LMS delivers its completions as files."""

from tests.acceptance.trust import FIRE
from tests.support.file_reports import printed

HEADINGS = "reference,user_idnumber,certification_idnumber,completed_at"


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
