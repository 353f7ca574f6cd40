"""Whom a name or number means, by route, page and command, among people whose numbers clash."""

import asyncio
import codecs
import json
import re
from datetime import date

import pytest

from esrbridge.local_client import create_local_client
from shared.catalogue import list_operations
from shared.common.credentials import FOLDER, use_credential
from shared.contracts.administration import console, dead_letters
from shared.contracts.rights import Right
from shared.contracts.staff import erasure, people
from shared.contracts.staff.lookup import PERSON_PARAMETERS, TakesPerson
from shared.contracts.training import competency
from shared.network.service_client import RefusedError
from tests.e2e import feed, story
from tests.e2e.erasure_story import LEFT, REASON, VPD, Trust, achievement
from tests.e2e.trusts import open_folder, write_settings
from tests.service.console.guarded_bridge import SHARED, WARD, get_holder, get_token, open_guarded_bridge, send
from tests.support.cli import run_cli
from tests.support.embedded import reuse_database

MYRTLE, MERGED, CLASH, STRANGER, PARKED = 9000721, 9000722, 29000723, 29000721, 9000999
"""``CLASH`` is the employee number of 9000723. ``STRANGER`` is Myrtle's, and the ID in someone's failed record."""
HER = {"first_name": "Myrtle", "middle_names": "Zoë", "last_name": "O'Mockley", **LEFT}
INVALID = {"effective_start": "2001-02-03"}
RECORDS = [
    ("CDA", {"competence_id": "301", "competence_name": story.FIRE, "date_from": "2000-01-01"}),
    feed.person(MYRTLE, **HER, employee_number="00412345", effective_start="2010-01-04", effective_end="2020-01-05"),
    feed.person(MYRTLE, **HER, applicant_number="A77"),
    feed.assignment(MYRTLE, assignment_number="29000721-2", system_assignment_status="TERM_ASSIGN"),
    feed.person(MERGED, **HER, ni_number=feed.person(MYRTLE)[1]["ni_number"]),
    feed.person(9000723, first_name="Sam", last_name="Twin"),
    feed.assignment(9000723, organisation_id=WARD),
    feed.person(CLASH, first_name="Sam", last_name="Twin", date_of_birth="1990-02-02"),
    feed.assignment(CLASH),
    feed.person(STRANGER, first_name="Stan", last_name="Strangeways", employee_number="555", **INVALID),
    feed.person(9000888, first_name="Tia", last_name="Typo", employee_number=str(STRANGER), **INVALID),
    achievement(MYRTLE),
    achievement(MYRTLE, day="2001-02-03"),
    achievement(PARKED),
]


async def load(bridge):
    trust = Trust(bridge, "", bridge.clock)
    await trust.deliver(RECORDS, full=True)
    await trust.client.call(people.DECIDE_DUPLICATE.at(VPD, MYRTLE, MERGED), decision="same", **REASON)
    await trust.register("first.csv", "V-1", "2025-12-31")
    return trust


@pytest.fixture
async def client(tmp_path):
    with reuse_database(write_settings(tmp_path, {VPD: {}})):
        async with open_folder(tmp_path, now="2026-03-02T06:00") as bridge:
            with use_credential(FOLDER):
                yield (await load(bridge)).client


@pytest.fixture
async def guarded(tmp_path):
    with reuse_database(tmp_path):
        async with open_guarded_bridge(tmp_path) as opened:
            await load(opened.bridge)
            yield opened


async def identify(client, text):
    """Return the person IDs of the person whom the console takes a text for, or those that it offers."""
    try:
        return " ".join((await client.call(erasure.PREVIEW_ERASURE.at(VPD), who="a test", person_id=text)).person_ids)
    except RefusedError as error:
        return sorted(re.findall(r"^  id:(\S+)", error.detail, re.MULTILINE)) or error.status


async def test_each_way_to_write_a_person_means_one_person_a_choice_or_nobody(client):
    her = f"{MYRTLE} {MERGED}"
    names = ["Myrtle O'Mockley", " o\u2019mockley,  MYRTLE ", "Myrtle Zoe Omockley", "O Mockley Myrtle"]
    numbers = [MYRTLE, MERGED, f"{VPD}-{MYRTLE}", f"{MYRTLE}.0", "412345", "'00412345", "a77", "29000721-2"]
    qualified = [f"employee:{STRANGER}", f"Employee: 0{STRANGER}", f"{VPD}-employee:{STRANGER}", f"ID:{MYRTLE}"]
    expected = dict.fromkeys(map(str, (*names, *numbers, *qualified)), her) | {
        str(CLASH): [str(CLASH), "9000723"],
        "Sam Twin": [str(CLASH), "9000723"],
        f"id:{CLASH}": str(CLASH),
        f"employee:{CLASH}": "9000723",
        str(STRANGER): [str(STRANGER), str(MYRTLE)],
        f"id:{STRANGER}": str(STRANGER),
        "555": str(STRANGER),
        str(PARKED): str(PARKED),
        "v-1": "N-V-1",
        "n-v-1": "N-V-1",
        **{text: [str(MYRTLE)] for text in ("Omockley", "Myrtle Omockly", "M Omockley", "Zoe Omockley")},
        **dict.fromkeys(("9000720", f"employee:{MYRTLE}", f"992-{MYRTLE}", "No Body", " ", "%", "id:", "0"), 404),
    }
    assert {text: await identify(client, text) for text in expected} == expected


async def test_her_export_search_and_erasure_have_her_failed_records_and_no_strangers(client):
    async def list_types(staff):
        return sorted(letter.type for letter in await client.call(dead_letters.LIST_LETTERS.at(VPD), staff=staff))

    everyones = await list_types("")
    export = await client.call(console.EXPORT_PERSON.at(VPD), person_id="Myrtle O'Mockley", **REASON)
    text = json.dumps(export.to_json())
    assert ("Strangeways" in text, "Typo" in text, "competency_element.upsert" in text) == (False, False, True)
    assert await list_types("412345") == ["competency_element.upsert", "person.upsert"]  # the second has her number too
    assert await list_types("555") == ["person.upsert"]
    assert await client.call(competency.LIST_DECISIONS.at(VPD, STRANGER)) != []  # competency knows no stranger

    for unclear in ("Omockley", str(STRANGER)):
        with pytest.raises(RefusedError, match="nothing was done"):
            await client.call(erasure.ERASE_PERSON.at(VPD), person_id=unclear, force=True, **REASON)
    await client.call(erasure.ERASE_PERSON.at(VPD), person_id=f"employee:{STRANGER}", force=True, **REASON)
    assert (
        await list_types("")
        == [kind for kind in everyones if kind != "competency_element.upsert"]
        == ["person.upsert"] * 2
    )


async def test_a_replaced_employee_number_is_still_hers_until_someone_else_has_it(tmp_path):
    with reuse_database(write_settings(tmp_path, {VPD: {}})):
        async with open_folder(tmp_path, now="2026-03-02T06:00") as bridge:
            trust = await load(bridge)

            async def list_numbers():
                records = await trust.client.call(erasure.GET_RECORDS.at(VPD), person_id="id:9000723")
                return records.numbers.employee_numbers

            for number in ("777", "778"):
                await trust.deliver([feed.person(9000723, employee_number=number)])
            assert (await identify(trust.client, "0777"), await list_numbers()) == (
                "9000723",
                [str(CLASH), "777", "778"],
            )
            await trust.deliver([feed.person(9000724, employee_number="777")])
            assert await identify(trust.client, "employee:777") == ["9000723", "9000724"]
            assert await list_numbers() == [str(CLASH), "778"]


async def test_a_deleted_assignment_whose_id_is_her_person_id_is_not_hers(tmp_path):
    with reuse_database(write_settings(tmp_path, {VPD: {}})):
        async with open_folder(tmp_path, now="2026-03-02T06:00") as bridge:
            trust = await load(bridge)
            await trust.deliver([("ASD", {"assignment_id": str(MYRTLE)})])
            export = await trust.client.call(console.EXPORT_PERSON.at(VPD), person_id=str(MYRTLE), **REASON)
            assert "deletions" not in [section.name for service in export.services for section in service.sections]


async def test_an_erased_person_is_reached_by_their_id(tmp_path):
    with reuse_database(write_settings(tmp_path, {VPD: {}})):
        async with open_folder(tmp_path, now="2026-03-02T06:00") as bridge:
            await (await load(bridge)).erase("V-1")
            await bridge.until_idle()
            client = create_local_client(bridge)
            assert (await client.call(erasure.GET_PROGRESS.at(VPD), person_id="v-1")).erased_on == date(2026, 3, 2)
            await client.call(erasure.READMIT_PERSON.at(VPD), person_id=f"{VPD}-N-V-1", **REASON)
            assert await identify(client, "V-1") == 404


def list_person_fields(operation):
    return [name for name, field in operation.request.model_fields.items() if TakesPerson() in field.metadata]


def test_every_field_that_is_named_for_a_person_is_looked_up():
    unresolved = {
        (operation.path.rpartition("/")[2], name)
        for operation in list_operations()
        for name in {"person", "person_id", "staff"}.intersection(operation.fields)
        if name not in list_person_fields(operation)
    }
    assert not unresolved


async def test_every_route_that_takes_a_person_refuses_nobody_and_offers_a_choice(guarded):
    tried = 0
    for operation in list_operations():
        fields = list_person_fields(operation)
        if operation.right is Right.INTERNAL or not (
            fields or any(f"{{{name}}}" in operation.path for name in PERSON_PARAMETERS)
        ):
            continue
        role = "learning manager" if operation.right is Right.EXEMPT else "operator"
        role = "auditor" if operation.right is Right.AUDIT else role
        for text, status, code in (("404404", 404, "NO_SUCH_PERSON"), (str(CLASH), 409, "UNCLEAR_PERSON")):
            filled = re.sub(r"\{(person_id|one|other)\}", text, operation.path)
            addressed = type(operation)(operation.service, operation.method, filled, operation.request, object)
            response = await send(
                guarded.connect(get_token(role)), addressed, get_holder(role), **dict.fromkeys(fields, text)
            )
            assert (response.status_code, response.json()["detail"].partition(":")[0]) == (status, code), filled
        tried += 1
    assert tried >= 18


async def test_a_service_looks_up_by_itself_and_a_choice_shows_only_what_the_caller_may_see(guarded):
    base = f"/v1/trusts/{VPD}/people"
    service = guarded.connect(SHARED, "competency")
    assert (await service.get(f"{base}/412345/decisions")).json() != []
    assert "Sam Twin" in (await service.get(f"{base}/{CLASH}/decisions")).text
    assert (await guarded.connect(get_token("operator")).get(f"{base}/id:{CLASH}/decisions")).json() == []

    assert "Sam Twin" in (await guarded.connect(get_token("help desk")).get(f"{base}/{CLASH}/profile")).text
    choice = await guarded.connect(get_token("auditor")).get(f"/v1/trusts/{VPD}/audit", params={"person": CLASH})
    assert (choice.status_code, "9000723" in choice.text, "Twin" in choice.text) == (409, False, False)
    manager = guarded.connect(get_token("manager"))
    for text in (CLASH, "Sam Twin"):
        assert (await manager.get(f"{base}/{text}/profile")).json()["person_id"] == "9000723"
    nobody = (await manager.get(f"{base}/404404/profile")).json()
    for text in (f"id:{CLASH}", MYRTLE, "Omockley", PARKED):
        assert (await manager.get(f"{base}/{text}/profile")).json() == nobody


async def test_each_search_form_offers_a_choice_and_takes_the_answer(guarded):
    browser, csrf = await guarded.sign_in("operator")
    browser.follow_redirects = True
    forms = {"dead-letters": "staff", "completions": "staff", "matches": "staff", "person": "number"}
    for page, field in (forms | {"erasure/preview": "person"}).items():
        url = f"/trusts/{VPD}/{page}"
        choice = await browser.post(url, data={"csrf": csrf, field: str(CLASH)})
        offered = re.findall(rf'name="{field}" value="([^"]+)"', choice.text)
        assert (choice.status_code, sorted(offered)) == (409, [f"id:{CLASH}", "id:9000723"]), page
        for text in (*offered, "o'mockley, myrtle"):
            assert (await browser.post(url, data={"csrf": csrf, field: text})).status_code == 200, page
        assert (await browser.post(url, data={"csrf": csrf, field: "404404"})).status_code in (404, 422), page
    found = await browser.post(f"/trusts/{VPD}/people", data={"csrf": csrf, "text": "412345"})
    (link,) = re.findall(rf'href="(/trusts/{VPD}/people/[0-9a-f]{{32}})"', found.text)
    assert "Myrtle" in (await browser.get(link)).text

    for form in ("csv", "html", "json"):
        page = await browser.post(
            f"/trusts/{VPD}/person/file", data={"csrf": csrf, "person": str(PARKED), "why": "asked", "as": form}
        )
        body = {"who": "operator", "why": "asked", "person_id": str(PARKED), "format": form}
        route = await guarded.connect(get_token("operator")).post(f"/v1/trusts/{VPD}/people/file", json=body)
        assert (page.status_code, page.content) == (200, route.content)


async def test_a_mistyped_trust_is_an_error_on_every_route_of_every_service(tmp_path):
    with reuse_database(tmp_path):
        async with open_guarded_bridge(tmp_path) as guarded:
            for operation in list_operations():
                if "{vpd}" not in operation.path or operation.is_decision:
                    continue
                services = {operation.service or "people", "console"}
                for service in services - ({"console"} if operation.right is Right.INTERNAL else set()):
                    response = await send(guarded.connect(SHARED, service), operation, "a test", vpd="919")
                    assert response.status_code == 404, (service, operation.path)


def test_commands_exit_with_1_unless_it_is_clear_who_is_meant_and_write_the_format_of_the_file(tmp_path):
    async def prepare():
        async with open_folder(tmp_path, now="2026-03-02T06:00") as bridge:
            await load(bridge)

    with reuse_database(write_settings(tmp_path, {VPD: {}})):
        asyncio.run(prepare())
        assert json.loads(run_cli("mappings", "explain", tmp_path, "412345").stdout) != []
        for command, *options in (
            ("mappings explain",),
            ("people show",),
            ("people explain",),
            ("people file", "--why", "asked"),
            ("people erase",),
            ("accounts show",),
            ("dead list", "--staff"),
            ("accounts decisions", "--subject"),
            ("reconciliation overwritten",),
        ):
            arguments = (*command.split(), tmp_path, *options)
            assert "NO_SUCH_PERSON" in run_cli(*arguments, "404404", code=1).stderr
            choice = run_cli(*arguments, CLASH, code=1)
            assert ("id:9000723  Sam Twin" in choice.stderr, choice.stdout) == (True, "")
            for text, code in (("Twin", "UNCLEAR_PERSON"), ("404404", "NO_SUCH_PERSON")):
                refusal = run_cli(*arguments, text, "--json", code=1)
                assert json.loads(refusal.stdout) == {"code": code, "detail": refusal.stderr.strip().partition(": ")[2]}

        export = ("people", "file", tmp_path, "Myrtle O'Mockley", "--why", "asked", "--output")
        for name, start in (("sar.HTML", b"<!DOCTYPE html>"), ("sar.csv", codecs.BOM_UTF8), ("sar.json", b"{")):
            run_cli(*export, tmp_path / name)
            assert (tmp_path / name).read_bytes().lstrip().startswith(start)
        assert "must end in .html" in run_cli(*export, tmp_path / "sar.pdf", code=2).stderr
        assert "Leave one out" in run_cli(*export, tmp_path / "other.json", "--format", "csv", code=2).stderr
        assert not list(tmp_path.glob("*.pdf"))
