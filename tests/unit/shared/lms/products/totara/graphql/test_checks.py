"""Problems with a Totara site and its time zone that are detected before anything is sent."""

from dataclasses import replace
from typing import Any

import pytest

from sandbox.totara.site import SandboxTotara
from sandbox.totara.users import as_day
from shared.lms.account_settings import LinkSettings
from shared.lms.products.totara.graphql.writer import TotaraGraphql
from shared.lms.writer_port import ProfileField
from tests.unit.shared.lms.conformance.rig_totara import new_graphql
from tests.unit.shared.lms.products.totara.graphql.conftest import APPLIED, TOM, ZOE


async def test_correct_site_has_no_findings_and_checking_changes_nothing(
    site: SandboxTotara, driver: TotaraGraphql
) -> None:
    await driver.ensure_account([ZOE])
    before = site.users()
    assert await driver.check() == []
    assert site.users() == before


@pytest.mark.parametrize("level", ["none", "developer"])
async def test_error_level_that_hides_or_reveals_too_much_is_found(
    site: SandboxTotara, driver: TotaraGraphql, level: Any
) -> None:
    site.settings.error_level = level
    assert [finding.code for finding in await driver.check()] == ["error-level"]


async def test_a_missing_permission_that_looks_like_an_empty_answer_is_found(
    site: SandboxTotara, driver: TotaraGraphql
) -> None:
    site.settings.capabilities -= {"moodle/user:viewdetails", "moodle/user:viewalldetails"}
    assert [finding.code for finding in await driver.check()] == ["users-hidden"]


DATED = replace(ZOE, fields=(ProfileField("dob", "1990-02-01", "date"), ProfileField("esrnumber", "E1")))


@pytest.mark.parametrize("zone", ["Europe/London", "UTC", "America/New_York", "Europe/Paris"])
async def test_dates_come_out_right_whatever_the_time_zone_of_the_service_account(
    site: SandboxTotara, driver: TotaraGraphql, zone: str
) -> None:
    site.settings.service_zone = zone
    summer = replace(TOM, fields=(ProfileField("dob", "2000-06-15", "date"),))
    for _ in range(2):
        assert await driver.ensure_account([DATED, summer]) == [APPLIED, APPLIED]
        assert [as_day(user["fields"]["dob"]) for user in site.users()] == ["1990-02-01", "2000-06-15"]


async def test_only_non_empty_fields_are_cleared(site: SandboxTotara, driver: TotaraGraphql) -> None:
    await driver.ensure_account([DATED])
    empty = replace(
        ZOE, fields=(ProfileField("dob", "", "date"), ProfileField("ninumber", "")), cleared=("dob", "ninumber")
    )
    for _ in range(2):  # Totara rejects the whole update if it clears a field that is already empty
        assert await driver.update_account([empty]) == [APPLIED]
    assert site.users()[0]["fields"] == {"esrnumber": "E1"}


async def test_hidden_emails_are_a_finding_when_linking_by_email(site: SandboxTotara) -> None:
    by_email = LinkSettings(by="email")
    assert [finding.code for finding in await new_graphql(site, link=by_email).check()] == ["emails-hidden"]
    site.settings.emails_shown = True
    assert await new_graphql(site, link=by_email).check() == []


async def test_rejected_update_still_reports_that_the_account_exists(
    site: SandboxTotara, driver: TotaraGraphql
) -> None:
    await driver.ensure_account([ZOE])
    (result,) = await driver.ensure_account([replace(ZOE, fields=(ProfileField("accounttype", "NO", "menu"),))])
    assert (result.status, result.code, result.account_exists) == ("rejected", "menu-value-unknown", True)


async def test_time_zone_does_not_matter_for_accounts_without_dates(site: SandboxTotara, driver: TotaraGraphql) -> None:
    site.settings.service_zone = "Europe/London"
    assert await driver.ensure_account([ZOE]) == [APPLIED]
    assert await driver.check() == []
