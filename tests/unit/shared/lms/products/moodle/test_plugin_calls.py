"""How the driver ``moodle-plugin`` divides its work into calls, and copes with those that fail."""

from dataclasses import replace

import pytest

from sandbox.moodle import access, mail
from sandbox.moodle.plugin import comparison, listing
from shared.errors import LmsBusyError, LmsMisconfiguredError, LmsUnavailableError
from shared.lms.linking_port import CompletionPreview, IdnumberChange
from shared.lms.writer_port import AccountSearchCriteria, Evidence, OperationResult, ProfileField
from tests.unit.shared.lms.conformance.rig_moodle import open_plugin_writer
from tests.unit.shared.lms.conformance.rigs import LEARNER
from tests.unit.shared.lms.products.moodle.plugin_site import (
    FIRE,
    FIRE_COURSE,
    LEARNER_ID,
    build_accounts,
    create_plugin_site,
    list_calls,
)


@pytest.fixture
def site(tmp_path):
    return create_plugin_site(tmp_path)


@pytest.fixture
async def writer(site):
    async with open_plugin_writer(site) as writer:
        yield writer


@pytest.mark.parametrize("limit", [60, 64, 200])
async def test_no_call_has_more_variables_than_php_reads(site, writer, limit):
    site.variables = limit
    await writer.check()
    accounts = [
        replace(account, fields=(ProfileField("esrnumber", account.idnumber),)) for account in build_accounts(30)
    ]
    results = await writer.ensure_account(accounts)
    stored = {str(account["id"]): account["fields"].get("esrnumber") for account in site.accounts()}
    assert [stored[result.lms_id] for result in results] == [account.idnumber for account in accounts]
    assert limit - 15 < max(list_calls(site, "save_accounts")) <= limit


async def test_calls_grow_once_the_site_has_said_how_much_php_reads(site, writer):
    evidence = [Evidence(LEARNER.idnumber, f"R{number}", "Ward gases", "2026-10-01", "") for number in range(400)]
    await writer.add_evidence(evidence)
    assert len(list_calls(site, "add_evidence")) == 3
    site.calls.clear()
    await writer.check()
    await writer.add_evidence(evidence)
    assert len(list_calls(site, "add_evidence")) == 1


async def test_long_values_are_spread_over_forms_that_a_server_accepts(site, writer):
    evidence = [Evidence(LEARNER.idnumber, f"R{number}", "\u00e9" * 20_000, "2026-10-01", "") for number in range(10)]
    assert [result.status for result in await writer.add_evidence(evidence)] == ["applied"] * 10
    assert len(list_calls(site, "add_evidence")) == 2


async def test_slow_rows_get_short_calls(site, writer):
    await writer.check()
    await writer.ensure_account(build_accounts(51))
    assert len(list_calls(site, "save_accounts")) == 2


async def test_rows_that_php_dropped_are_noticed(site, writer):
    site.variables = 3 + 4  # lowered after the site check
    with pytest.raises(LmsUnavailableError, match="every row"):
        await writer.record_completion([FIRE, replace(FIRE, completed_on="2026-10-02")])


async def test_search_for_many_people_takes_one_call(site, writer):
    accounts = build_accounts(200)
    await writer.check()
    await writer.ensure_account(accounts)
    earlier = len(list_calls(site, "find_accounts"))
    found = await writer.find_candidates([AccountSearchCriteria("", email=item.email.upper()) for item in accounts])
    assert [[candidate.idnumber for candidate in match] for match in found] == [[item.idnumber] for item in accounts]
    assert len(list_calls(site, "find_accounts")) == earlier + 1


async def test_preview_keeps_a_persons_course_in_one_call_and_writes_nothing(site, writer):
    site.variables = 5 + 4 * 10
    await writer.check()
    others = [replace(FIRE, idnumber=f"998-{number}") for number in range(9)]
    previews = await writer.preview_completions([FIRE, *others, replace(FIRE, completed_on="2026-09-01")])
    assert previews == [*[CompletionPreview("certified", assigns=True)] * 10, CompletionPreview("history")]
    assert site.plugin.view_training(LEARNER_ID, FIRE_COURSE) == {}


async def test_listings_are_read_to_their_last_page(writer, monkeypatch):
    monkeypatch.setattr(listing, "MAX_ACCOUNTS_PER_PAGE", 2)
    monkeypatch.setattr(listing, "MIN_RECORDS_PER_PAGE", 2)
    monkeypatch.setattr(comparison, "USERS_PER_BATCH", 2)
    accounts = build_accounts(4)
    await writer.ensure_account(accounts)
    keys = [account.idnumber for account in (LEARNER, *accounts)]
    await writer.record_completion([replace(FIRE, idnumber=key) for key in keys])
    assert [item.idnumber async for page in writer.list_accounts("999-") for item in page] == keys
    assert [item.idnumber async for page in writer.list_training("999-") for item in page] == keys
    assert [item.idnumber async for page in writer.list_training("999-", keys[2:]) for item in page] == keys[2:]


@pytest.mark.parametrize("fault", ["lose_replies", "proxy_pages"])
async def test_lost_reply_keeps_the_earlier_results_and_a_retry_sends_no_second_password(
    site, writer, fault, monkeypatch
):
    accounts = [replace(account, middle_names="Ann") for account in build_accounts(101)]
    run_call = site.call

    def lose_second_reply(*args):
        setattr(site.faults, fault, int(len(site.calls) == 2))
        return run_call(*args)

    monkeypatch.setattr(site, "call", lose_second_reply)
    assert [result.status for result in await writer.ensure_account(accounts)] == ["applied"] * 50 + ["unknown"] * 51
    assert len(site.calls) == 2, "a site that does not answer gets no further calls"
    assert {result.status for result in await writer.ensure_account(accounts)} == {"applied"}
    assert site.emails() == [(account.email, mail.NEW_ACCOUNT) for account in accounts]


async def test_lost_reply_to_a_suspension_gives_an_unknown_outcome(site, writer):
    site.faults.lose_replies = 1
    assert await writer.suspend([LEARNER.idnumber]) == [OperationResult("unknown")]
    assert writer.commit_delay_seconds > 0, "or a proxy that always times out would be called in a loop"


@pytest.mark.parametrize("fault", ["lose_replies", "proxy_pages", "invalid_responses"])
async def test_completion_whose_reply_was_lost_can_be_sent_again(site, writer, fault):
    setattr(site.faults, fault, 1)
    with pytest.raises(LmsUnavailableError, match="did not finish"):
        await writer.record_completion([FIRE])
    assert await writer.record_completion([FIRE]) == [OperationResult("applied")]
    assert list(site.plugin.view_training(LEARNER_ID, FIRE_COURSE)) == [FIRE.completed_on]
    assert len(site.competencies.notes(LEARNER_ID, 1)) == 1


async def test_busy_lock_raises_and_nothing_is_written(site, writer):
    site.faults.busy_locks = 2
    with pytest.raises(LmsBusyError):
        await writer.record_completion([FIRE])
    with pytest.raises(LmsBusyError):
        await writer.ensure_account(build_accounts(1))
    assert (site.plugin.view_training(LEARNER_ID, FIRE_COURSE), site.emails()) == ({}, [])


async def test_capability_that_is_taken_away_stops_the_work_instead_of_rejecting_it(site, writer):
    site.allow(*access.CAPABILITIES)
    with pytest.raises(LmsMisconfiguredError) as caught:
        await writer.record_completion([FIRE])
    assert caught.value.finding == "right-missing"


async def test_unknown_middle_names_are_kept_without_a_read(site):
    (account,) = build_accounts(1)
    async with open_plugin_writer(site) as writer:
        await writer.check()
        await writer.ensure_account([replace(account, middle_names="Ann")])
        site.calls.clear()
        await writer.update_account([replace(account, last_name="Renamed")])
        assert not list_calls(site, "find_accounts")
        stored = await writer.find_account(account.idnumber)
    assert (stored.middle_names, stored.last_name) == ("Ann", "Renamed")


async def test_successor_must_exist(writer):
    (created,) = await writer.ensure_account(build_accounts(1))
    change = IdnumberChange(created.lms_id, "closed", is_imported=False, successor_id="9999")
    (result,) = await writer.set_idnumbers([change])
    assert result.code == "unknown-account"
