"""Who counts as a user of an e-mail address, and when."""

from shared import events
from tests.service.outbound.bench import FILE, VPD, make_person, outbound_bench

WARD = "ward7@trust.example"


async def test_two_records_of_one_person_do_not_share_an_address(database, passwords, tmp_path):
    async with outbound_bench(database, passwords, tmp_path) as outbound:
        await outbound.sync_people(make_person("1", email=WARD), make_person("2", email=WARD))
        assert outbound.account("1")["email"] == "999-1@no-mail.invalid"
        await outbound.sync_people(make_person("2", email=WARD, same_as="1", revision=2))
        assert outbound.account("1")["email"] == WARD


async def test_people_in_different_batches_share_an_address(database, passwords, tmp_path):
    async with outbound_bench(database, passwords, tmp_path, lms={"batch": 1}) as outbound:
        await outbound.send_people(make_person("1", email=WARD), make_person("2"), make_person("3", email=WARD))
        while await outbound.reconciler.run():
            assert WARD not in [account["email"] for account in outbound.lms.accounts()]
        assert len(outbound.lms.accounts()) == 3


async def test_address_stays_shared_while_a_file_is_arriving(database, passwords, tmp_path):
    async with outbound_bench(database, passwords, tmp_path) as outbound:
        await outbound.sync_people(make_person("1", email=WARD), make_person("2", email=WARD))
        await outbound.send_people(make_person("1", email=WARD, last_name="Renamed", revision=2))
        cause = events.Cause("feed", "next", FILE + 1)
        await outbound.handle_events(events.EmployeeHired(vpd=VPD, cause=cause, person=make_person("2", revision=2)))
        await outbound.reconcile()
        assert (outbound.account("1")["lastname"], outbound.account("1")["email"]) == (
            "Renamed",
            "999-1@no-mail.invalid",
        )

        await outbound.handle_events(events.FileCompleted(vpd=VPD, cause=cause, status="completed", records=1))
        await outbound.reconcile()
        assert outbound.account("1")["email"] == WARD
