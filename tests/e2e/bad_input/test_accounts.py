"""People with a value that Totara and Moodle reject still get an account, with a warning."""

from contextlib import contextmanager

import pytest

from esrbridge.once import log_file
from sandbox.products import create_totara_site
from services.outbound.store.reports import view_store
from tests.e2e import feed
from tests.e2e.trusts import advance_clock, open_trust
from tests.support.e2e.lms_sites import open_moodle, open_totara
from tests.support.e2e.staff import FIRST, SECOND, VPD, employee

pytestmark = pytest.mark.usefixtures("reused_database")


@contextmanager
def open_hr_import(folder):
    site = create_totara_site(folder / "totara.sqlite")
    (folder / "site" / "csv" / "ready").mkdir(parents=True)

    def import_users():
        site.run_hr_import(folder / "site")
        return site.users()

    connection = {"path": folder / "site", "deliver_to": "csv/ready"}
    frameworks = {"organisation_framework": "ORGS", "position_framework": "POSTS"}
    yield {"driver": "totara-hr-import", "hr_import": {"connection": connection} | frameworks}, import_users


@pytest.mark.parametrize("open_site", [open_totara, open_hr_import, open_moodle])
async def test_invalid_name_or_email_still_gets_an_account(tmp_path, open_site):
    records = [
        *employee(1, first_name="NONE"),
        *employee(2, office_email="f.o'trial@trust.example"),
        *employee(3, office_email="p3@trust"),
        *employee(4, last_name="<Sampleton> " + "x" * 120),
    ]
    full_file = feed.feed(VPD, FIRST, 1, records, full=True).replace(b"NONE", b"")
    with open_site(tmp_path) as (lms, list_users), log_file(tmp_path / "bridge"):

        def find_values(person_id, *names):
            (user,) = [user for user in list_users() if user["idnumber"] == f"{VPD}-{person_id}"]
            return tuple(user[name] for name in names)

        async with open_trust(tmp_path / "bridge", VPD, lms=lms, accounts={"username": "email"}) as trust:
            trust.put(feed.name(VPD, FIRST, 1, full=True), full_file)
            report = await trust.run_night()
            assert (report["accounts"], report["dead_letters"]) == ({"permanent": 4}, {})
            assert find_values(1, "firstname", "lastname") == ("-", "Sampleton")
            assert find_values(2, "username", "email") == ("f.otrial@trust.example", "f.o'trial@trust.example")
            assert find_values(3, "username", "email") == ("p3@trust", "999-3@no-mail.invalid")
            assert find_values(4, "lastname") == ("Sampleton " + "x" * 90,)
            assert report["account_warnings"] == {"A101": 1, "A102": 1, "A103": 1, "A104": 1}

            advance_clock(trust, days=1)
            trust.put(feed.name(VPD, SECOND, 2), feed.feed(VPD, SECOND, 2, [*employee(1), *employee(3)]))
            report = await trust.run_night()
            assert find_values(1, "firstname") + find_values(3, "email") == ("Staff", "p3@trust.example")
            assert report["account_warnings"] == {"A102": 1, "A103": 1, "A106": 1}  # person 3 can now be told
            async with trust.bridge.readers["outbound"].trust(VPD) as connection:
                listed = await view_store.list_pending_accounts(connection, VPD, warnings=True)
            warnings = {account.person_id: account.warnings for account in listed}
            assert warnings == {"2": ["A102"], "3": ["A106"], "4": ["A103"]}
