"""A trust's tables give the pages' answers as they stood, and its feed keeps a copy of them."""

import asyncio
from datetime import timedelta

import asyncpg
import pytest

from shared.common.clock import find_day_end, find_month_end
from tests.acceptance.trust import FIRE, RESUSCITATION, SAFEGUARDING, account
from tests.support.acceptance.warehouse import FeedReader, fetch, get_folder, index_people, run_guide_sql
from tests.support.personal_data import connect_to_folder

pytestmark = pytest.mark.own_bridge

MARCH = "2026-03"
WHY = ("--why", "a test")


@pytest.fixture(autouse=True)
def _make_tables(trust):
    trust.settings["warehouse"] = True


def read_pack(trust):
    """Return the pack's figures as ``run_guide_sql`` does, by the column that groups them."""
    pack = trust.run("reports compliance", "--pack", "--json", "--day", "2026-03-31")
    subjects = trust.run("reports compliance", "--by", "subject", "--json", "--day", "2026-03-31")
    parts = {
        "subject": subjects["rows"],
        "level": pack["levels"],
        "organisation": pack["wards"],
        "division": pack["divisions"]["rows"],
        "staff_group": pack["staff_groups"]["rows"],
    }
    total = pack["total"] | {"name": "All subjects"}
    return {
        column: {row["name"]: (row["valid"], row["required"], row["percent"]) for row in (*rows, total)}
        for column, rows in parts.items()
    }


def chart_month(trust):
    fetch(trust, MARCH)
    columns = ("subject", "level", "organisation", "division", "staff_group")
    return {column: run_guide_sql(get_folder(trust), column) for column in columns}


def close_march(trust):
    trust.clock.set(find_day_end(find_month_end(trust.clock.today())) - timedelta(hours=12))
    trust.run_nights()


def execute(trust, sql):
    async def run(url):
        connection = await asyncpg.connect(url)
        try:
            return await connection.fetchval(sql)
        finally:
            await connection.close()

    with connect_to_folder(trust.folder) as url:
        return asyncio.run(run(url))


def test_the_guides_sql_gives_the_board_packs_figures_whatever_happens_to_the_month(trust):
    trust.settings["compliance"]["starter_grace_days"] = 30
    staff = [trust.employ() for _ in range(7)]
    trained, lapsed, exempt, leaver, late, twin, _ = staff
    starter = trust.esr.add_employee(trust.ago(1))
    duplicate = trust.esr.add_employee(trust.ago(400), same_person_as=twin)
    trust.esr.edit_person(duplicate, ni_number="")
    for person in (trained, leaver, duplicate):
        trust.esr.add(person, FIRE, trust.ago(100))
    trust.esr.add(trained, SAFEGUARDING, trust.ago(100))
    trust.esr.add(lapsed, RESUSCITATION, trust.ago(355))  # it runs out before the month does
    trust.run_nights()
    trust.run("people same", twin, duplicate, *WHY)
    trust.run("requirements exemptions add", exempt, "fire_safety", "--until", "2026-06-01", "--reason", "a test")
    trust.esr.terminate(leaver, trust.ago(-22))  # on 1 April
    close_march(trust)

    closed = read_pack(trust)
    assert closed["subject"]["All subjects"] == (4, 20, 20.0)
    assert chart_month(trust) == closed
    found, tables = fetch(trust, "March 2026")
    assert (found["verified"], found["day"], len(found["tables"])) == (True, "2026-03-31", 7)
    assert {(row["person_id"], row["left_out"]) for row in tables["requirements"] if row["left_out"]} == {
        (exempt, "exempt"),
        (starter, "starter"),
    }
    assert len({row["main_person_id"] for row in tables["people"]}) == 8

    trust.esr.add(late, FIRE, trust.ago(5))
    trust.run_nights()
    assert chart_month(trust) == closed
    trust.run("reports months restate", MARCH, *WHY)
    assert chart_month(trust) == read_pack(trust) != closed
    trust.run("reports months keep", MARCH, "--entry", 1, *WHY)
    assert fetch(trust, MARCH) == (found, tables)

    trust.run("people erase", leaver, "--yes", "--force", "--json", *WHY)
    assert chart_month(trust) == closed
    assert not [row for rows in fetch(trust, MARCH)[1].values() for row in rows if row["person_id"] == leaver]

    trust.clock.set(trust.clock.now() + timedelta(days=36))
    trust.run_nights()
    kept = fetch(trust, MARCH)[1]
    assert kept["training"] == [row for row in tables["training"] if row["person_id"] != leaver] != []


def test_a_month_that_has_only_figures_still_adds_up(trust):
    trust.settings["warehouse"] = False
    trust.esr.add(trust.employ(), FIRE, trust.ago(100))
    trust.employ()
    trust.run_nights()
    close_march(trust)

    assert chart_month(trust) == read_pack(trust)
    assert fetch(trust, MARCH)[0]["tables"] == ["requirements"]
    assert execute(trust, "SELECT count(*) FROM competency.month_rows") == 0
    assert "warehouse: true" in trust.run_for_text("reports tables fetch", "--output", get_folder(trust), code=2)


def test_a_reader_of_the_feed_that_stops_ends_with_the_people_of_the_tables(trust):
    learner, leaver, erased, lapsing = (trust.employ() for _ in range(4))
    for competence in (FIRE, SAFEGUARDING):
        trust.esr.add(learner, competence, trust.ago(100))
    trust.esr.add(lapsing, RESUSCITATION, trust.ago(-4) - timedelta(days=365))
    trust.run_nights()
    reader, late_reader = FeedReader(trust), FeedReader(trust)
    assert reader.read() == late_reader.read() == [("PersonAdded", key) for key in (learner, leaver, erased, lapsing)]
    first = fetch(trust)

    starter, withdrawn = (trust.esr.add_applicant(trust.ago(-5)) for _ in range(2))
    trust.esr.terminate(erased, trust.clock.today())
    trust.run_nights(2)
    trust.esr.withdraw(withdrawn)
    trust.esr.terminate(leaver, trust.clock.today())
    trust.lms.complete(account(learner), "RESUS", trust.clock.today())
    trust.run_nights(2)
    trust.esr.hire(starter)
    trust.esr.edit_person(lapsing, last_name="Renamed")
    trust.run("people erase", erased, "--yes", "--force", "--json", *WHY)
    trust.run_nights(3)

    assert sorted(reader.read()) == [
        ("ApplicantOffered", starter),
        ("ApplicantOffered", withdrawn),
        ("ApplicantWithdrawn", withdrawn),
        ("BecameCompliant", learner),
        ("BecameNonCompliant", lapsing),
        ("BecameNonCompliant", starter),
        ("CertificationCompleted", learner),
        ("EmployeeHired", starter),
        ("EmployeeTerminated", leaver),
        ("PersonChanged", lapsing),
        ("PersonErased", erased),
    ]
    assert reader.people == index_people(fetch(trust)[1])
    assert reader.people.keys() == {learner, leaver, lapsing, starter}
    without_erased = {name: [row for row in rows if row["person_id"] != erased] for name, rows in first[1].items()}
    assert fetch(trust, first[0]["id"]) == (first[0], without_erased)

    trust.clock.set(trust.clock.now() + timedelta(days=36))
    trust.run_nights()
    assert [item["id"] for item in trust.run("reports tables list") if item["kind"] == "night"] == ["2026-04-24"]
    assert len(late_reader.read()) == 6  # each person's last
    new_reader = FeedReader(trust)
    new_reader.read()
    assert late_reader.people == new_reader.people == index_people(fetch(trust)[1])
    replaced = (
        "SELECT count(*) - count(DISTINCT (name, person_id)) FROM console.table_rows WHERE first_day < '2026-04-01'"
    )
    assert execute(trust, replaced) == 0


def test_a_set_says_what_was_not_verified_and_is_made_again_when_the_file_comes(trust):
    trust.settings["calendar"] = {"latest": "05:00"}
    person = trust.employ()
    trust.run_nights(2)
    starter = trust.esr.add_applicant(trust.ago(-9))
    trust.run_nights(esr_runs=False)
    late, tables = fetch(trust)
    assert (late["verified"], list(index_people(tables))) == (False, [person])
    assert "a file from ESR is late" in late["notes"][0]

    trust.run_esr()
    trust.run("once", "--json")
    again, tables = fetch(trust)
    assert (again["id"], again["verified"], list(index_people(tables))) == (late["id"], True, [person, starter])
    assert again["version"] != late["version"]
    trust.run("once", "--json")
    assert fetch(trust)[0] == again


def test_training_has_the_answers_of_the_persons_page_on_each_night(trust):
    """Only people whose stamps have changed are read again, so each step changes something else that a row rests on."""
    person, other = trust.employ(), trust.employ()
    element = trust.esr.add(other, FIRE, trust.ago(100))
    trust.esr.add(other, SAFEGUARDING, trust.ago(-4))
    mappings = trust.settings["mappings"]
    seen = set()

    def run_night(**options):
        trust.run_nights(**options)
        rows = fetch(trust)[1]["training"]
        seen.update((row["state"], row["in_esr"], row["in_lms"], row["lms_cause"]) for row in rows)
        for key in (person, other):
            subjects = trust.run("people explain", key, "--json")["subjects"]
            shown = {(item["achieved_on"], item["in_esr"], item["in_lms"]) for item in subjects if item["achieved_on"]}
            own = [row for row in rows if row["person_id"] == key]
            words = [[row[name].replace("_", " ").capitalize() for name in ("in_esr", "in_lms")] for row in own]
            assert {(row["achieved_on"], *pair) for row, pair in zip(own, words, strict=True)} == shown

    run_night()
    trust.lms.complete(account(person), "RESUS", trust.clock.today())
    run_night()
    trust.esr.add(person, FIRE, trust.ago(20))
    run_night(lms_is_up=False)
    run_night()
    trust.lms.remove(account(other), "FIRE", trust.ago(100))
    run_night()
    trust.esr.delete(element)
    trust.apply_mappings(mappings=mappings[:1] + mappings[2:])
    run_night()
    trust.lms.delete_account(account(other))
    run_night()
    assert {("future", "yes"), ("counts", "sent"), ("removed_in_esr", "no")} <= {item[:2] for item in seen}
    assert {"lms_down", "lost"} <= {item[3] for item in seen}
