"""What a full file ends by omitting a line with a person's details, and what it cannot prolong by repeating."""

from datetime import timedelta

import pytest

from tests.dialects.profiled_site import VPD, Site
from tests.e2e.trusts import open_lms
from tests.support.embedded import reuse_database

DETAILS = {
    "EML": "office_email X(240) O",
    "LVR": "actual_termination_date D O",
    "OFR": "applicant_status X(80) O",
}


def add_details(profile):
    for layout, column in DETAILS.items():
        profile["records"][layout] = ["record_type F(3) M", "person_id X(30) M", column]
        profile["meaning"][layout] = "person.detail"
        for kind in ("GOF", "GOC"):
            profile["kinds"][kind]["records"].append(layout)


def person(number, kind="EMP"):
    return f"PRA~{number}~12/01/2020~~299{number}~~Sample{number}~A~~~~{kind}~~12/01/2020~"


def address(number):
    return f"EML~{number}~p{number}@trust.example"


PEOPLE = [person(number) for number in (1, 2, 3)]
ADDRESSES = [address(number) for number in (1, 2, 3)]


@pytest.fixture
def site(tmp_path):
    with reuse_database(tmp_path):
        site = Site(tmp_path, [VPD])
        site.write_profile(add_details)
        yield site


def list_accounts(site):
    return {int(account["idnumber"][4:]): account for account in open_lms(site.folder, VPD).accounts()}


def list_reachable(site):
    return {number for number, account in list_accounts(site).items() if account["email"].endswith("trust.example")}


def list_open(site):
    return {number for number, account in list_accounts(site).items() if not account["suspended"]}


async def test_omitted_address_goes_and_comes_back(site):
    async with site.open():
        await site.run_nights(PEOPLE + ADDRESSES, PEOPLE + ADDRESSES[1:], is_full=True)
        assert list_reachable(site) == {2, 3}
        await site.run_nights([address(1)])
        assert list_reachable(site) == {1, 2, 3}


@pytest.mark.parametrize(
    "lines",
    [
        pytest.param([*PEOPLE, "LVR~3~01/01/2030"], id="no such lines"),
        pytest.param([*PEOPLE, *ADDRESSES[1:], "LVR~1~31/02/2030"], id="their line failed"),
        pytest.param([*PEOPLE, *ADDRESSES[1:], "EML~~p1@trust.example"], id="anyone's line failed"),
        pytest.param([*PEOPLE[1:], *ADDRESSES[1:]], id="they have left"),
    ],
)
async def test_address_stays_where_the_file_proves_nothing(site, lines):
    async with site.open():
        await site.run_nights(PEOPLE + ADDRESSES, lines, lines, is_full=True)
        await site.run_nights([person(1)])
        assert (list_open(site), list_reachable(site)) == ({1, 2, 3}, {1, 2, 3})


async def test_profile_can_say_that_details_are_left_out(site):
    site.write_profile(add_details, lambda profile: profile["kinds"]["GOF"].update(complete_for=["employees"]))
    async with site.open():
        await site.run_nights(PEOPLE + ADDRESSES, PEOPLE + ADDRESSES[1:], is_full=True)
        assert list_reachable(site) == {1, 2, 3}


async def test_many_omitted_addresses_need_the_next_file_to_agree(site):
    site = Site(site.folder, [VPD], calendar={"absent_percent": 10})
    everyone = range(1, 9)
    people = list(map(person, everyone))
    async with site.open():
        await site.run_nights([*people, *map(address, everyone)], [*people, address(1)], is_full=True)
        assert list_reachable(site) == set(everyone)
        await site.run_nights([*people, address(1)], is_full=True)
        assert list_reachable(site) == {1}


@pytest.mark.parametrize("has_people", [False, True])
async def test_addresses_in_a_kind_of_their_own_speak_only_for_its_people(site, has_people):
    def move_addresses(profile):
        full = profile["kinds"]["GOF"]
        records = ["PRA", "EML"] if has_people else ["EML"]
        profile["kinds"]["GOE"] = full | {"name": full["name"].replace("GOF", "GOE"), "records": records}
        full["records"] = ["PRA", "CDA", "CMA"]

    site.write_profile(add_details, move_addresses)
    async with site.open():
        await site.run_nights(PEOPLE, ADDRESSES)
        await site.run_nights([*PEOPLE[1:], address(3)] if has_people else [address(3)], kind="GOE")
        assert list_reachable(site) == ({1, 3} if has_people else {3})


async def test_omitted_offer_ends_and_omitted_leaving_dates_stay(site):
    applicant = "PRA~4~01/03/2026~~~A4~Sample4~A~~~~APL~~~"
    people = [*PEOPLE, applicant, person(5)]
    async with site.open():
        await site.run_nights([*people, "OFR~4~OFFERED"], ["LVR~1~02/03/2026", "LVR~2~05/03/2026"])
        assert list_open(site) == {2, 3, 4, 5}
        await site.run_nights(*[[*people, "LVR~3~01/01/2030", "OFR~5~WITHDRAWN"]] * 3, is_full=True)
        assert list_open(site) == {3, 5}


async def test_undated_offer_lapses_although_full_files_repeat_it(site):
    def remove_dates(profile):
        profile["records"]["PRA"][2:4] = ["created D I", "closed D I"]
        profile["abilities"]["feed"] = "current_state"

    site.write_profile(add_details, remove_dates)
    lines = [*PEOPLE, "PRA~4~~~~A4~Sample4~A~~~~APL~OFFERED~~"]
    async with site.open():
        await site.run_nights(lines, lines, is_full=True)
        site.bridge.clock.set(site.bridge.clock.now() + timedelta(days=364))
        await site.bridge.until_idle()
        assert list_open(site) == {1, 2, 3, 4}
        site.bridge.clock.set(site.bridge.clock.now() + timedelta(days=1))
        await site.bridge.until_idle()
        assert list_open(site) == {1, 2, 3}
