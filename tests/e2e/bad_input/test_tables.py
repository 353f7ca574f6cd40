"""Unusual completions and lists of people through the embedded bridge, as far as ESR's file and the LMS."""

import errno
from datetime import date

import pytest
from sqlalchemy.exc import OperationalError

from services.ingest.non_staff.files import NonStaffFileSource
from shared.contracts.completions.confirmation_codes.descriptions import describe_code
from shared.errors import StorageUnavailableError
from tests.e2e import feed
from tests.e2e.trusts import (
    advance_clock,
    file_status,
    open_lms,
    open_trust,
    perform_file_action,
)

pytestmark = pytest.mark.usefixtures("reused_database")

DAY = date(2026, 3, 3)
COMPETENCE, CERTIFICATION = "NHS|CSTF|Fire Safety - 2 Years|", "FIRE"
DEFINITION = ("CDA", {"competence_id": "3100001", "competence_name": COMPETENCE, "date_from": "2020-01-01"})
PEOPLE = "reference,kind,first_name,last_name,email,birth_date,start\n"
IDRIS = "D-1,student,Idris,Exemplar,idris@home.example,,05/01/2026\n"
ODILE = "D-1,volunteer,Odile,Fabricant,odile@home.example,,05/02/2026\n"


@pytest.fixture
async def trust(folder, vpds):
    """A trust whose cut-off has passed, so that each night writes the completion file."""
    mappings = [{"competence_id": "3100001", "certification": CERTIFICATION}]
    async with open_trust(folder, next(vpds), mappings=mappings, completions={"cut_off": "18:00"}) as opened:
        yield opened


def put_staff(trust, *records):
    content = feed.feed(trust.vpd, DAY, 1, [DEFINITION, *feed.staff([1, 2, 3, 4]), *records], full=True)
    return trust.put(feed.name(trust.vpd, DAY, 1, full=True), content).name


def put_completions(trust, *rows):
    """Each row is person, completion date, expiry, course and method."""
    lines = [f"C{row[0]},{trust.vpd}-{row[0]},{CERTIFICATION},{','.join(row[1:])}\n" for row in rows]
    headings = "reference,user_idnumber,certification_idnumber,completed_at,expires_on,course_idnumber,method\n"
    trust.put("completions.csv", "".join([headings, *lines]).encode())


def put_list(trust, name, content):
    path = trust.folder / trust.vpd / "from-trust" / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(content)


async def send_completions(trust):
    """Run two nights; return the report and the columns of each completion sent, by person."""
    await trust.run_night()
    advance_clock(trust, days=1)
    report = await trust.run_night()
    return report, {line[3]: line for file in trust.sent("CMP") for line in file if line[0] == "TCA"}


def list_names(trust):
    accounts = open_lms(trust.folder, trust.vpd).accounts()
    return [(account["firstname"], account["lastname"]) for account in accounts if "-N-" in account["idnumber"]]


def list_attention_codes(report):
    return [issue["code"] for issue in report["needs_somebody"]]


def achievement(element_id, person_id, achieved, expires):
    fields = {"person_id": person_id, "competency_element_id": element_id, "competency_type": "PERSONAL"}
    names = {"competency_status": "ACHIEVED", "competency_name": COMPETENCE, "competence_id": "3100001"}
    return "CMA", fields | names | {"date_from": achieved, "date_to": expires}


# One file


def fail_checks(monkeypatch, error):
    def fail(*_):
        raise error

    monkeypatch.setattr(NonStaffFileSource, "check", fail)


async def test_file_whose_check_crashes_is_quarantined_and_can_be_discarded(trust, monkeypatch):
    fail_checks(monkeypatch, OverflowError("Sampleton"))
    put_list(trust, "list.csv", PEOPLE + IDRIS)
    full_file = put_staff(trust)
    report = await trust.run_night()
    assert (file_status(report, "list.csv"), file_status(report, full_file)) == (
        ("quarantined", "F021"),
        ("complete", ""),
    )
    assert ("F021" in list_attention_codes(report), report["accounts"]) == (True, {"permanent": 4})
    await perform_file_action(trust, "discard", "list.csv")
    report = await trust.run_night()
    assert (file_status(report, "list.csv"), "F021" in list_attention_codes(report)) == (("discarded", "F021"), False)


@pytest.mark.parametrize("outage", [OSError(errno.EIO, "I/O error"), OperationalError("", {}, ConnectionError())])
async def test_an_outage_during_the_check_quarantines_nothing(trust, monkeypatch, outage):
    put_list(trust, "list.csv", PEOPLE + IDRIS)
    with monkeypatch.context() as patch:
        fail_checks(patch, outage)
        with pytest.raises((StorageUnavailableError, OperationalError)):
            await trust.run_night()
    assert file_status(await trust.run_night(), "list.csv") == ("complete", "")


async def test_the_report_names_the_columns_that_were_ignored(trust):
    put_list(trust, "list.csv", PEOPLE.replace("\n", ",Notes\n") + IDRIS.replace("\n", ",\n"))
    (file,) = (await trust.run_night())["files"]
    assert (file["status"], file["code"]) == ("complete", "")
    assert [error["text"] for error in file["faults"]] == ["these columns are ignored: H ('Notes')"]


# Completions


async def test_course_and_method_are_transliterated_for_esr(trust):
    put_staff(trust)
    put_completions(
        trust,
        ("1", "01/03/2026", "", "Fire \u2013 Level 1", ""),
        ("2", "01/03/2026", "", "F1", "Face\u2013to\u2013face"),
        ("3", "01/03/2026", "", "Diogelwch T\u00e2n a D\u0175r", ""),
        ("4", "01/03/2026", "", '"\u0141\u00f3d\u017a~1\n\u2026\U0001f525"', ""),
    )
    _, sent = await send_completions(trust)
    assert {person: (line[17], line[15]) for person, line in sent.items()} == {
        "1": ("Fire - Level 1", ""),
        "2": ("F1", "Face-to-face"),
        "3": ("Diogelwch T\u00e2n a Dwr", ""),
        "4": ("L\u00f3dz-1 ...:fire:", ""),
    }


async def test_a_course_or_method_that_is_too_long_for_esr_is_left_out(trust):
    put_staff(trust)
    put_completions(trust, ("1", "01/03/2026", "", "F" * 101, "Online"), ("2", "01/03/2026", "", "F1", "M" * 255))
    _, sent = await send_completions(trust)
    assert {person: (line[17], line[15]) for person, line in sent.items()} == {"1": ("", "Online"), "2": ("F1", "")}


@pytest.mark.parametrize("code", ["R101", "R102", "R103", "R104", "R106", "R107", "R108"])
def test_the_advice_on_an_unsendable_completion_is_not_to_replay_it(code):
    assert "replay" not in describe_code(code)["advice"]


async def test_impossible_dates_are_not_sent_and_future_esr_dates_are_ignored(trust):
    put_staff(
        trust,
        achievement("41", "4", "2052-06-01", "2054-06-01"),
        achievement("31", "3", "2052-06-01", "2054-06-01"),
        achievement("32", "3", "2026-01-05", "2028-01-05"),
    )
    put_completions(
        trust,
        ("1", "01/01/1970", "", "", ""),
        ("2", "01/03/2026", "01/01/1970", "", ""),
        ("3", "01/03/2062", "", "", ""),
        ("4", "02/03/2026", "", "", ""),
    )
    report, sent = await send_completions(trust)
    assert {person: line[12] for person, line in sent.items()} == {"4": "20260302"}
    letters = sorted((letter["line"], letter["code"]) for letter in report["dead_letter_list"])
    assert letters == [(2, "L110"), (3, "L110"), (4, "L110")]
    certifications = str((await trust.snapshot())["lms"])
    assert ("2026-01-05" in certifications, "2052" in certifications) == (True, False)


async def test_a_start_in_a_mistyped_year_is_a_dead_letter(trust):
    put_list(trust, "list.csv", PEOPLE + IDRIS.replace("2026", "2062"))
    assert (await trust.run_night())["dead_letters"] == {"L110": 1}


# References


@pytest.mark.parametrize(
    "lists",
    [
        [PEOPLE + IDRIS + ODILE],
        [PEOPLE + IDRIS, PEOPLE + ODILE.replace("D-1", "d-1")],
        [PEOPLE + IDRIS, "reference,action,kind,first_name,last_name,start\nD-1,remove,,Odile,Fabricant,\n"],
    ],
    ids=["in one file", "in two files", "in a removal"],
)
async def test_another_person_under_a_known_reference_is_a_dead_letter(trust, lists):
    for number, content in enumerate(lists):
        put_list(trust, f"list-{number}.csv", content)
        report = await trust.run_night()
    assert (report["dead_letters"], report["people"]) == ({"L202": 1}, {"non_staff": 1})
    assert list_names(trust) == [("Idris", "Exemplar")]


async def test_a_change_of_name_and_address_goes_through(trust):
    put_list(trust, "list.csv", PEOPLE + IDRIS)
    await trust.run_night()
    put_list(trust, "married.csv", PEOPLE + "D-1,student,Idris,Fabricant,if@home.example,,05/01/2026\n")
    assert (await trust.run_night())["dead_letters"] == {}
    assert list_names(trust) == [("Idris", "Fabricant")]


async def test_a_known_reference_written_as_a_decimal_makes_no_second_account(trust):
    put_list(trust, "list.csv", PEOPLE + IDRIS.replace("D-1", "47") + IDRIS.replace("D-1", "47.0"))
    assert (await trust.run_night())["dead_letters"] == {"L201": 1}
    assert list_names(trust) == [("Idris", "Exemplar")]
