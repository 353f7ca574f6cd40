"""On Moodle, a new starter can always sign in, and no password goes to a shared mailbox."""

from contextlib import asynccontextmanager
from datetime import timedelta

import pytest

from esrbridge.once import log_file
from sandbox.moodle import http as moodle_http
from sandbox.moodle.schema import TOKEN
from sandbox.products import KNOWN_USER_IDNUMBER, create_moodle_site
from services.outbound.api.matches import list_open_matches
from services.outbound.lms.ldap_directory import LdapDirectory
from services.outbound.rules.accounts import account_values
from services.outbound.store.reconciliation import run_store
from services.outbound.store.reports import view_store
from tests.e2e import feed
from tests.e2e.trusts import advance_clock, open_trust
from tests.service.outbound.bench import AccountCommands
from tests.support.e2e.staff import FIRST, VPD, applicant, employee
from tests.support.embedded import keep_database_running
from tests.support.serving import serve_app

pytestmark = pytest.mark.usefixtures("reused_database")

LDAP = {
    "username": "directory",
    "auth": "ldap",
    "applicant_auth": "manual",
    "directory": {"url": "ldap://127.0.0.1", "base": "dc=example"},
}
WARD = "ward7@trust.example"
LEFT = {"system_person_type": "EX_EMP", "actual_termination_date": "2026-02-01"}


class Hospital:
    def __init__(self, trust, moodle):
        self.trust, self.moodle, self._nights = trust, moodle, 0
        self._work = trust.bridge.components["outbound"].work
        self.commands = AccountCommands(self._work, "a.nother")

    async def run_night(self, *records):
        day, seq, is_full = FIRST + timedelta(days=self._nights), self._nights + 1, not self._nights
        advance_clock(self.trust, days=0 if is_full else 1)
        self._nights += 1
        self.trust.put(feed.name(VPD, day, seq, full=is_full), feed.feed(VPD, day, seq, records, full=is_full))
        return await self.trust.run_night()

    async def reconcile(self):
        async with self._work.engine.begin() as connection:
            await run_store.request(connection, VPD, self._work.clock.now())
        await self.trust.run_night()

    def account(self, person_id):
        (user,) = [user for user in self.moodle.accounts() if user["idnumber"] == f"{VPD}-{person_id}"]
        return user

    def login(self, person_id):
        return self.account(person_id)["auth"], self.account(person_id)["username"]

    def add_directory_account(self, username, email):
        return self.moodle.add_account(username=username, auth="ldap", firstname="S", lastname="T", email=email)

    async def questions(self):
        async with self._work.reading() as connection:
            matches = await list_open_matches(connection, VPD, reveal=False)
        return {
            match.person_id: (match.reason, [int(account.lms_id) for account in match.candidates]) for match in matches
        }

    async def warnings(self):
        async with self._work.reading() as connection:
            listed = await view_store.list_pending_accounts(connection, VPD, warnings=True)
        return {account.person_id: account.warnings for account in listed}


@pytest.fixture
def directory(monkeypatch):
    """User names by person ID."""
    names = {}

    async def find_usernames(_, numbers):
        return {number: names[key] for number in numbers if (key := int(number) - 20_000_000) in names}

    monkeypatch.setattr(LdapDirectory, "find_usernames", find_usernames)
    return names


@pytest.fixture
def open_hospital(tmp_path):
    moodle, folder = create_moodle_site(tmp_path / "moodle.sqlite"), tmp_path / "bridge"
    (tmp_path / "token").write_text(TOKEN)

    @asynccontextmanager
    async def open_with(accounts):
        lms = {"driver": "moodle-rest", "url": url, "token_file": tmp_path / "token"}
        lms["moodle"] = {"known_user": KNOWN_USER_IDNUMBER}
        async with open_trust(folder, VPD, lms=lms, accounts=accounts) as trust:
            yield Hospital(trust, moodle)

    with serve_app(moodle_http.create_app(moodle)) as url, log_file(folder), keep_database_running(folder):
        yield open_with


async def test_login_stays_until_the_directory_knows_the_person(open_hospital, directory):
    async with open_hospital(LDAP) as hospital:
        await hospital.run_night(*applicant(1), *employee(2))
        await hospital.run_night(*employee(1))
        assert [hospital.login(1), hospital.login(2)] == [("manual", "999-1"), ("manual", "999-2")]
        assert await hospital.warnings() == {"1": ["A108"], "2": ["A108"]}

        directory |= {1: "one", 2: "two"}
        await hospital.run_night()
        assert [hospital.login(1), hospital.login(2)] == [("ldap", "one"), ("ldap", "two")]
        assert await hospital.warnings() == {}

        del directory[2]
        await hospital.run_night(*employee(2, employee_number="20000099"))
        assert hospital.login(2) == ("ldap", "two")


async def test_account_that_an_earlier_release_switched_gets_its_login_back(open_hospital, directory, monkeypatch):
    async with open_hospital(LDAP) as hospital:
        with monkeypatch.context() as earlier_release:
            earlier_release.setattr(account_values, "keep_working_login", lambda trust, row, desired, *_, **__: desired)
            await hospital.run_night(*employee(1))
        assert hospital.login(1) == ("ldap", "999-1")

        for _ in range(2):
            await hospital.run_night()
            assert hospital.login(1) == ("manual", "999-1")
            assert sorted((await hospital.warnings())["1"]) == ["A106", "A108"]  # they never had a password


async def test_account_with_the_directory_name_is_a_question(open_hospital, directory):
    async with open_hospital(LDAP) as hospital:
        await hospital.run_night(*employee(1), *employee(2), *employee(3))
        first = hospital.account(1)["id"]
        directory |= {1: "one", 2: "two", 3: "three"}
        second = {key: hospital.add_directory_account(name, f"{name}@ad.example") for key, name in directory.items()}
        report = await hospital.run_night(*employee(1, last_name="Renamed"))
        assert await hospital.questions() == {str(key): ("second-account", [user]) for key, user in second.items()}
        assert (hospital.login(1), hospital.account(1)["lastname"]) == (("manual", "999-1"), "Renamed")
        assert report["accounts"] == {"permanent": 3}

        await hospital.commands.decide_match(VPD, "1", "link", "hers", str(second[1]))
        await hospital.commands.decide_match(VPD, "2", "new", "a namesake's")
        await hospital.run_night(*employee(3, **LEFT))
        await hospital.reconcile()
        assert (hospital.account(1)["id"], hospital.login(1)) == (second[1], ("ldap", "one"))
        assert [user["suspended"] for user in hospital.moodle.accounts() if user["id"] == first] == [1]
        assert hospital.login(2) == ("manual", "999-2")
        assert hospital.account(3)["suspended"]
        assert list(await hospital.questions()) == ["3"]


async def test_nightly_check_finds_a_second_account_and_notices_its_deletion(open_hospital, directory):
    async with open_hospital(LDAP) as hospital:
        await hospital.run_night(
            *employee(1), *employee(2), *employee(3, office_email=WARD), *employee(4, office_email=WARD)
        )
        second = hospital.add_directory_account("one", "P1@trust.example")
        hospital.add_directory_account("ward", WARD)
        hospital.moodle.change(hospital.account(2)["id"], idnumber="20000002")  # still the first account
        await hospital.reconcile()
        assert await hospital.questions() == {"1": ("second-account", [second])}

        hospital.moodle.delete(second)
        await hospital.reconcile()
        assert await hospital.questions() == {}


@pytest.mark.parametrize("username", ["employee_number", "email"])
async def test_no_account_gets_a_shared_address(open_hospital, username):
    async with open_hospital({"username": username}) as hospital:
        report = await hospital.run_night(
            *employee(1, office_email=WARD),
            *employee(2, office_email=WARD.upper()),
            *employee(3),
            *employee(4, office_email="p3@trust.example", **LEFT),
        )
        addresses = [hospital.account(key)["email"] for key in (1, 2, 3)]
        assert addresses == ["999-1@no-mail.invalid", "999-2@no-mail.invalid", "p3@trust.example"]
        assert (report["account_warnings"], await hospital.questions()) == ({"A107": 2}, {})
        login = hospital.login(3)

        await hospital.run_night(*employee(5, office_email="p3@trust.example"))
        assert [hospital.account(key)["email"] for key in (3, 5)] == ["999-3@no-mail.invalid", "999-5@no-mail.invalid"]
        assert hospital.login(3) == login

        await hospital.run_night(*employee(5))
        assert [hospital.account(key)["email"] for key in (3, 5)] == ["p3@trust.example", "p5@trust.example"]
        assert await hospital.warnings() == {"1": ["A107"], "2": ["A107"], "3": ["A106"], "5": ["A106"]}
