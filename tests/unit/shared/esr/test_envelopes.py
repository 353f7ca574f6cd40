"""Each kind of file has its own name, header, trailer and syntax."""

from datetime import date, datetime

import pytest

from shared.errors import ConfigurationError, FileRefusedError
from shared.esr import check_structure, prove_file, read_records, write_file
from shared.esr.values import IsoTable, TimeFormat
from tests.support.profiles import load_example, load_text

NOW = datetime.fromisoformat("2026-03-04T18:05:09")
COMPLETION = {"action": "N", "person_id": '9,0"1', "competence_id": "6", "date_from": "2026-02-24"}


def write_completions(profile):
    times = {"date": NOW, "created": NOW, "previous_run": None, "current_run": NOW}
    content = write_file(profile, "CMP", vpd="901", seq=7, records=[("CMP", COMPLETION)], **times)
    prove_file(profile, profile.file_name("901", "CMP", NOW, 7), content, vpd="901")
    return content.decode().splitlines()


@pytest.mark.parametrize(
    ("template", "name"),
    [
        ("{vpd}LRN{date:DDMMYYYY}{seq:4}.csv", "901LRN040320260007.csv"),
        ("L_{date}{time}.txt", "L_20260304180509.txt"),
        ("L_{date:DD-MON-YYYY}_{time:HHMM}_{seq:1}", "L_04-MAR-2026_1805_7"),
    ],
)
def test_a_name_is_written_and_read_by_its_template(template, name):
    profile = load_example(f"kinds: {{CMP: {{name: '{template}'}}}}")
    assert profile.file_name("901", "CMP", NOW, 7) == name
    parsed = profile.parse_file_name(name.lower())
    assert (parsed.name, parsed.kind, parsed.date) == (name, "CMP", NOW.date())


@pytest.mark.parametrize("name", ["GI_901_CSF_GOF_20260302_00000001.DAT", "GO_901_CSF_GOF_20260231_00000001.DAT"])
def test_the_other_direction_s_prefix_and_an_impossible_day_are_refused(name):
    with pytest.raises(FileRefusedError, match="GO_<vpd>_CSF_GOF_<date>_<seq>"):
        load_example().parse_file_name(name)


@pytest.mark.parametrize("template", ["../L_{seq}", "L_{date:DD/MM/YYYY}", "L_{seq}{seq}", "L_{seq:x}", "L_{Seq}"])
def test_a_template_that_is_no_plain_file_name_is_refused(template):
    with pytest.raises(ConfigurationError, match="kinds, CMP"):
        load_example(f"kinds: {{CMP: {{name: '{template}'}}}}")


def test_one_kind_has_its_own_syntax_and_envelope():
    profile = load_example("""
kinds:
  CMP:
    header: H
    trailer: T
    trailer_count: data_records
    physical: {delimiter: ",", quoting: when_needed, date: DD-MON-YYYY}
records:
  H: [record_type F(1) M, system X(3) M = LMS, created D M, created_time L(6) M, sequence L(4) M, record_count N(6) M]
  T: [record_type F(1) M, spare X(9) I, record_count L(6) M]
""")
    assert write_completions(profile) == [
        "H,LMS,04-MAR-2026,180509,0007,1",
        'CMP,N,"9,0""1",6,,24-FEB-2026,',
        "T,,000001",
    ]
    assert profile.for_kind("GOF").delimiter == "~"


@pytest.mark.parametrize(
    ("supplier", "count", "codes"), [("LMS1", 2, []), ("LMS2", 2, ["F002"]), ("LMS1", 0, ["F005"])]
)
def test_constants_and_counts_of_an_envelope_are_checked(supplier, count, codes):
    name = "GI_901_CSF_CNF_20260304_00000007.DAT"
    content = f"HDR~{name}~20260305 020000~901~{supplier}\nTRL~{count}\n".encode()
    assert [fault.code for fault in check_structure(content, load_example(), name=name).faults] == codes


def test_the_header_gives_what_the_name_lacks_and_its_vpd_must_be_the_trust_s():
    profile = load_example("""
kinds: {GOF: {name: "FULL{seq:3}.DAT", header: H}}
records: {H: [record_type F(1) M, vpd L(3) M, created D M]}
""")
    own, other = (
        check_structure(b"H~901~20260302\nTRL~2", profile, name="FULL004.DAT", vpd=vpd) for vpd in ("901", "902")
    )
    assert (own.faults, own.name.date, own.name.seq) == ((), date(2026, 3, 2), 4)
    assert [fault.code for fault in other.faults] == ["F004"]


def test_a_plain_table_with_headings_is_read_and_resumed():
    profile = load_text("""
profile: table
physical: {encoding: utf-8, delimiter: ",", quoting: always}
kinds: {STAFF: {role: full, name: "staff_{date}.csv", header: HEADINGS, trailer: none, records: [ROW]}}
records:
  HEADINGS: [first X(9) M = Staff No, second X(9) M = Surname]
  ROW: [person_id X(9) M, last_name X(40) M]
meaning: {ROW: {record: person, facts: {system_person_type: {constant: EMP}}}}
""")
    name, content = "staff_20260302.csv", '\ufeff"Staff No",Surname\r\n1,"Møck, ""Jr"""\r\n2,Specimen\r\n'.encode()
    assert check_structure(content, profile, name=name).faults == ()
    first, second = read_records(content, profile, name=name)
    assert first.fields["last_name"] == 'Møck, "Jr"'
    assert list(read_records(content, profile, name=name, start=first.after)) == [second]
    assert check_structure(b"2,Specimen\n", profile, name=name).faults[0].code == "F002"


@pytest.mark.parametrize(
    ("pattern", "text", "iso"),
    [
        ("DD-MON-YYYY", "02-Dec-2025", "2025-12-02"),
        ("DD-MON-YYYY", "02-Dez-2025", None),
        ("DD-MON-YYYY HH24:MI:SS", "02-DEC-2025 13:04:05", "2025-12-02T13:04:05"),
        ("DD/MM/YYYY HH:MM", "02/12/2025 13:04", "2025-12-02T13:04:00"),
    ],
)
def test_oracle_s_forms_of_dates_are_read_also_from_the_cache(pattern, text, iso):
    table = IsoTable([TimeFormat(pattern)], ())
    assert [table[text], table[text]] == [iso, iso]
