"""The rows that the Moodle plugin refuses, and the codes that the driver gives for them."""

from dataclasses import replace

import pytest

from sandbox.moodle import mail
from shared.lms.linking_port import AccountLink, LoginMessage
from shared.lms.writer_port import OperationResult, ProfileField
from tests.unit.shared.lms.conformance.rig_moodle import open_plugin_writer
from tests.unit.shared.lms.conformance.rigs import LEARNER
from tests.unit.shared.lms.products.moodle.plugin_site import (
    FIRE,
    FIRE_COURSE,
    LEARNER_ID,
    build_accounts,
    create_plugin_site,
)

(NEW, OTHER) = build_accounts(2)


@pytest.fixture
def site(tmp_path):
    return create_plugin_site(tmp_path)


@pytest.fixture
async def writer(site):
    async with open_plugin_writer(site) as writer:
        yield writer


@pytest.mark.parametrize(
    ("changes", "code"),
    [
        ({"username": LEARNER.username}, "username-taken"),
        ({"username": "Has Capitals"}, "username-invalid"),
        ({"email": LEARNER.email.upper()}, "email-taken"),
        ({"email": "no address"}, "email-invalid"),
        ({"first_name": " "}, "name-blank"),
        ({"last_name": "<b>Bold"}, "name-invalid"),
        ({"last_name": "n" * 101}, "value-too-long"),
        ({"last_name": "Nul\0l"}, "value-invalid"),
        ({"auth": "unheard"}, "auth-invalid"),
        ({"idnumber": "9" * 101}, "idnumber-invalid"),
        ({"fields": (ProfileField("missing", "x"),)}, "field-unknown"),
        ({"fields": (ProfileField("esrnumber", "\ud800"),)}, "value-invalid"),
        ({"fields": (ProfileField("accounttype", "BANK", "menu"),)}, "menu-value-unknown"),
        ({"fields": (ProfileField("volunteer", "yes", "checkbox"),)}, "checkbox-invalid"),
        ({"fields": (ProfileField("dob", "1899-12-31", "date"),)}, "field-not-kept"),
        ({"fields": (ProfileField("dob", "1980-02-30", "date"),)}, "date-invalid"),
    ],
)
async def test_refused_account_has_a_code_and_does_not_stop_the_next(site, writer, changes, code):
    refused, saved = await writer.ensure_account([replace(NEW, **changes), OTHER])
    assert (refused, refused.account_exists) == (OperationResult("rejected", code), False)
    assert [str(account["id"]) for account in site.accounts() if account["id"] > LEARNER_ID] == [saved.lms_id]


async def test_refused_change_says_that_the_account_exists(writer):
    (result,) = await writer.update_account([replace(LEARNER, email="k@trust.example")])
    assert (result.code, result.account_exists, result.lms_id) == ("email-taken", True, str(LEARNER_ID))


async def test_update_creates_no_account(writer):
    assert await writer.update_account([NEW]) == [OperationResult("rejected", "unknown-account")]


async def test_administrator_is_never_changed(site, writer):
    site.change(LEARNER_ID, admin=1)
    results = await writer.suspend([LEARNER.idnumber]) + await writer.update_account([replace(LEARNER, last_name="B")])
    assert results == [OperationResult("rejected", "protected-account")] * 2


async def test_shared_idnumber_is_refused_until_one_account_is_linked(site, writer):
    site.add_account(username="twin", idnumber=LEARNER.idnumber)
    assert await writer.record_completion([FIRE]) == [OperationResult("rejected", "idnumber-ambiguous")]
    await writer.link_accounts([AccountLink(LEARNER.idnumber, str(LEARNER_ID))])
    await writer.record_completion([FIRE])
    assert list(site.plugin.view_training(LEARNER_ID, FIRE_COURSE)) == [FIRE.completed_on]


@pytest.mark.parametrize(
    ("changes", "code"),
    [
        ({"idnumber": "999-404"}, "unknown-account"),
        ({"certification": "NO-SUCH"}, "unknown-certification"),
        ({"certification": "UNTRACKED"}, "completion-off"),
        ({"certification": "CLOSED"}, "cannot-enrol"),
        ({"completed_on": "2026-02-30"}, "date-invalid"),
        ({"expires_on": "2027-02-30"}, "date-invalid"),
        ({"completed_on": "2026-11-23"}, "date-in-future"),
        ({"expires_on": "2026-11-21"}, "run-out"),
        ({"completed_on": "2025-11-21", "expires_on": ""}, "run-out"),
    ],
)
async def test_refused_completion_has_a_code_and_does_not_stop_the_next(site, writer, changes, code):
    site.courses.add("UNTRACKED", tracks_completion=False)
    site.courses.add("CLOSED", has_manual_enrolment=False)
    results = await writer.record_completion([replace(FIRE, **changes), FIRE])
    assert results == [OperationResult("rejected", code), OperationResult("applied")]
    assert site.emails() == []


async def test_completion_whose_renewal_is_due_is_not_refused(site, writer):
    site.plugin.set_up(renewal_days=30)
    await writer.record_completion([FIRE])
    due = replace(FIRE, completed_on="2026-10-02", expires_on="2026-11-30")
    assert await writer.record_completion([due]) == [OperationResult("applied")]


@pytest.mark.parametrize(
    ("lms_id", "code"),
    [
        ("404", "unknown-account"),
        ("fern", "unknown-account"),
        ("2", "protected-account"),
        (str(LEARNER_ID), "belongs-to-another"),
    ],
)
async def test_refused_link_has_a_code(writer, lms_id, code):
    await writer.link_accounts([AccountLink(LEARNER.idnumber, str(LEARNER_ID))])
    assert await writer.adopt(lms_id, NEW.idnumber) == OperationResult("rejected", code)


async def test_key_of_another_account_is_not_taken_from_it(writer):
    assert await writer.adopt("4", LEARNER.idnumber) == OperationResult("rejected", "idnumber-taken")
    assert (await writer.find_account(LEARNER.idnumber)).lms_id == str(LEARNER_ID)


async def test_training_is_not_retracted_from_an_account_that_keeps_the_key(writer):
    results = await writer.unlink_accounts([AccountLink(LEARNER.idnumber, str(LEARNER_ID))], retracts_training=True)
    assert results == [OperationResult("rejected", "idnumber-is-key")]


async def test_only_an_unused_account_with_an_address_gets_a_password(site, writer):
    site.add_account(username="nomail", idnumber=NEW.idnumber, email="nomail@no-mail.invalid")
    site.sign_in(LEARNER_ID)
    messages = [
        LoginMessage(key, kind) for key in (LEARNER.idnumber, NEW.idnumber) for kind in ("invitation", "username")
    ]
    assert [result.code for result in await writer.send_login_messages(messages)] == ["", "", "not-sent", "not-sent"]
    assert site.emails() == [(LEARNER.email, mail.NEW_USERNAME)]
