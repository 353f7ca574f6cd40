"""Managing accounts through HR Import files, including each of their pitfalls."""

from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest

from services.outbound.lms.drivers import create_drivers
from shared.lms.products.totara.hr_import.writer import HrImport
from shared.lms.writer_port import Account, DeferredResult, HierarchyItem, ProfileField
from tests.support.trust_settings import build_trust_config
from tests.unit.shared.lms.conformance.rig_totara import IMPORT, ImportSite, read_account
from tests.unit.shared.lms.memory_storage import FakeBridgeRecords
from tests.unit.shared.lms.products.totara.hr_import.conftest import (
    ACCEPTED,
    APPLIED,
    BOSS,
    TOM,
    ZOE,
    rejected,
    results_by_key,
    rows,
    settings,
    stored,
    take_results,
)


async def test_accounts_are_accepted_and_later_confirmed_by_the_log(import_site: ImportSite, driver: HrImport) -> None:
    assert await driver.ensure_account([ZOE, TOM]) == [ACCEPTED, ACCEPTED]
    assert await take_results(driver) == []
    import_site.run()
    assert await take_results(driver) == [
        DeferredResult("account", "999-1", APPLIED),
        DeferredResult("account", "999-2", APPLIED),
    ]
    assert await take_results(driver) == []
    account_on_site = read_account(import_site.site, "999-2")
    assert account_on_site is not None
    assert (account_on_site.username, account_on_site.last_name, account_on_site.email) == (
        "tom",
        'Quote"d, Name',
        "tom@trust.example",
    )


async def test_profile_fields_go_in_the_sites_own_format(import_site: ImportSite, driver: HrImport) -> None:
    fields = (ProfileField("dob", "1990-02-01", "date"), ProfileField("accounttype", "PERM", "menu"))
    await driver.ensure_account([replace(ZOE, fields=fields), TOM])
    assert [row["customfield_dob"] for row in rows(import_site, "user")] == ["01/02/1990", ""]
    import_site.run()
    account_on_site = read_account(import_site.site, "999-1")
    assert account_on_site is not None
    assert account_on_site.fields == {"dob": "1990-02-01", "accounttype": "PERM"}


async def test_single_sign_on_accounts_can_be_made(import_site: ImportSite, driver: HrImport) -> None:
    await driver.ensure_account([replace(ZOE, auth="oauth2")])
    import_site.run()
    assert stored(import_site, "999-1")["auth"] == "oauth2"


async def test_files_always_say_of_each_row_whether_it_is_deleted(import_site: ImportSite, driver: HrImport) -> None:
    await driver.ensure_account([ZOE])
    await driver.put_job_assignment([BOSS])
    await driver.put_hierarchy([HierarchyItem("organisation", "O2", "Ward")])
    assert [rows(import_site, element)[0]["deleted"] for element in ("user", "jobassignment", "org")] == ["0", "0", "0"]


async def test_nobody_but_those_in_a_file_is_touched(import_site: ImportSite, driver: HrImport) -> None:
    await driver.ensure_account([ZOE, TOM])
    import_site.run()
    await driver.update_account([replace(ZOE, last_name="New")])
    import_site.run()
    assert (stored(import_site, "999-1")["lastname"], stored(import_site, "999-2")["suspended"]) == ("New", 0)


async def test_columns_the_site_has_enabled_are_sent_though_empty(import_site: ImportSite, tmp_path: Path) -> None:
    import_site.site.settings.import_columns["user"] = ("department", "customfield_dob")
    plain = HrImport(IMPORT, import_site.drop_folder, import_site.clock)
    await plain.ensure_account([ZOE])
    import_site.run()
    assert await results_by_key(plain) == {"999-1": rejected("file-refused")}
    with_columns = HrImport(
        settings(columns=("department", "customfield_dob")), import_site.drop_folder, import_site.clock
    )
    await with_columns.ensure_account([ZOE])
    import_site.run()
    assert await results_by_key(with_columns) == {"999-1": APPLIED}


async def test_profile_fields_that_the_trust_fills_are_columns_of_every_file(
    import_site: ImportSite, tmp_path: Path
) -> None:
    lms = {"driver": "totara-hr-import", "hr_import": {"columns": ["city"]}}
    accounts = {"fields": [{"from": "birth_date", "to": "dob", "kind": "date"}]}
    trust = build_trust_config({"vpd": "999", "lms": lms, "accounts": accounts})
    site = await create_drivers(trust, tmp_path, import_site.clock, FakeBridgeRecords(ZOE))
    assert await site.accounts.suspend(["999-1"]) == [ACCEPTED]
    (file,) = (tmp_path / "999" / "hr-import" / "ready").iterdir()
    assert {"city", "customfield_dob"} < set(file.read_text().splitlines()[0].split(","))


@pytest.mark.parametrize(
    ("account", "code"),
    [
        (replace(ZOE, username="Upper"), "username-invalid"),
        (replace(ZOE, username="u" * 101), "value-too-long"),
        (replace(ZOE, first_name="f" * 101), "value-too-long"),
        (replace(ZOE, last_name=""), "name-blank"),
        (replace(ZOE, email="nonsense"), "email-invalid"),
        (replace(ZOE, last_name="<b>Bob</b>"), "name-invalid"),
        (replace(ZOE, first_name="a\tb"), "name-invalid"),
        (replace(ZOE, auth=""), "auth-invalid"),
        (replace(ZOE, fields=(ProfileField("dob", "1990-02-31", "date"),)), "date-invalid"),
        (replace(ZOE, fields=(ProfileField("ninumber", "x" * 256),)), "value-too-long"),
    ],
)
async def test_values_that_the_import_would_corrupt_are_never_written(
    import_site: ImportSite, driver: HrImport, account: Account, code: str
) -> None:
    assert await driver.ensure_account([account, TOM]) == [rejected(code), ACCEPTED]
    assert [row["idnumber"] for row in rows(import_site, "user")] == ["999-2"]


async def test_names_are_trimmed_and_unicode_normalised(import_site: ImportSite, driver: HrImport) -> None:
    await driver.ensure_account([replace(ZOE, first_name=" Zoe\u0308 ")])
    assert rows(import_site, "user")[0]["firstname"] == "Zoë"


async def test_letters_the_sources_encoding_lacks_are_refused_and_the_others_arrive(import_site: ImportSite) -> None:
    import_site.site.settings.encoding = "ISO-8859-1"
    driver = HrImport(settings(encoding="ISO-8859-1"), import_site.drop_folder, import_site.clock)
    results = await driver.ensure_account([ZOE, replace(TOM, first_name="Đorđe")])
    assert results == [ACCEPTED, rejected("encoding")]
    import_site.run()
    assert stored(import_site, "999-1")["firstname"] == "Zoë"


async def test_duplicate_username_or_email_in_a_file_rejects_only_that_row(
    import_site: ImportSite, driver: HrImport
) -> None:
    twins = [ZOE, replace(TOM, username="zoe"), replace(TOM, idnumber="999-3", email="ZOE@trust.example")]
    assert await driver.ensure_account(twins) == [ACCEPTED, rejected("username-taken"), rejected("email-taken")]


async def test_import_rejections_arrive_as_deferred_results(import_site: ImportSite, driver: HrImport) -> None:
    import_site.site.add_user(username="zoe", email="other@trust.example")
    import_site.site.add_user(username="tom", idnumber="999-2", email="tom@trust.example")
    menu = replace(ZOE, idnumber="999-3", username="c", email="c@t.example")
    menu = replace(menu, fields=(ProfileField("accounttype", "Casual", "menu"),))
    await driver.ensure_account([ZOE, TOM, menu])
    import_site.run()
    assert await results_by_key(driver) == {
        "999-1": rejected("username-taken"),
        "999-2": rejected("not-owned-by-import"),
        "999-3": rejected("menu-value-unknown"),
    }


async def test_row_that_lost_a_value_is_not_skipped_when_resent(import_site: ImportSite, driver: HrImport) -> None:
    account = replace(ZOE, fields=(ProfileField("accounttype", "Casual", "menu"),))
    await driver.ensure_account([account])
    import_site.run()
    assert await results_by_key(driver) == {"999-1": rejected("menu-value-unknown")}
    import_site.site.define_field("accounttype", "menu", ("Casual",))
    await driver.ensure_account([account])
    import_site.run()
    assert await results_by_key(driver) == {"999-1": APPLIED}
    account_on_site = read_account(import_site.site, "999-1")
    assert account_on_site is not None
    assert account_on_site.fields == {"accounttype": "Casual"}


async def test_row_missing_from_the_log_is_not_treated_as_applied(import_site: ImportSite, driver: HrImport) -> None:
    import_site.site.settings.allow_create = False
    await driver.ensure_account([ZOE])
    import_site.run()
    assert await results_by_key(driver) == {"999-1": rejected("not-imported")}


async def test_suspension_row_has_only_the_key_and_always_applies(import_site: ImportSite, driver: HrImport) -> None:
    await driver.ensure_account([ZOE])
    import_site.run()
    assert await driver.suspend(["999-1", "999-77"]) == [ACCEPTED, ACCEPTED]
    row = rows(import_site, "user")[0]
    assert {name for name, value in row.items() if value} == {"idnumber", "timemodified", "deleted"}
    import_site.run()
    assert await results_by_key(driver) == {"999-1": APPLIED, "999-77": APPLIED}
    assert stored(import_site, "999-1")["suspended"] == 1


async def test_reactivation_sends_the_whole_row_and_forces_the_update(
    import_site: ImportSite, driver: HrImport
) -> None:
    await driver.ensure_account([ZOE])
    import_site.run()
    await driver.suspend(["999-1"])
    import_site.run()
    assert await driver.reactivate(["999-1", "999-5"]) == [ACCEPTED, rejected("account-not-known")]
    assert rows(import_site, "user")[0]["timemodified"] == "0"
    import_site.run()
    assert stored(import_site, "999-1")["suspended"] == 0


async def test_reactivation_after_a_restart_uses_the_stored_account(import_site: ImportSite) -> None:
    async def get_account(idnumber: str) -> Account | None:
        return ZOE if idnumber == "999-1" else None

    driver = HrImport(IMPORT, import_site.drop_folder, import_site.clock, get_account=get_account)
    assert await driver.reactivate(["999-1", "999-2"]) == [ACCEPTED, rejected("account-not-known")]


async def test_where_the_column_suspended_decides_it_is_used_and_left_empty_otherwise(import_site: ImportSite) -> None:
    import_site.site.settings.delete_mode = "keep"
    import_site.site.settings.import_columns["user"] = ("suspended",)
    driver = HrImport(settings(delete_mode="keep"), import_site.drop_folder, import_site.clock)
    await driver.ensure_account([ZOE, TOM])
    import_site.run()
    await driver.suspend(["999-1"])
    import_site.run()
    assert stored(import_site, "999-1")["suspended"] == 1
    await driver.update_account([replace(ZOE, last_name="New")])
    assert rows(import_site, "user")[0]["suspended"] == ""
    import_site.run()
    assert (stored(import_site, "999-1")["suspended"], stored(import_site, "999-1")["lastname"]) == (1, "New")
    await driver.reactivate(["999-1"])
    import_site.run()
    assert stored(import_site, "999-1")["suspended"] == 0


async def test_a_repeated_row_keeps_its_time_so_that_a_local_suspension_survives(
    import_site: ImportSite, driver: HrImport
) -> None:
    await driver.ensure_account([ZOE])
    sent = rows(import_site, "user")[0]["timemodified"]
    import_site.run()
    import_site.site.edit_user("zoe", suspended=1, timemodified=int(sent))
    import_site.clock.set(import_site.clock.now() + timedelta(days=1))
    await driver.ensure_account([ZOE])
    assert rows(import_site, "user")[0]["timemodified"] == sent
    await take_results(driver)
    import_site.run()
    assert await results_by_key(driver) == {"999-1": APPLIED}
    assert stored(import_site, "999-1")["suspended"] == 1


async def test_modified_times_follow_the_clock_and_always_increase(import_site: ImportSite, driver: HrImport) -> None:
    await driver.ensure_account([ZOE, TOM])
    first = [int(row["timemodified"]) for row in rows(import_site, "user")]
    assert first[0] == int(import_site.clock.now().timestamp())
    import_site.site.run_hr_import(import_site.files)
    import_site.clock.set(import_site.clock.now() - timedelta(hours=2))
    await driver.ensure_account([replace(ZOE, last_name="New")])
    assert first[0] < first[1] < int(rows(import_site, "user")[0]["timemodified"])


async def test_a_site_that_deletes_in_place_of_suspending_is_found_at_once(
    import_site: ImportSite, driver: HrImport
) -> None:
    import_site.site.settings.delete_mode = "delete"
    await driver.ensure_account([ZOE])
    import_site.run()
    assert await driver.check() == []
    await driver.suspend(["999-1"])
    import_site.run()
    assert [finding.code for finding in await driver.check()] == ["delete-mode"]
    assert (await results_by_key(driver))["999-1"] == rejected("account-deleted")
