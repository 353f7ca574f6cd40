"""The site check of the driver ``moodle-plugin``."""

import pytest

from sandbox.moodle import access
from sandbox.moodle.plugin.context import EXCHANGE
from shared.errors import LmsUnavailableError
from shared.lms.account_settings import FieldMapping
from tests.unit.shared.lms.conformance.rig_moodle import create_site, open_plugin_writer
from tests.unit.shared.lms.products.moodle.plugin_site import create_plugin_site


async def check(site, *fields, **options) -> dict[str, str]:
    async with open_plugin_writer(site, [FieldMapping.model_validate(field) for field in fields], **options) as writer:
        return {finding.code: finding.sentence for finding in await writer.check()}


@pytest.fixture
def site(tmp_path):
    return create_plugin_site(tmp_path)


async def test_site_without_the_plugin_is_told_to_install_it(tmp_path):
    assert list(await check(create_site(tmp_path))) == ["plugin-missing"]


async def test_wrong_token_is_a_finding(site):
    assert list(await check(site, token="another")) == ["token-invalid"]


async def test_site_policy_is_named(site):
    site.faults.login_error = "sitepolicynotagreed"
    (sentence,) = (await check(site)).values()
    assert "sitepolicynotagreed" in sentence


async def test_missing_capabilities_are_named_and_the_set_up_repairs_them(site):
    site.allow(*set(access.CAPABILITIES) - {access.CREATE})
    site.plugin.turn_completion_off()
    findings = await check(site)
    assert list(findings) == ["right-missing", "completion-off"]
    assert f"needs {EXCHANGE}, {access.CREATE}. " in findings["right-missing"]
    site.plugin.set_up()
    assert await check(site) == {}


@pytest.mark.parametrize(("first", "code"), [(access.ALL_DETAILS, "right-missing"), (access.USE, "access-refused")])
async def test_a_capability_that_stops_the_check_does_not_hide_the_others(site, first, code):
    site.allow(*set(access.CAPABILITIES) - {first, access.CREATE, access.UPDATE})
    sentence = (await check(site))[code]
    assert all(name in sentence for name in (first, EXCHANGE, access.CREATE, access.UPDATE))


async def test_courses_are_unknown_rather_than_missing_while_a_capability_is(site):
    site.allow(*set(access.CAPABILITIES) - {access.CREATE})
    async with open_plugin_writer(site, []) as writer:
        assert (await writer.describe_plugin()).certifications is None


async def test_web_services_that_are_off_are_not_blamed_on_the_token(site):
    site.faults.state = "services-off"
    assert "token" not in (await check(site))["services-off"]


async def test_another_time_zone_is_a_finding(tmp_path):
    assert "Europe/Paris" in (await check(create_plugin_site(tmp_path, zone="Europe/Paris")))["time-zone"]


@pytest.mark.parametrize(
    ("field", "code"),
    [({"from": "title", "to": "missing"}, "field-unknown"), ({"from": "birth_date", "to": "dob"}, "field-kind")],
)
async def test_mapping_that_does_not_fit_the_profile_fields_is_a_finding(site, field, code):
    assert list(await check(site, field)) == [code]


@pytest.mark.parametrize(
    ("source", "is_visible", "codes"),
    [
        ("ni_number", True, ["field-visible"]),
        ("birth_date", True, ["field-visible"]),
        ("ni_number", False, []),
        ("employee_number", True, []),
    ],
)
async def test_only_confidential_values_need_a_hidden_field(site, source, is_visible, codes):
    site.add_field("target", visible=is_visible)
    assert list(await check(site, {"from": source, "to": "target"})) == codes


async def test_outage_is_no_finding(site):
    site.faults.state = "sitemaintenance"
    with pytest.raises(LmsUnavailableError):
        await check(site)
