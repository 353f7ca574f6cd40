"""Lines from ESR become the bridge's records, and its records become lines."""

import re
from datetime import datetime

import pytest

from shared.errors import ConfigurationError
from shared.esr import read_records
from shared.esr.translation.failed_lines import translate_again
from shared.esr.translation.outgoing import spell_record
from shared.esr.translation.receipts import Receipt
from tests.support.profiles import MARKED_DELETIONS, build_feed, build_person, load_example, load_text

FACTS = {
    "change": "new", "change_reason": "NEW", "lms_reference": "L901-0000000001", "vpd_code": "901", "person_id": "9001",
    "last_name": "Sampleton", "date_of_birth": "1990-01-15", "competence_id": "6", "competence_name": "Fire",
    "date_from": "2026-02-24", "last_update": "2026-02-24T10:00:00",
}  # fmt: skip


def read(changes, *lines):
    name, content = build_feed(*lines)
    return list(read_records(content, load_example(changes), name=name))


def read_answers(changes, *lines):
    name = "GI_901_CSF_CNF_20260304_00000007.DAT"
    content = "\n".join([f"HDR~{name}~20260305 020000~901~LMS1", *lines, f"TRL~{len(lines) + 2}"]).encode()
    return list(read_records(content, load_example(changes), name=name))


def spell(profile, **facts):
    return spell_record(profile, profile.completion_kind, "completion.upsert", FACTS | facts)


def test_a_mark_makes_a_deletion_with_the_same_joined_id():
    added, deleted, other = read(MARKED_DELETIONS, "CMA~I~1~6~20250101", "CMA~d~1~6~20250101", "CMA~U~1~6~20250102")
    assert (added.routing, deleted.routing) == ("competency_element.upsert", "competency_element.delete")
    assert (added.fields["person_id"], added.fields["competency_type"]) == ("1", "PERSONAL")
    assert deleted.fields == {"competency_element_id": added.fields["competency_element_id"]}
    assert other.fields["competency_element_id"] != added.fields["competency_element_id"]


def test_a_joined_id_is_a_digest_that_never_changes():
    """Training in the LMS hangs on it."""
    (record,) = read(MARKED_DELETIONS, "CMA~I~9001~6001~20240614")
    assert record.fields["competency_element_id"] == "25c90834cb287a672c78"


@pytest.mark.parametrize(("ability", "mark"), [("true", "Y"), ("false", None)])
def test_an_achievement_says_whether_esr_renews_it_in_place(ability, mark):
    (record,) = read(f"abilities: {{renews_in_place: {ability}}}", "CMA~9001~8~6~~20260101~")
    assert record.fields.get("renews_in_place") == mark


def test_an_untranslated_word_is_an_error_that_lists_ours():
    (record,) = read("", build_person(kind="Staff"))
    (fault,) = record.faults
    assert (fault.code, fault.column) == ("R104", "system_person_type")
    assert "is none of EMP, APL" in fault.text


@pytest.mark.parametrize("mark", ["X", ""])
def test_an_unknown_mark_is_an_error_until_the_profile_explains_it(mark):
    (record,) = read(MARKED_DELETIONS, f"CMA~{mark}~1~6~20250101")
    assert [(fault.code, fault.column) for fault in record.faults] == [("R104", "mark")]
    assert record.fields["person_id"] == "1"
    assert translate_again(load_example(MARKED_DELETIONS), record.routing, record.fields).faults
    corrected = load_example(MARKED_DELETIONS.replace("mark: D", f"mark: [D, '{mark}']"))
    result = translate_again(corrected, record.routing, record.fields)
    assert (result.routing, result.faults) == ("competency_element.delete", ())


def test_an_unknown_mark_is_an_error_although_the_line_has_another_record():
    definition = "    - {record: competence, facts: {competence_name: competence_id}}\n  CMD: none"
    (record,) = read(MARKED_DELETIONS.replace("  CMD: none", definition), "CMA~X~1~6~20250101")
    assert not record.sound


@pytest.mark.parametrize(
    ("source", "value", "expected"),
    [
        ("{constant: Month}", "x", "Month"),
        ("{from: period, values: {A: Year}}", "a", "Year"),
        ("{from: period, split: ' ', part: 2}", "3 years", "Year"),
        ("{from: period, if_empty: Day, otherwise: Week}", "", "Day"),
        ("{from: period, if_empty: Day, otherwise: Week}", "x", "Week"),
        ("{from: file.kind, values: {GOC: Day}}", "", "Day"),
        ("{from: header.vpd, values: {'901': Week}}", "", "Week"),
        ("{from: period, values: {A: Year}}", "B", None),
        ("period", "Fortnight", None),
    ],
)
def test_a_fact_comes_from_its_source_or_is_an_error(source, value, expected):
    changes = f"""
records: {{CDA: [record_type F(3) M, competence_id X(9) M, competence_name X(9) M, period X(9) O]}}
meaning: {{CDA: {{record: competence, facts: {{renewal_period_units: {source}}}}}}}
"""
    (record,) = read(changes, f"CDA~6~Fire~{value}")
    assert (record.fields.get("renewal_period_units"), record.sound) == (expected, expected is not None)


@pytest.mark.parametrize(
    ("kind", "status", "is_valid"), [("A", "Offer", True), ("A", "Offer Made", False), ("E", "Busy", True)]
)
def test_an_application_s_status_must_be_known(kind, status, is_valid):
    changes = """
records: {PRD: [record_type F(3) M, person_id X(9) M, assignment_type X(1) M, user_assignment_status X(20) M]}
meaning: {PRD: {record: assignment, facts: {assignment_id: person_id, effective_start: file.date}}}
"""
    assert read(changes, f"PRD~1~{kind}~{status}")[0].sound == is_valid


def test_an_unknown_word_is_not_repeated_in_its_error():
    (record,) = read("", build_person(kind="APL", status="Sampleton"))
    assert [fault.column for fault in record.faults] == ["applicant_status"]
    assert "Sampleton" not in record.faults[0].text


@pytest.mark.parametrize(
    ("text", "code"), [("PERSON  9001 NOT FOUND.", "B201"), ("It already exists", "B208"), ("Fiddlesticks", "X200")]
)
def test_a_rejection_keeps_its_text_and_is_classified(text, code):
    (answer,) = read_answers("", f"CNF~1~9001~6~FAIL~~{text}")
    assert [answer.fields[name] for name in ("message_code", "message_text", "confirmed_number")] == [code, text, "7"]


def test_a_numeric_code_is_not_found_inside_an_id():
    answers = read_answers("messages: {person_left: '90'}", "CNF~1~1~6~FAIL~~No 9001", "CNF~2~1~6~FAIL~~90: gone")
    assert [answer.fields["message_code"] for answer in answers] == ["X200", "B211"]


@pytest.mark.parametrize(
    ("lines", "status"), [([], "SUCCESS"), (["CNF~1~1~6~FAIL~~"], "PARTIAL"), (["CNF~1~1~6~F~~", "ERR~1"], "PARTIAL")]
)
def test_a_header_is_a_summary_that_counts_even_unreadable_lines(lines, status):
    changes = "meaning: {HDR_GI: {record: confirmation_file, facts: {confirmed_file: file.answered_name}}}"
    assert read_answers(changes, *lines)[0].fields == {
        "confirmed_file": "GI_901_CSF_CMP_20260304_00000007.DAT",
        "file_status": status,
        "records_listed": str(len(lines)),
    }


def test_answers_in_order_keep_their_places_after_an_invalid_one():
    changes = "meaning: {CNF: {record: confirmation, facts: {record_position: line.position}}}"
    assert read_answers(changes, "CNF~0~1~6~?~~", "CNF~0~1~6~SUCCESS~~")[1].fields["record_position"] == "2"


def test_a_correction_is_spelled_in_esr_s_words():
    line = spell(load_example(), change="correction", esr_record_id="81")
    expected = {"action": "U", "person_id": "9001", "competence_id": "6", "element_id": "81", "date_from": "2026-02-24"}
    assert (line.layout, line.columns, line.faults) == ("CMP", expected, ())


@pytest.mark.parametrize(
    ("changes", "is_sent"),
    [
        ("", False),
        ("meaning: {TCA: completion}", False),
        ("records: {TCA: {change: [date_of_birth M]}}", True),
        ("meaning: {TCA: {record: completion, columns: {date_of_birth: date_of_birth}}}", True),
    ],
)
def test_a_birth_date_is_sent_only_on_purpose(changes, is_sent):
    assert ("date_of_birth" in spell(load_text(f"extends: esr-cstf\n{changes}")).columns) == is_sent


def test_a_resend_repeats_the_original_if_esr_has_no_word_for_it():
    profile = load_text("extends: esr-cstf\nlists: {change_reason: {values: {remove: [RESEND]}}}")
    assert spell(profile, change="correction", change_reason="RESEND").columns["change_reason"] == "CORRECTION"


@pytest.mark.parametrize(("status", "is_written"), [("SUCCESS", True), ("FAIL", False), ("DUPLICATE", False)])
def test_a_receipt_without_a_summary_is_not_written_where_it_would_read_as_a_success(status, is_written):
    profile = load_text("extends: esr-cstf\nrecords: {CFH: remove}")
    receipt = Receipt(profile, profile.kinds["CTC"], {"confirmed_file": "A.DAT", "file_status": status})
    assert (receipt.can_be_written, list(receipt.list_lines([]))) == (is_written, [])


@pytest.mark.parametrize(
    ("meaning", "message"),
    [
        ("PRA: persn", "Did you mean person?"),
        ("PRA: {record: person, facts: {lastname: last_name}}", "Did you mean last_name?"),
        ("PRA: {record: person, facts: {title: salutation}}", "salutation is not a column"),
        ("PRA: {record: person, facts: {hire_date: last_name}}", "a date must come from a column of type D"),
        ("PRA: {record: person, facts: {hire_date: {constant: '20200101'}}}", "like 2026-03-31"),
        ("PRA: {record: person, facts: {system_person_type: {values: {E: STAFF}}}}", "STAFF is not one of"),
        ("PRA: [person, competency_element]", "cannot hold both"),
        ("PRA: completion", "is not a record of a file with the role full"),
        ("CMP: {record: completion, facts: {person_id: person_id}}", "write columns"),
        ("CMP: {record: completion, columns: {action: {from: change, values: {update: U}}}}", "update is not one of"),
        ("TRL: person", "not among the records of any kind"),
    ],
)
def test_a_mistake_in_a_meaning_is_explained(meaning, message):
    with pytest.raises(ConfigurationError, match=re.escape(message)):
        load_example(f"meaning: {{{meaning}}}")


@pytest.mark.parametrize(
    ("name", "now", "expected"),
    [
        ("R{date:YYMMDD}_{time}", "01:30:10", "R261025_013011"),
        ("R{date:YYMMDD}_{time}", "01:05:00", "R261025_013011"),
        ("R{date:DDMMYY}_{time:HHMM}", "01:30:40", "R251026_0131"),
        ("R{date}_{time}", "02:00:00", "R20261025_020000"),
        ("R{seq:1}_{time}", "01:30:10", "R2_013010"),
    ],
)
def test_a_receipt_never_takes_the_name_of_an_earlier_one(name, now, expected):
    profile = load_text(f"extends: esr-cstf\nkinds: {{CTC: {{name: '{name}'}}}}")
    receipt = Receipt(profile, profile.kinds["CTC"], {"confirmed_file": "any", "file_status": "SUCCESS"})
    now, last = (datetime.fromisoformat(f"2026-10-25T{time}") for time in (now, "01:30:10"))
    assert profile.file_name("901", "CTC", receipt.choose_time("901", now, last), 2) == expected
    assert profile.parse_file_name(expected).name == expected
