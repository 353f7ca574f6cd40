"""An invented trust gets the same jobs, managers and board pack from each source of posts."""

import json

import pytest

from sandbox.esr.system import SandboxEsr
from shared.contracts.reporting.board import GET_PACK
from shared.esr.reader import read_records
from tests.dialects.posts import FIRST_DAY, WITH_GO, WITH_JOBS, WITH_LIST, PostTrust
from tests.e2e import feed, story
from tests.e2e.trusts import open_folder, write_settings

TRUSTS = {"901": WITH_JOBS, "902": WITH_LIST, "903": WITH_GO}
TODAY = str(FIRST_DAY)


def generate_records(folder):
    """Leave out what the example dialect states differently or not at all: applicants and requirements."""
    esr = SandboxEsr(folder / "esr.sqlite", "901")
    esr.populate(150, FIRST_DAY)
    esr.write_full(folder / "generated", FIRST_DAY)
    [path] = (folder / "generated").iterdir()
    layouts = {routing: code for code, routing in feed.PROFILE.routing.items()}
    records = [(layouts[line.routing], line.fields) for line in read_records(path, feed.PROFILE) if line.routing]
    applicants = {fields["person_id"] for _, fields in records if fields.get("assignment_type") == "A"}
    managers = {}
    for post in (fields for code, fields in records if code == "ASA" and fields["person_id"] not in applicants):
        manager = managers.setdefault(post["organisation_id"], post)
        post.update(supervisor_person_id=manager["person_id"], supervisor_assignment_id=manager["assignment_id"])
    return [
        (code, fields)
        for code, fields in records
        if fields.get("person_id") not in applicants and fields.get("competency_type") != "REQUIREMENT"
    ]


def build_list(records):
    """Report today's assignments by names and numbers, without any of ESR's IDs."""

    def index(layout, key):
        return {fields[key]: fields for code, fields in records if code == layout}

    people, assignments = index("PRA", "person_id"), index("ASA", "assignment_id")
    organisations, positions = index("ORA", "organisation_id"), index("POA", "position_id")
    for code, post in records:
        if code != "ASA" or not post["effective_start"] <= TODAY <= post.get("effective_end", TODAY):
            continue
        branch = [organisations[post["organisation_id"]]]
        while parent := branch[0].get("parent_organisation_id"):
            branch.insert(0, organisations[parent])
        position = positions[post["position_id"]]
        yield {
            "assignment_number": post["assignment_number"],
            "primary": post["primary_assignment"],
            **{f"level_{depth}": unit["organisation_name"] for depth, unit in enumerate(branch, start=1)},
            "position": position["position_name"],
            "staff_group": position["job_staff_group"],
            "job_role": position["job_role"],
            "pay_scale": post.get("grade"),
            "category": post.get("assignment_category"),
            "status": post["user_assignment_status"],
            "start": post.get("earliest_assignment_start", post["effective_start"]),
            "manager_employee_number": people.get(post.get("supervisor_person_id"), {}).get("employee_number"),
            "manager_assignment_number": assignments.get(post.get("supervisor_assignment_id"), {}).get(
                "assignment_number"
            ),
        }


def describe_jobs(trust):
    items = {item["idnumber"]: item for item in trust.lms.hierarchy()}
    jobs = {job["idnumber"]: job for job in trust.lms.jobs()}

    def name(key):
        return [items[key]["full_name"], *name(items[key]["parent"])] if key else []

    described = [
        job
        | {"idnumber": "", "organisation": name(job["organisation"]), "position": name(job["position"])}
        | {"manager_job": job["manager_job"] and name(jobs[job["manager_job"]]["position"])}
        for job in jobs.values()
    ]
    return sorted(json.dumps(job).replace(f"{trust.vpd}-", "") for job in described)


async def describe_pack(trust):
    text = json.dumps((await trust.client.call(GET_PACK.at(trust.vpd))).to_json(), indent=0)
    for item in trust.lms.hierarchy():
        text = text.replace(json.dumps(item["idnumber"].removeprefix(f"{trust.vpd}-")), json.dumps(item["full_name"]))
    return text.replace(f'{trust.vpd}"', '"').splitlines()


@pytest.mark.usefixtures("reused_database")
async def test_each_source_gives_the_same_jobs_managers_and_board_pack(tmp_path):
    records = generate_records(tmp_path)
    rows = list(build_list(records))
    folder = write_settings(tmp_path / "bridge", TRUSTS)
    async with open_folder(folder, now=f"{TODAY}T19:00") as bridge:
        own, listed, with_go = (PostTrust(bridge, vpd) for vpd in TRUSTS)
        story.put(
            folder, "901", feed.name("901", FIRST_DAY, 1, full=True), feed.feed("901", FIRST_DAY, 1, records, full=True)
        )
        listed.put_feed(records)
        listed.put_list(rows)
        await listed.choose({fact for row in rows for fact in row})
        with_go.put_feed(records)
        with_go.put_feed(records, "esr-go-gdw")
        await bridge.until_idle()

        assert sum(bool(job["manager"]) for job in own.lms.jobs()) > 100
        for trust in (with_go, listed):
            assert describe_jobs(trust) == describe_jobs(own)
            assert await describe_pack(trust) == await describe_pack(own)
            assert await trust.run() == await own.run()
