"""Whoever reads a wrong address loses the account. Moodle's plugin runs these too, with its own drivers."""

from dataclasses import replace

import pytest

from shared.lms.linking_port import LoginMessage
from shared.lms.products.totara.graphql.writer import TotaraGraphql
from shared.lms.writer_port import Account
from tests.acceptance.real_product import PASSWORD_IN_MAIL
from tests.acceptance.web_user import WebUser

WRONG = "stranger@trust.example"
RIGHT = "zoe@trust.example"
STRANGERS_HOME = "stranger@home.example"
CHOSEN_PASSWORD = "Invented-pass-2"
RESET_LINK = r"(http\S+token=\w+)"
ZOE = Account("999-7", "zoe", "Zoe", "Placeholder", WRONG, "PERM")


@pytest.fixture
def driver(rig):
    return rig.accounts


@pytest.fixture
async def driver_without_plugin(rig):
    driver = TotaraGraphql(rig.settings, lambda: rig.secret)
    yield driver
    await driver.close()


async def send(driver, kind: str) -> None:
    (result,) = await driver.send_login_messages([LoginMessage(ZOE.idnumber, kind)])
    assert result.status == "applied"


async def invite(driver, address: str) -> None:
    await driver.ensure_account([replace(ZOE, email=address)])
    await send(driver, "invitation")


async def test_used_password_is_revoked_and_the_next_address_gets_a_new_one(rig, driver):
    site = rig.site
    await invite(driver, WRONG)
    user = site.account(ZOE.idnumber).id
    site.edit_account(user, lastaccess=1)

    site.edit_account(user, auth="ldap")
    await send(driver, "revocation")
    site.edit_account(user, auth="manual")
    assert site.password_known_to(user) == WRONG

    for _ in range(2):
        await send(driver, "revocation")
        assert site.password_known_to(user) == ""
    for _ in range(2):
        await invite(driver, RIGHT)
        assert site.password_known_to(user) == RIGHT
    assert [email.address for email in site.emails()].count(RIGHT) == 1


@pytest.mark.parametrize(("auth", "known_to"), [("manual", ""), ("ldap", WRONG)], ids=["manual", "ldap"])
async def test_address_is_corrected_without_a_plugin_whether_or_not_the_password_can_be_replaced(
    rig, driver, driver_without_plugin, auth, known_to
):
    site = rig.site
    await invite(driver, WRONG)
    user = site.account(ZOE.idnumber).id
    site.edit_account(user, auth=auth)

    (result,) = await driver_without_plugin.update_account([replace(ZOE, email=RIGHT, auth="", revokes_password=True)])

    assert result.status == "applied"
    assert site.account(user).email == RIGHT
    assert site.password_known_to(user) == known_to


async def test_revocation_closes_every_other_way_in(site_with_pages, driver):
    site = site_with_pages
    browser, remembered, newcomer = WebUser(site), WebUser(site), WebUser(site)
    await invite(driver, WRONG)
    password = site.find_in_mail(WRONG, PASSWORD_IN_MAIL)
    site.act("allow_lasting_logins")
    assert browser.sign_in(ZOE.username, password)
    browser.change_password(password, CHOSEN_PASSWORD)
    assert remembered.sign_in(ZOE.username, CHOSEN_PASSWORD, is_remembered=True)
    site.act("time_out_last_session", user=ZOE.idnumber)
    app_key = site.act("sign_in_to_app", user=ZOE.idnumber)
    browser.ask_for_address(site.account(ZOE.idnumber), STRANGERS_HOME)
    newcomer.ask_for_reset(ZOE.username)
    reset_link = site.find_in_mail(WRONG, RESET_LINK)
    assert browser.is_signed_in()
    assert newcomer.can_reset(reset_link)
    assert site.act("accepts_app_key", key=app_key)

    await send(driver, "revocation")

    newcomer.open(site.find_in_mail(STRANGERS_HOME, r"(http\S+emailupdate\S+)"))
    is_open = {
        "session": browser.is_signed_in(),
        "remembered login": remembered.is_signed_in(),
        "app": site.act("accepts_app_key", key=app_key),
        "reset link": newcomer.can_reset(reset_link),
        "change of address": site.account(ZOE.idnumber).email == STRANGERS_HOME,
        "password": newcomer.sign_in(ZOE.username, CHOSEN_PASSWORD),
    }
    assert [way for way in is_open if is_open[way]] == []


async def test_invitation_to_a_corrected_address_ends_the_reset_link_too(site_with_pages, driver):
    """An unused account gets no revocation, because the invitation replaces its password."""
    site = site_with_pages
    stranger = WebUser(site)
    await invite(driver, WRONG)
    stranger.ask_for_reset(ZOE.username)
    reset_link = site.find_in_mail(WRONG, RESET_LINK)
    assert stranger.can_reset(reset_link)

    await invite(driver, RIGHT)

    assert not stranger.can_reset(reset_link)
    assert not stranger.sign_in(ZOE.username, site.find_in_mail(WRONG, PASSWORD_IN_MAIL))
    assert WebUser(site).sign_in(ZOE.username, site.find_in_mail(RIGHT, PASSWORD_IN_MAIL))
