"""``people.minimise``: what is stored of people outside a restriction, and what happens when they move into it."""

import json
from datetime import date
from functools import partial

import pytest

from shared.messaging.consumer import Consumer
from tests.e2e import feed, story
from tests.e2e.trusts import FILES_LMS, open_lms, write_settings
from tests.support.cli import run_cli
from tests.support.personal_data import connect_to_folder, search_tables
from tests.support.waiting import run_in_thread

pytestmark = pytest.mark.usefixtures("reused_database")

VPD = "991"
INSIDE, MOVER, OUTSIDE, TWO_POSTS, NO_POST, JOINS_LATER = range(1, 7)


def build_person(key):
    return feed.person(key, last_name=f"Surname{key}x", date_of_birth=f"197{key}-05-17")


def list_values(*people):
    return [value for key in people for value in (f"Surname{key}x", f"QQ{key:06}A", f"197{key}-05-17", f"Grade{key}x")]


def build_post(key, organisation, **columns):
    return feed.assignment(key, organisation_id=organisation, grade=f"Grade{key}x", **columns)


@pytest.mark.parametrize(
    "restriction", [{"include": {"organisations": ["10"]}}, {"exclude": {"organisations": ["20"]}}]
)
def test_only_scope_is_stored_until_a_full_file_follows_a_move(tmp_path, monkeypatch, restriction):
    # Each record is handled before the next arrives, as in a large file.
    monkeypatch.setattr("shared.messaging.consumer.Consumer", partial(Consumer, batch=1))
    write_settings(tmp_path, {VPD: {"people": restriction | {"minimise": True}}})

    def run_night(number, records, *, full):
        day = date(2026, 3, 1 + number)
        story.put(
            tmp_path, VPD, feed.name(VPD, day, number, full=full), feed.feed(VPD, day, number, records, full=full)
        )
        report = json.loads(run_cli("once", tmp_path, "--now", f"{day}T06:00", "--json", code=None).stdout)["trusts"][
            VPD
        ]
        assert all(file["adds_up"] for file in report["files"])
        return {(issue["what"], issue["number"]) for issue in report["needs_somebody"]}

    def search(*people):
        with connect_to_folder(tmp_path) as url:
            return run_in_thread(search_tables(url, list_values(*people)))

    def list_accounts():
        return {account["lastname"] for account in open_lms(tmp_path, VPD).accounts()}

    people = [build_person(key) for key in range(1, 7)]
    posts = [
        build_post(INSIDE, "10"),
        build_post(OUTSIDE, "20"),
        build_post(TWO_POSTS, "20"),
        build_post(TWO_POSTS, "10", assignment_id="2", primary_assignment="N"),
        build_post(JOINS_LATER, "20", effective_end="2026-03-02"),
        build_post(JOINS_LATER, "10", effective_start="2026-03-03"),
    ]
    assert run_night(1, [*people, *posts, build_post(MOVER, "20")], full=True) == set()
    assert search(MOVER, OUTSIDE, NO_POST) == {}
    assert list_accounts() == {"Surname1x", "Surname4x"}

    assert run_night(2, [build_post(MOVER, "10")], full=False) == {("full-file-needed", 1)}
    assert list_accounts() == {"Surname1x", "Surname4x", "Surname6x"}

    assert run_night(3, [*people, *posts, build_post(MOVER, "10")], full=True) == set()
    assert list_accounts() == {"Surname1x", "Surname2x", "Surname4x", "Surname6x"}
    assert search(OUTSIDE, NO_POST) == {}
    assert search(MOVER)["people.facts"] == set(list_values(MOVER))


def test_minimised_people_keep_their_state_for_erasure_and_for_a_wider_restriction(tmp_path):
    def configure(*organisations):
        people = {"include": {"organisations": list(organisations)}, "minimise": True}
        write_settings(tmp_path, {VPD: FILES_LMS | {"people": people, "retention": {"leavers_days": 30}}})

    def run(*arguments, now="2026-03-02T06:00"):
        result = run_cli(*arguments, "--now", now, code=None)
        assert result.exit_code < 2, result.stderr
        return result.stdout

    day, leaver = (
        date(2026, 3, 2),
        feed.person(MOVER, system_person_type="EX_EMP", actual_termination_date="2026-02-27"),
    )
    records = [build_person(OUTSIDE), leaver, build_post(OUTSIDE, "20"), build_post(MOVER, "20")]
    records += [build_person(INSIDE), build_post(INSIDE, "10")]
    story.put(tmp_path, VPD, feed.name(VPD, day, 1, full=True), feed.feed(VPD, day, 1, records, full=True))
    configure("10")
    run("once", tmp_path)
    assert "Cannot be erased" in run("people", "erase", tmp_path, OUTSIDE)
    assert "Leavers: 1 past" in run("people", "retention", tmp_path, now="2026-04-02T06:00")
    configure("10", "20")
    assert json.loads(run("people", "restriction", "show", tmp_path))["effect"] == {
        "out_of_scope to in scope after a full file": {"people": 1, "person_ids": [str(OUTSIDE)]}
    }
