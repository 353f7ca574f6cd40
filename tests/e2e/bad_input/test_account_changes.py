"""Changes that an LMS does not take as they come: swapped addresses and user names, and values that ESR clears."""

from contextlib import contextmanager
from datetime import timedelta

import pytest

from esrbridge.once import log_file
from sandbox.products import create_totara_site
from services.outbound.store.reports import view_store
from tests.e2e import feed
from tests.e2e.trusts import advance_clock, open_trust
from tests.support.e2e.lms_sites import open_moodle, open_totara
from tests.support.e2e.staff import FIRST, VPD, employee

pytestmark = pytest.mark.usefixtures("reused_database")


@contextmanager
def open_hr_import(folder, **settings):
    """Yield the settings, a function that imports and returns the users, and the site."""
    site = create_totara_site(folder / "totara.sqlite")
    for name in ("csv/ready", "reports"):
        (folder / "site" / name).mkdir(parents=True)

    def import_users():
        site.run_hr_import(folder / "site")
        site.write_log_report(folder / "site" / "reports" / "log.csv")
        return site.users()

    connection = {"path": folder / "site", "deliver_to": "csv/ready", "collect_from": "reports"}
    frameworks = {"organisation_framework": "ORGS", "position_framework": "POSTS"}
    hr_import = {"connection": connection, "log": "log.csv"} | frameworks | settings
    yield {"driver": "totara-hr-import", "hr_import": hr_import}, import_users, site


class Nights:
    """Sends one file a night. Each run has a new bridge, as with ``esrbridge once``, and an import follows it."""

    def __init__(self, trust, list_users):
        self.trust, self.list_users, self.number = trust, list_users, 0

    async def run(self, records, runs=1):
        day, is_full = FIRST + timedelta(days=self.number), not self.number
        self.number += 1
        content = feed.feed(VPD, day, self.number, records, full=is_full)
        self.trust.put(feed.name(VPD, day, self.number, full=is_full), content)
        for _ in range(runs):
            await self.trust.bridge.components["outbound"].leave()
            await self.trust.bridge.recover()
            report = await self.trust.run_night()
            self.list_users()
        advance_clock(self.trust, days=1)
        return {issue["what"]: issue["number"] for issue in report["needs_somebody"] if issue["what"] != "duplicates"}


def with_addresses(addresses):
    return [
        record for key, name in addresses.items() for record in employee(key, office_email=f"p{name}@trust.example")
    ]


@pytest.mark.sweep(3)
@pytest.mark.parametrize("open_site", [open_totara, open_hr_import, open_moodle])
async def test_addresses_and_user_names_can_be_rearranged(tmp_path, open_site):
    with open_site(tmp_path) as (lms, list_users, *_), log_file(tmp_path / "bridge"):
        runs = 4 if open_site is open_hr_import else 1

        def read_addresses():
            users = [user for user in list_users() if user["idnumber"].startswith(f"{VPD}-")]
            assert [user["username"] for user in users] == [user["email"] for user in users]
            return {int(user["idnumber"][4:]): user["email"][1:].partition("@")[0] for user in users}

        settings = {"lms": lms | ({} if runs > 1 else {"batch": 2}), "accounts": {"username": "email"}}
        async with open_trust(tmp_path / "bridge", VPD, **settings) as trust:
            nights = Nights(trust, list_users)
            await nights.run(with_addresses({key: key for key in range(1, 9)}))
            # A swap, a cycle of three, a chain, and a starter who takes the address that the chain frees.
            wanted = {1: "5", 5: "1", 2: "4", 4: "6", 6: "2", 3: "7", 7: "new", 9: "3"}
            assert await nights.run(with_addresses(wanted), runs) == {}
            assert read_addresses() == wanted | {8: "8"}

            # The two halves of a swap arrive on different nights. In between, two people share an address.
            assert await nights.run(with_addresses({1: "8"}), runs) == {"cannot-sign-in": 2}
            assert {user["username"]: user["email"] for user in list_users()}.items() >= {
                ("p5@trust.example", f"{VPD}-1@no-mail.invalid"),
                ("p8@trust.example", f"{VPD}-8@no-mail.invalid"),
            }
            assert await nights.run(with_addresses({8: "5"}), runs) == {}
            assert read_addresses() == wanted | {1: "8", 8: "5"}


ADDRESS = "ann@trust.example"


def managed_employee(**details):
    manager = {"supervisor_person_id": "2", "supervisor_assignment_id": "40000002"}
    return [feed.person(1, middle_names="Ann", office_email=ADDRESS, **details), feed.assignment(1, **manager)]


async def take_back_termination(trust, list_users, runs):
    """A person leaves. ESR then takes that back, and also clears their manager and middle name."""
    nights = Nights(trust, list_users)
    await nights.run([*managed_employee(), *employee(2)], runs)
    await nights.run(managed_employee(system_person_type="EX_EMP", actual_termination_date="2026-03-02"), runs)
    return nights, await nights.run([feed.person(1, office_email=ADDRESS), feed.assignment(1)], runs)


JOBS = {"jobs": True, "hierarchies": True}


async def test_values_that_hr_import_cannot_clear_need_attention(tmp_path):
    with open_hr_import(tmp_path) as (lms, list_users, site), log_file(tmp_path / "bridge"):
        async with open_trust(tmp_path / "bridge", VPD, lms=lms, accounts=JOBS) as trust:
            nights, issues = await take_back_termination(trust, list_users, 4)
            (job,) = site.jobs(f"{VPD}-1")
            assert (bool(job["enddate"]), job["manager"], issues) == (True, f"{VPD}-2", {"values-not-cleared": 3})
            async with trust.bridge.readers["outbound"].trust(VPD) as connection:
                (account,) = await view_store.list_pending_accounts(connection, VPD)
            assert sorted(account.uncleared) == ["job 999-40000001 end", "job 999-40000001 manager", "middle names"]
            assert await nights.run(managed_employee(), 3) == {"values-not-cleared": 1}


async def test_hr_import_clears_values_where_empty_fields_erase(tmp_path):
    erasing = open_hr_import(tmp_path, empty_fields_erase=["user", "jobassignment"])
    with erasing as (lms, list_users, site), log_file(tmp_path / "bridge"):
        site.settings.empty_erases = True
        async with open_trust(tmp_path / "bridge", VPD, lms=lms, accounts=JOBS) as trust:
            _, issues = await take_back_termination(trust, list_users, 4)
        (job,) = site.jobs(f"{VPD}-1")
        assert (job["enddate"], job["manager"], site.user(f"{VPD}-1")["middlename"], issues) == (None, None, "", {})


@pytest.mark.sweep(2)
@pytest.mark.parametrize("open_site", [open_totara, open_moodle])
async def test_a_menu_is_cleared_with_its_value(tmp_path, open_site):
    field = {
        "from": "title",
        "to": "accounttype",
        "kind": "menu",
        "options": ["TEMP", "PERM"],
        "values": {"DR": "PERM"},
    }
    with open_site(tmp_path) as (lms, list_users), log_file(tmp_path / "bridge"):
        async with open_trust(tmp_path / "bridge", VPD, lms=lms, accounts={"fields": [field]}) as trust:
            nights = Nights(trust, list_users)
            for details, expected in (({"title": "DR"}, "PERM"), ({}, "")):
                assert await nights.run(employee(1, **details)) == {}
                (user,) = [user for user in list_users() if user["idnumber"] == f"{VPD}-1"]
                assert (user["fields"].get("accounttype") or "") == expected
