"""The tables and the feed over HTTP, behind the console's guard."""

import csv
import io
from datetime import timedelta

import pytest

from services.console.warehouse import store
from services.console.warehouse.drafts import Draft
from services.console.warehouse.reading import NightTable
from services.console.warehouse.saving import save_draft
from services.console.warehouse.store import StampedRows
from shared.contracts.warehouse.sources import NightState
from shared.errors import DecisionError
from shared.events import Person
from shared.platform.erasure import register
from shared.platform.erasure.rules import Tombstone
from shared.warehouse.packing import pack
from shared.warehouse.people import build_person_rows
from tests.service.console.guarded_bridge import get_token, open_guarded_bridge

URL = "/v1/trusts/991"


@pytest.fixture
async def site(tmp_path):
    async with open_guarded_bridge(tmp_path) as guarded:
        yield guarded


def get_engine(site):
    return site.bridge.components["console"].work.engine


async def draft_set(site, *people, vpd="991"):
    async with get_engine(site).begin() as connection:
        previous = (await store.load_newest_sets(connection, [vpd])).get(vpd)
    night = NightState(file_no=1, is_checked=True, doubts=[])
    draft = Draft(site.bridge.config.trust(vpd), site.bridge.clock.today(), night, previous)
    for person in people:
        for name, rows in build_person_rows(person).items():
            draft.changes[name][person.person_id] = StampedRows("", pack(rows))
    return draft


async def save(site, draft):
    async with get_engine(site).begin() as connection:
        await save_draft(connection, draft, site.bridge.clock.now())


async def make_set(site, *people, vpd="991"):
    await save(site, await draft_set(site, *people, vpd=vpd))


async def read_rows(client, table):
    response = (await client.get(f"{URL}/tables/latest/{table}.csv")).raise_for_status()
    assert response.headers["content-type"] == "text/csv; charset=utf-8"
    return list(csv.DictReader(io.StringIO(response.content.decode("utf-8-sig"), newline="")))


async def test_a_token_gets_its_own_trust_and_names_only_with_their_right(site):
    await make_set(site, Person("1", "employee", last_name='=Mock"ley,\nZoë'))
    await make_set(site, Person("2", "employee", last_name="Stranger"), vpd="992")
    plain, named = (site.connect(get_token(role)) for role in ("warehouse", "warehouse with names"))

    assert [row["person_id"] for row in await read_rows(plain, "people")] == ["1"]
    assert [row["last_name"] for row in await read_rows(named, "names")] == ["'=Mock\"ley,\nZoë"]
    response = await plain.get(f"{URL}/feed")
    (event,) = response.json()
    assert response.headers["content-type"] == "application/cloudevents-batch+json"
    assert event["source"] == "/esrbridge/991"
    assert "Mock" not in response.text
    assert "Mock" in (await named.get(f"{URL}/feed?reveal=true")).text
    for path in ("tables/latest/names.csv", "tables/latest/%6Eames.csv", "feed?reveal=true", "needs", "tasks"):
        assert (await plain.get(f"{URL}/{path}")).status_code == 403
    assert (await named.get("/v1/trusts/992/tables/latest/people.csv")).status_code == 403
    done = [entry["action"] for entry in await site.list_audit_entries() if entry["outcome"] == "done"]
    assert done == ["feed: read with names", "feed: read", "tables: fetch names", "tables: fetch"]


@pytest.mark.parametrize(
    ("path", "status", "words"),
    [
        ("tables/1999-01-01", 404, "no such set"),
        ("tables/2026-13/people.csv", 404, "no such set"),
        ("tables/latest/staff.csv", 404, "The tables are people, posts"),
        ("tables/latest/people.csv?version=old", 409, "made again"),
        ("feed?after=yesterday", 422, "not the id"),
        ("feed?after=999999999999999999", 422, "not the id"),
    ],
)
async def test_a_mistaken_request_is_told_why(site, path, status, words):
    await make_set(site, Person("1", "employee"))
    response = await site.connect(get_token("warehouse")).get(f"{URL}/{path}")
    assert (response.status_code, words in response.text) == (status, True)


async def test_a_draft_is_stored_once_and_without_whoever_was_erased_meanwhile(site):
    people = (Person("1", "employee"), Person("2", "leaver"))
    first, second = await draft_set(site, *people), await draft_set(site, *people, Person("3", "employee"))
    async with get_engine(site).begin() as connection:
        await register.add(connection, "991", [Tombstone("2", site.bridge.clock.today(), 1, "")], storage=False)
    await save(site, first)
    await save(site, second)

    client = site.connect(get_token("warehouse"))
    assert [row["person_id"] for row in await read_rows(client, "people")] == ["1"]
    assert [event["subject"] for event in (await client.get(f"{URL}/feed")).json()] == ["1"]


async def test_a_download_breaks_off_only_if_its_own_set_is_made_again(site):
    async def read(table):
        return [page async for page in table.iter_packed(["1"])]

    await make_set(site, Person("1", "employee"))
    async with get_engine(site).begin() as connection:
        (night,) = await store.list_sets(connection, "991")
    table = NightTable(site.bridge.readers["console"], "991", "people", night)
    before = await read(table)
    site.bridge.clock.set(site.bridge.clock.now() + timedelta(days=1))
    await make_set(site, Person("1", "leaver"))
    assert await read(table) == before

    site.bridge.clock.set(site.bridge.clock.now() - timedelta(days=1))
    await make_set(site)
    with pytest.raises(DecisionError):
        await read(table)
