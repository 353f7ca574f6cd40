"""Holds stay true when release 0.2 works on the tables between two turns of this one. Its SQL is written out here."""

import pytest
from sqlalchemy import text

from shared.common.release import RELEASE
from tests.service.outbound.accounts.conftest import count_suspended, make_people
from tests.service.outbound.bench import VPD, OutboundBench

EARLIER, THIS = "esrbridge-outbound", f"esrbridge-outbound {RELEASE}"
LAST_DAY, DAY = "2026-03-09", "2026-03-10"
APPROVE = f"INSERT INTO outbound.suspension_approvals VALUES ('{VPD}', '{{}}', '{LAST_DAY}', '{DAY}')"


async def take_turn(outbound: OutboundBench, session: str, *statements: str) -> list[tuple]:
    """Renew a lease under a session's name, run the statements, and return the rows of the last."""
    async with outbound.work.engine.begin() as connection:
        await connection.execute(text("SELECT set_config('application_name', :name, true)"), {"name": session})
        for statement in ("UPDATE outbound.sites SET kept_until = kept_until", *statements):
            result = await connection.execute(text(statement))
        return [*map(tuple, result)] if result.returns_rows else []


@pytest.mark.parametrize(("session", "left"), [(EARLIER, 1), (THIS, 3), ("psql", 3)])
async def test_earlier_release_finds_only_differences_that_it_knows(bench, session, left) -> None:
    async with bench() as outbound:
        await take_turn(
            outbound,
            THIS,
            f"""INSERT INTO outbound.differences SELECT '{VPD}', '1', code, code, '{{}}', '', state, now(), false, 0, ''
            FROM (VALUES ('account-changed', 'held'), ('job-changed', 'held'), ('account-open', 'undoing'))
                AS t(code, state)""",
            f"INSERT INTO outbound.counters VALUES ('{VPD}', 'checked jobs', 1)",
        )
        assert len(await take_turn(outbound, session, "SELECT code FROM outbound.differences")) == left
        checked = await take_turn(outbound, session, "SELECT name FROM outbound.counters WHERE name = 'checked jobs'")
        assert bool(checked) == (session != EARLIER)


async def test_approvals_and_their_revocation_count_whichever_release_took_them(bench) -> None:
    async with bench(accounts={"max_suspensions_always": 0}) as outbound:
        await outbound.sync_people(*make_people(3, termination_date=LAST_DAY))
        await take_turn(outbound, EARLIER, *(APPROVE.format(f"900000{number}") for number in range(3)))
        await take_turn(outbound, THIS, "DELETE FROM outbound.held_changes WHERE key = '9000000'")
        revoke = "DELETE FROM outbound.suspension_approvals WHERE person_id = '9000001'"
        await take_turn(outbound, EARLIER, revoke)
        await take_turn(outbound, THIS)
        outbound.advance_clock(days=7)
        await outbound.sync_people(*make_people(3, "leaver", 2, termination_date=LAST_DAY))
        assert [outbound.account(f"900000{number}")["suspended"] for number in range(3)] == [False, False, True]


async def test_what_one_release_holds_the_other_holds(bench) -> None:
    async with bench(accounts={"max_suspensions_always": 2}) as outbound:
        await outbound.sync_people(*make_people(3))
        await outbound.sync_people(*make_people(3, "leaver", 2, termination_date="2026-03-01"))
        pending = await take_turn(outbound, EARLIER, "SELECT count(*) FROM outbound.accounts WHERE dirty")
        assert pending == [(3,)]
        await take_turn(outbound, EARLIER, "DELETE FROM outbound.held_changes")  # as if it had held them itself
        await take_turn(outbound, THIS)
        await outbound.sync_people(*make_people(1, revision=3))  # the other two would fit in the limit
        assert (count_suspended(outbound), len((await outbound.holds.show("suspensions")).changes)) == (0, 2)
