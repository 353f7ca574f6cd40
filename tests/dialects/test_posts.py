"""What the LMS holds as staff lists and GO files come, go wrong and are corrected."""

import asyncio

import pytest

from services.ingest.posts.staff_lists import StaffListSource
from services.ingest.posts.store import save_register
from shared.contracts.feeds import ingest
from shared.contracts.staff import erasure
from shared.contracts.staff.posts import GET_POST_COVERAGE
from tests.dialects.posts import FIRST_DAY, REASON, WITH_GO, WITH_LIST, PostTrust
from tests.e2e import feed
from tests.e2e.trusts import open_folder, perform_file_action, write_settings
from tests.support.embedded import reuse_database
from tests.support.personal_data import search_tables

VPD = "901"
STAFF = range(1, 21)
FACTS = ("assignment_number", "level_1", "organisation", "position", "status", "start", "manager_employee_number")
SALARY = "48526.19"
"""Its digits alone could occur in a checksum or a time."""


def number(person):
    return str(7_310_000 + person)


def employee(person, **columns):
    return feed.person(person, employee_number=f"0{number(person)}", date_of_birth=f"{1950 + person}-01-01", **columns)


def row(person, ward="Ward A", suffix="", manager=1, **cells):
    values = (number(person) + suffix, "Medicine", ward, "Nurse", "Active Assignment", "06/01/2020", number(manager))
    return dict(zip(FACTS, values, strict=True)) | {"Salary": SALARY} | cells


def list_jobs(trust, person):
    jobs = trust.lms.jobs(f"{VPD}-{person}")
    return sorted(f"{job['organisation']} {job['manager']}".replace(f"{VPD}-", "").strip() for job in jobs)


@pytest.fixture
async def trust(tmp_path, request):
    write_settings(tmp_path, {VPD: getattr(request, "param", WITH_LIST)})
    with reuse_database(tmp_path) as server:
        async with open_folder(tmp_path, now=f"{FIRST_DAY}T19:00") as bridge:
            trust = PostTrust(bridge, VPD)
            trust.url, trust.folder = server.url, tmp_path
            trust.put_feed(map(employee, STAFF))
            yield trust


async def start(trust, rows):
    await trust.choose(FACTS)
    trust.put_list(rows)
    return await trust.run()


async def test_lists_move_people_but_never_hire_or_suspend_them(trust):
    others = [row(person) for person in STAFF[5:]] + [row(1)]
    assert await start(trust, [*others, row(2), row(2, "Bank", "-2"), row(3), row(4), row(5)]) == {}
    assert list_jobs(trust, 2) == ["bank 1", "ward-a 1"]

    trust.set_day(1)
    trust.put_list([*others, row(2), row(3, "Ward B", manager=21), row(4, status="Terminated"), row(21, "Ward B")])
    assert await trust.run() == {
        "posts-unmatched unknown-number": 1,
        "posts-unmatched unknown-manager": 1,
        "posts-unmatched no-row": 2,
    }
    assert [list_jobs(trust, person) for person in (2, 3, 4, 5)] == [["ward-a 1"], ["ward-b"], [], ["ward-a 1"]]
    assert [account["suspended"] for account in trust.lms.accounts()] == [False] * 20
    coverage = await trust.client.call(GET_POST_COVERAGE.at(VPD))
    assert [(item.line, item.employee_number) for item in coverage.unmatched_rows] == [(21, number(21))]
    assert [person.person_id for person in coverage.unlisted] == ["4", "5"]

    trust.put_feed([employee(21), employee(22, hire_date="2026-03-03")])
    assert await trust.run() == {"posts-unmatched no-row": 2}
    assert [list_jobs(trust, person) for person in (3, 21)] == [["ward-b 21"], ["ward-b 1"]]
    assert (await trust.get_file("staff (2).csv"))["accounted"]["parked"] == 0

    trust.put_list([*others, row(2), row(2, "Bank", "-2"), *map(row, (3, 4, 21, 22)), row(5, "#N/A")])
    assert await trust.run() == {"posts-unmatched unreadable-row": 1, "posts-unmatched no-row": 1}
    assert [list_jobs(trust, person) for person in (2, 3, 5)] == [["bank 1", "ward-a 1"], ["ward-a 1"], ["ward-a 1"]]

    trust.put_feed([employee(6, actual_termination_date="2026-03-02")])  # the day's second file, after a list
    await trust.run()
    assert trust.lms.account(f"{VPD}-6")["suspended"]
    assert await search_tables(trust.url, [SALARY]) == {}


async def test_a_doubtful_list_is_not_applied_and_the_next_replaces_it(trust):
    everyone = [row(person) for person in STAFF]
    trust.put_list(everyone[:10], "first.csv")
    assert await trust.run() == {"file-quarantined F022": 1}
    await trust.choose(FACTS[:2])
    assert await trust.run() == {"file-held F023": 1}
    trust.put_list(everyone)
    assert await trust.run() == {}
    await trust.choose(FACTS)
    assert await trust.run() == {}
    jobs = trust.lms.jobs()
    assert list_jobs(trust, 2) == ["ward-a 1"]

    trust.put_list([cells | {"manager_employee_number": ""} for cells in everyone], "emptied.csv")
    trust.put_list([{key.replace("position", "Post"): cells[key] for key in cells} for cells in everyone], "new.csv")
    trust.put_list([row(person, "Ward B") for person in STAFF[:10]], "filtered.csv")
    trust.put_list(everyone)  # as from an export that is stuck
    trust.set_day(15)
    assert await trust.run() == {"file-held F023": 2, "file-quarantined L002": 1, "posts-stale": 1}
    assert "'position'" in (await trust.get_file("new.csv"))["reason"]
    assert trust.lms.jobs() == jobs

    await perform_file_action(trust, "release", "filtered.csv")
    assert await trust.run() == {"posts-unmatched no-row": 10}
    assert [list_jobs(trust, person) for person in (10, 11)] == [["ward-b 1"], []]

    earlier = (trust.folder / VPD / "from-posts/staff.csv").read_bytes()
    await trust.client.upload(ingest.UPLOAD_FILE.at(VPD), earlier, name="staff.csv", origin="posts")
    assert await trust.run() == {}
    assert trust.lms.jobs() == jobs


async def test_a_list_may_omit_many_leavers_and_cannot_bring_back_an_erased_one(trust):
    everyone = [row(person, manager=20, manager_assignment_number=number(20)) for person in STAFF]
    await trust.choose([*FACTS, "manager_assignment_number"])
    trust.put_list([*everyone, row(77)])
    await trust.run()
    trust.set_day(1)
    trust.put_feed(employee(person, actual_termination_date="2026-03-02") for person in STAFF[12:])
    trust.put_list(everyone[:12])
    assert await trust.run() == {"posts-unmatched unknown-manager": 12}
    assert (await trust.get_file("staff (2).csv"))["status"] == "complete"
    assert await search_tables(trust.url, [number(77)]) == {}

    await trust.client.call(erasure.ERASE_PERSON.at(VPD), person_id="20", **REASON)
    await trust.run()
    assert await search_tables(trust.url, [number(20)]) == {}
    trust.put_list(everyone)
    assert not [issue for issue in await trust.run() if issue.startswith("posts")]
    assert await search_tables(trust.url, [number(20)]) == {}


async def test_a_ward_keeps_its_id_through_a_missing_register_a_growing_namesake_and_a_move(trust):
    def put_list(acute, division="Community"):
        wards = [row(person, "Therapies", level_1="Acute" if person in acute else division) for person in STAFF[:4]]
        trust.put_list([*wards, *map(row, STAFF[4:])])

    await trust.choose(FACTS)
    put_list(acute=[4])
    await trust.run()
    acute = list_jobs(trust, 4)
    async with trust.bridge.components["ingest"].work.unit() as uow:
        await save_register(uow.connection, VPD, {})

    for division in ("Community", "Out of Hospital"):
        put_list(acute=[3, 4], division=division)
        assert await trust.run() == {}
        assert [list_jobs(trust, person) for person in (2, 3, 4)] == [["therapies 1"], acute, acute]


async def test_a_circle_of_managers_is_reported_and_left_out_until_it_is_opened(trust):
    def put_list(managers):
        trust.put_list([row(person, manager=managers.get(person, 1)) for person in STAFF])

    def list_managers():
        return [job.removeprefix("ward-a").strip() for person in (2, 3, 4) for job in list_jobs(trust, person)]

    await trust.choose(FACTS)
    put_list({2: 3, 3: 4, 4: 2})
    assert await trust.run() == {"posts-unmatched manager-circle": 3}
    assert list_managers() == ["", "", ""]
    coverage = await trust.client.call(GET_POST_COVERAGE.at(VPD))
    assert [(item.line, item.employee_number) for item in coverage.circular_rows] == [
        (person + 1, f"0{number(person)}") for person in (2, 3, 4)
    ]
    assert [item.line for item in coverage.self_managed_rows] == [2]

    put_list({2: 3, 3: 4, 4: 4})
    assert await trust.run() == {}
    assert list_managers() == ["3", "4", ""]

    put_list({2: 3, 3: 4, 4: 2})
    assert await trust.run() == {"posts-unmatched manager-circle": 3}
    assert list_managers() == ["3", "4", ""]


def assignment(person, **columns):
    facts = {"assignment_number": f"0{number(person)}", "organisation_id": "50", "supervisor_person_id": "1"}
    return feed.assignment(person, **facts | columns)


@pytest.mark.parametrize("trust", [WITH_GO], indirect=True)
async def test_a_go_feed_supplies_only_posts_in_its_own_order(trust):
    ward = ("ORA", {"organisation_id": "50", "organisation_name": "Ward A", "effective_from": "2000-01-01"})
    trust.put_feed([ward, employee(2, last_name="Elsewhere"), *map(assignment, STAFF)], "esr-go-gdw")
    assert await trust.run() == {}

    trust.set_day(1)
    changes = [employee(21), assignment(21), ("PRD", {"person_id": "2"}), ("ASD", {"assignment_id": "40000003"})]
    late = trust.put_feed(changes, "esr-go-gdw")
    hidden = late.rename(trust.folder / late.name)
    early = trust.put_feed([assignment(4, supervisor_person_id="2")], "esr-go-gdw")
    await trust.run()
    assert (await trust.get_file(early.name))["code"] == "F006"
    hidden.rename(late)
    assert await trust.run() == {"posts-unmatched unknown-number": 1, "posts-unmatched no-row": 1}
    assert [account["suspended"] for account in trust.lms.accounts()] == [False] * 20

    trust.put_feed([employee(21)])
    await trust.run()
    assert [list_jobs(trust, person) for person in (2, 3, 4, 21)] == [["50 1"], [], ["50 2"], ["50 1"]]
    assert await search_tables(trust.url, ["Elsewhere"]) == {}


async def test_columns_that_are_saved_while_a_list_is_being_checked_apply_to_it(trust, monkeypatch):
    loop, check = asyncio.get_running_loop(), StaffListSource.check

    def check_then_choose(*arguments):
        result = check(*arguments)
        asyncio.run_coroutine_threadsafe(trust.choose(FACTS), loop).result()
        return result

    monkeypatch.setattr(StaffListSource, "check", check_then_choose)
    trust.put_list([row(person) for person in STAFF])

    assert await trust.run() == {}
    assert list_jobs(trust, 2) == ["ward-a 1"]
