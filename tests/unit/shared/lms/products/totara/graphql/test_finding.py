"""Finding people among the accounts of a Totara site, page by page."""

import httpx2
import pytest

from sandbox.totara.site import SandboxTotara
from shared.errors import LmsUnavailableError
from shared.lms.products.totara.graphql.writer import TotaraGraphql
from shared.lms.writer_port import AccountSearchCriteria
from tests.unit.shared.lms.products.totara.graphql.conftest import APPLIED, TOM, ZOE, RecordingTransport, rejected


async def test_users_are_paged_by_id_so_that_none_is_missed(site: SandboxTotara, driver: TotaraGraphql) -> None:
    for number in range(350):
        site.add_user(username=f"u{number}", idnumber=f"998-{number}", timemodified=1000)
    assert await driver.find_account("998-349")
    assert await driver.find_account("998-0")
    results = await driver.find_candidates(
        [AccountSearchCriteria("999-1", username=f"u{number}") for number in range(350)]
    )
    assert all(len(candidates) == 1 for candidates in results)


async def test_only_the_last_page_is_read_for_newcomers_and_one_page_for_a_known_account(
    site: SandboxTotara, driver: TotaraGraphql, wire: RecordingTransport
) -> None:
    for number in range(350):
        site.add_user(username=f"u{number}", idnumber=f"998-{number}")
    await driver.find_account("998-1")
    wire.bodies.clear()
    site.edit_user("u120", suspended=1)
    account = await driver.find_account("998-120")
    assert account is not None
    assert account.suspended
    assert await driver.ensure_account([ZOE]) == [APPLIED]
    assert wire.count_documents("core_user_users") == 2


async def test_page_size_is_reduced_when_a_query_is_too_expensive(site: SandboxTotara, driver: TotaraGraphql) -> None:
    for number in range(60):
        site.add_user(username=f"u{number}", idnumber=f"998-{number}")
        site.put_field(f"u{number}", "esrnumber", f"E{number}")
    site.settings.points_per_request = 300
    account = await driver.find_account("998-59")
    assert account is not None
    assert account.fields == {"esrnumber": "E59"}


async def test_an_account_is_found_again_when_pages_have_become_smaller(
    site: SandboxTotara, driver: TotaraGraphql
) -> None:
    for number in range(150):
        site.add_user(username=f"u{number}", idnumber=f"998-{number}")
    await driver.find_account("998-1")
    site.settings.points_per_request = 300
    site.edit_user("u90", suspended=1)
    account = await driver.find_account("998-90")
    assert account is not None
    assert account.suspended


async def test_an_account_that_was_deleted_is_not_found_any_more(site: SandboxTotara, driver: TotaraGraphql) -> None:
    await driver.ensure_account([ZOE, TOM])
    site.edit_user("zoe", deleted=1, idnumber="", username="deleted_1")
    assert await driver.find_account("999-1") is None
    assert await driver.find_account("999-2")


async def test_interrupted_paging_resumes_where_it_stopped(
    site: SandboxTotara, driver: TotaraGraphql, wire: RecordingTransport
) -> None:
    for number in range(350):
        site.add_user(username=f"u{number}", idnumber=f"998-{number}")
    pages = 0

    def time_out_on_third_page(request: httpx2.Request) -> None:
        nonlocal pages
        pages += 1
        if pages == 3:
            raise httpx2.ReadTimeout("slow", request=request)

    wire.after_response = time_out_on_third_page
    with pytest.raises(LmsUnavailableError):
        await driver.find_account("998-349")
    before = len(wire.bodies)
    assert await driver.find_account("998-349")
    assert len(wire.bodies) - before == 3


async def test_candidates_share_a_number_an_address_or_name_and_birth_date(
    site: SandboxTotara, driver: TotaraGraphql
) -> None:
    site.settings.emails_shown = True
    site.add_user(username="a", lastname="Smith", email="Zoe@Trust.example", idnumber="")
    site.add_user(username="b", lastname="Smith")
    site.put_field("b", "ninumber", "QQ 12 34 56 C")
    site.add_user(username="c", lastname="SMITH")
    site.put_field("c", "dob", "633873600")  # noon UTC of 1990-02-01
    site.add_user(username="20000001", lastname="Smith")
    criteria = [
        AccountSearchCriteria("999-1", email="zoe@trust.example"),
        AccountSearchCriteria("999-1", ni_number="QQ123456C"),
        AccountSearchCriteria("999-1", last_name="Smith", birth_date="1990-02-01"),
        AccountSearchCriteria("999-1", last_name="Jones", birth_date="1990-02-01"),
        AccountSearchCriteria("999-1", last_name="Smith"),
        AccountSearchCriteria("999-1", employee_number="20000001"),
        AccountSearchCriteria("999-1"),
    ]
    results = await driver.find_candidates(criteria)
    assert [[candidate.username for candidate in candidates] for candidates in results] == [
        ["a"],
        ["b"],
        ["c"],
        [],
        [],
        ["20000001"],
        [],
    ]


async def test_adopting_gives_an_account_our_key_once(site: SandboxTotara, driver: TotaraGraphql) -> None:
    first, second = site.add_user(username="a"), site.add_user(username="b")
    assert await driver.adopt(str(first), "999-1") == APPLIED
    assert await driver.adopt(str(second), "999-1") == rejected("idnumber-taken")
    assert await driver.adopt("4711", "999-9") == rejected("unknown-account")
    assert await driver.adopt("nonsense", "999-9") == rejected("unknown-account")
    account = await driver.find_account("999-1")
    assert account is not None
    assert account.lms_id == str(first)


async def test_guest_and_administrator_are_never_matched_or_adopted(site: SandboxTotara, driver: TotaraGraphql) -> None:
    criteria = [AccountSearchCriteria("999-1", username="admin"), AccountSearchCriteria("999-1", username="guest")]
    assert await driver.find_candidates(criteria) == [[], []]
    assert await driver.adopt("1", "999-1") == await driver.adopt("2", "999-1") == rejected("protected-account")
    assert await driver.find_account("999-1") is None
