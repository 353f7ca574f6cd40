"""``esrbridge check`` refuses a profile that cannot carry the loop, and says what is missing."""

import json
import re

import pytest

from shared.config.trust_profiles import load_trust_profile
from shared.esr import read_records
from tests.support.cli import run_cli
from tests.support.profiles import LEAVING_ON_ASSIGNMENTS, MARKED_DELETIONS, build_feed, load_text, vary_example

STEPS = ["hire", "completion", "correction", "withdrawal", "rejection", "leaver"]


def check(folder, profile, *options, code=0, settings=""):
    (folder / "ours.yaml").write_text(profile, "utf-8")
    (folder / "bridge.yaml").write_text(f"trusts: [{{vpd: '901', profile: ours.yaml, {settings}}}]", "utf-8")
    return json.loads(run_cli("check", folder, "--json", *options, code=code).stdout)


def list_errors(folder, profile, settings=""):
    faults = check(folder, profile, code=1, settings=settings)["faults"]
    return "\n".join(f"{fault['text']}. {fault['remedy']}" for fault in faults)


@pytest.mark.parametrize(
    "changes",
    [
        "",
        "records: {CFH: remove}",
        "records: {TCD: remove}",
        "records: {ASA: remove, ASD: remove}",
        "records: {CMA: {remove: [competency_type, competency_status]}}",
        "records: {TCA: {remove: [source_course, change_reason, replaces_reference], change: [date_of_birth M]}}",
        "records: {HDR: {remove: [previous_run, current_run], add: [supplier X(4) M = LMS1]}}",
        "control: {confirm_detail: {CMC: exceptions_only}}",
        "control: {confirm_detail: {CMC: file_only, CTC: every_record}}",
        "physical: {delimiter: '|', quoting: always, date: DD-MON-YYYY, timestamp: 'DD-MON-YYYY HH24:MI'}",
        "kinds: {CTC: {name: 'R{date:YYMMDD}{time:HHMM}'}}",
        "kinds: {CSF: {name: 'F{seq}', header: none}, CSC: {name: 'C{seq}', header: none}, CSR: remove}",
        "kinds: {CTC: remove, CSR: remove}",
        "kinds: {CMP: remove, LRN: {role: completions, name: 'L{seq}', header: none, trailer: TRL, records: [TCA]}}",
        "meaning: {CFD: {record: confirmation, facts: {load_status: {values: {S: SUCCESS, F: FAIL}}}}}",
    ],
)
def test_a_difference_from_the_built_in_profile_is_rehearsed(tmp_path, changes):
    (report,) = check(tmp_path, f"extends: esr-cstf\n{changes}")["profiles"]
    assert [step["step"] for step in report["rehearsal"] if step["status"] == "passed"][:6] == STEPS


def test_the_example_s_limits_are_told_and_its_samples_follow_the_specification(tmp_path):
    (report,) = check(tmp_path, vary_example(), "--samples", tmp_path)["profiles"]
    assert any("cannot withdraw" in limit for limit in report["limits"])
    assert "worklist" in report["rehearsal"][3]["text"]
    name = "GI_901_CSF_CMP_20260305_00000002.DAT"
    assert (tmp_path / "901" / "samples-to-esr" / name).read_text().splitlines() == [
        f"HDR~{name}~20260305 023000~901~LMS1",
        "CMP~U~9001~6001~8101~20260225~20280225",
        "TRL~3",
    ]
    run_cli("files", "validate", tmp_path / "901" / "samples-from-esr", "--profile", tmp_path / "ours.yaml")


BLANK_MARKS = {
    "a blank date": ('{date_from: ""}', '{date_from: {not: ""}}'),
    "a blank date, and no other condition": ('{date_from: ""}', "{}"),
    "a blank flag": ('{flag: ""}', "{}"),
    "a flag that is filled in": ('{flag: {not: ""}}', '{flag: ""}'),
}


@pytest.mark.parametrize(("deletion", "addition"), BLANK_MARKS.values(), ids=BLANK_MARKS)
def test_a_deletion_may_be_marked_by_a_blank(tmp_path, deletion, addition):
    profile = vary_example(f"""
records:
  CMA: [record_type F(3) M, person_id X(30) M, competency_element_id X(30) M, competence_id X(30) O, date_from D O,
        flag X(1) {"O" if "flag" in deletion else "I"}]
meaning:
  CMA: [{{record: competency_element.delete, when: {deletion}}}, {{record: competency_element, when: {addition}}}]
  CMD: none
""")
    (report,) = check(tmp_path, profile)["profiles"]
    assert [step["step"] for step in report["rehearsal"] if step["status"] == "passed"] == STEPS


@pytest.mark.parametrize(
    "rules",
    [
        "{record: completion, columns: {reference: [replaces_reference, lms_reference]}}",
        """[{record: completion, when: {change: correction}, columns: {reference: replaces_reference}},
            {record: completion, columns: {reference: lms_reference}}]""",
    ],
    ids=["one rule", "two rules"],
)
def test_one_column_cannot_carry_a_reference_and_the_one_that_it_replaces(tmp_path, rules):
    profile = vary_example(f"""
records:
  CMP: [record_type F(3) M, reference X(50) M, person_id X(30) M, competence_id X(30) M, date_from D M]
  CNF: [record_type F(3) M, record_position N(9) M, echoed_reference X(50) M, load_status X(7) M]
meaning: {{CMP: {rules}}}
abilities: {{correction: replace}}
""")
    assert "ESR would echo the reference that is replaced" in list_errors(tmp_path, profile)


def test_an_id_may_be_joined_from_facts_and_a_part_counted_from_the_end(tmp_path):
    profile = vary_example("""
records:
  CMA: [record_type F(3) M, staff X(30) M, path X(99) M, done D M]
  CMD: [record_type F(3) M, who X(30) M, what X(99) M, day D M]
meaning:
  CMA:
    record: competency_element
    facts:
      competency_element_id: {join: [person_id, competence_id, date_from]}
      person_id: staff
      competence_id: {from: path, split: /, part: -1}
      date_from: done
  CMD:
    record: competency_element.delete
    facts:
      competency_element_id: {join: [person_id, competence_id, date_from]}
      person_id: who
      competence_id: {from: what, split: /, part: -1}
      date_from: day
""")
    (report,) = check(tmp_path, profile)["profiles"]
    assert [step["step"] for step in report["rehearsal"] if step["status"] == "passed"] == STEPS

    name, content = build_feed("CMA~9001~NHS/CSTF/6001~20260105", "CMD~9001~Moved/6001~20260105")
    added, deleted = read_records(content, load_text(profile), name=name)
    assert added.fields["competence_id"] == "6001"
    assert added.fields["competency_element_id"] == deleted.fields["competency_element_id"]


def test_every_missing_fact_is_named_at_once(tmp_path):
    profile = vary_example("""
records:
  PRA: [record_type F(3) M, person_id X(30) M]
  CMA: [record_type F(3) M, competency_element_id X(30) M]
  CNF: [record_type F(3) M, message_text X(30) O]
  HDR_GI: [record_type F(3) M, supplier X(4) M]
""")
    errors = list_errors(tmp_path, profile)
    expected = (
        "PRA lacks last_name", "PRA lacks system_person_type", "CMA lacks person_id", "CMA lacks date_from",
        "CMA lacks competence_id or competency_name", "CNF lacks load_status", "which completion it answers",
        "mandatory column supplier",
    )  # fmt: skip
    assert [text for text in expected if text not in errors] == []


@pytest.mark.parametrize(
    ("profile", "message"),
    [
        (vary_example().replace("actual_termination_date", "termination_date"), "Did you mean actual_termination_date"),
        (vary_example().replace("- competency_name X", "- action X"), "the column action of CMA has no meaning"),
        (vary_example().replace("element_id X(30) O", "element_id X(30) M"), "the completion fails"),
        (vary_example("kinds: {CNF: {detail: exceptions_only}}"), "nothing says which file they cover"),
        (
            "extends: esr-cstf\nkinds: {CSC: {name: 'C{seq}'}, CTC: {name: 'R{confirmed_date}{seq}'}}",
            "repeats {confirmed_date}, which the name of CSC lacks",
        ),
        (vary_example("kinds: {CMP: {name: 'L{vpd}'}}"), "would have the same name"),
        (vary_example("kinds: {CNF: {name: 'GI_{vpd}_CSF_CMP_{date}_{seq}.DAT'}}"), "their names are alike"),
        (vary_example("kinds: {GOF: {name: 'F{seq}', header: none}}"), "cannot be put in order with GOC"),
        (
            vary_example("kinds: {GOF: {name: 'F{seq}', header: none, counter: own}, GOC: {name: 'C{seq}'}}"),
            "GOF files have no date",
        ),
        (vary_example("abilities: {correction: replace}"), "replaces_reference"),
        (vary_example(MARKED_DELETIONS.replace("staff", "employee_number")), "identifies a person by employee_number"),
        (vary_example("meaning: {CMA: [competency_element, competency_element.delete], CMD: none}"), "never applies"),
        (
            vary_example("meaning: {PRA: {record: person, facts: {person_id: [employee_number, person_id]}}}"),
            "is hired",
        ),
        (vary_example("meaning: {CNF: {record: confirmation, facts: {load_status: {constant: SUCCESS}}}}"), "as FAIL"),
        ("extends: esr-cstf\nlists: {load_status: {values: [S, F]}}", "the unknown words F, S"),
        ("extends: esr-cstf\nrecords: {TCA: {change: [lms_reference X(10)]}}", "lms_reference is longer than 10"),
    ],
    ids=lambda value: value if len(value) < 45 else "",
)
def test_a_profile_that_would_go_wrong_is_refused(tmp_path, profile, message):
    assert message in list_errors(tmp_path, profile)


DELETION = "record: competency_element.delete, "
OTHER_ORDER = "facts: {competency_element_id: {join: [competence_id, staff, date_from]}}, "
SAME_WORD = """meaning:
  CMP: {record: [completion, completion.delete], columns: {action: {from: change, values: {new: C, withdrawal: C}}}}
abilities: {correction: remove}"""
END_AS_LEAVING = "ASG: [assignment, {record: person.detail, facts: {actual_termination_date: assignment_end_date}}]"
ALWAYS_EMPLOYED = """records: {PRA: [record_type F(3) M, person_id X(9) M, last_name X(40) M]}
meaning: {PRA: {record: person, facts: {system_person_type: {constant: EMP}}}, PRD: none}"""


@pytest.mark.parametrize(
    ("profile", "message"),
    [
        (vary_example().replace("actual_termination_date", "leaving_date"), "mean actual_termination_date"),
        (vary_example(MARKED_DELETIONS.replace("[staff, competence", "[competence")), "the same competency_element_id"),
        (vary_example(MARKED_DELETIONS.replace(DELETION, DELETION + OTHER_ORDER)), "would delete nothing"),
        (vary_example(SAME_WORD), "looks like training"),
        (vary_example(ALWAYS_EMPLOYED), "a leaver would keep their account"),
        (vary_example("abilities: {leaves_with_last_assignment: true}"), "that an assignment has ended"),
        (vary_example(LEAVING_ON_ASSIGNMENTS.replace("ASG: assignment", END_AS_LEAVING)), "someone who has another"),
    ],
    ids=lambda value: value if len(value) < 45 else "",
)
def test_a_mistake_that_no_night_would_show_also_keeps_the_profile_from_running(tmp_path, profile, message):
    assert message in list_errors(tmp_path, profile)
    assert not load_trust_profile(str(tmp_path / "ours.yaml"), "901").is_usable


def test_columns_that_are_named_by_their_place_may_mean_different_things(tmp_path):
    profile = vary_example("""
records: {PRD: [record_type F(3) M, field_7 X(30) M]}
meaning:
  PRA: {record: person, facts: {last_name: field_7}}
  PRD: {record: person.delete, facts: {person_id: field_7}}
""")
    assert check(tmp_path, profile.replace("- last_name X", "- field_7 X"))["faults"] == []


@pytest.mark.parametrize("feed", ["current_state", "date_slices"])
@pytest.mark.parametrize("end", ["assignment_end_date D O", "effective_end D O", "system_assignment_status X(20) M"])
def test_leaving_with_the_last_assignment_is_rehearsed(tmp_path, feed, end):
    changes = re.sub(r"assignment_end_date[^]]+", end, LEAVING_ON_ASSIGNMENTS).replace("current_state", feed)
    (report,) = check(tmp_path, vary_example(changes))["profiles"]
    assert report["rehearsal"][5]["text"] == "the account is suspended after the last day"


def test_a_restriction_needs_assignments(tmp_path):
    assert "choose by assignment" in list_errors(tmp_path, vary_example(), "people: {include: {payrolls: [Monthly]}}")
