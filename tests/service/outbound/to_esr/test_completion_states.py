"""Where a completion is after each event and decision, whether it is a task, and whether a resend takes it."""

from contextlib import suppress

import pytest

from services.outbound.store.reports import cause_store
from shared import events
from shared.errors import DecisionError
from tests.service.outbound.to_esr.bench import FERN, LMS, VPD, completion_bench

pytestmark = pytest.mark.usefixtures("reused_database")

FIRST = "L999-0000000001"


@pytest.fixture
async def bench(database, passwords, tmp_path):
    async with completion_bench(database, passwords, tmp_path) as bench:
        await bench.send_person()
        await bench.send_completion()
        yield bench


async def play(bench, step):
    name, _, value = step.partition(" ")
    if name == "night":
        await bench.run_night()
    elif name == "answer":
        await bench.confirm(value)
    elif name == "late":
        await bench.handle_events(bench.overdue(bench.events_of(events.CompletionSent)[-1]))
    elif name == "shown":
        values = {"person_id": FERN, "key": "e", "revision": 1, "competence_id": "5001", "completed_on": value}
        await bench.handle_events(events.CompetenceMirrored(vpd=VPD, cause=LMS, **values))
    elif name == "expiry":
        await bench.send_completion(expires_on=value)
    elif name == "date":
        await bench.send_completion(achieved_on=value)
    elif name == "removed":
        await bench.handle_events(bench.withdrawn())
    elif name == "resend":
        await bench.commands.resend(VPD, "agreed", reference=FIRST)
    else:
        await bench.commands.decide(VPD, name, "agreed", person_id=FERN, key="k")


HISTORIES = {
    "": "waiting",
    "withdraw": "withdrawn",
    "withdraw, restore": "waiting",
    "night": "sent",
    "night, late": "overdue",
    "night, answer": "confirmed",
    "night, answer, date 2026-03-02": "waiting",
    "night, answer, removed": "withdrawing",
    "night, answer, withdraw, night": "sent",
    "night, answer, withdraw, night, answer": "withdrawn",
    "night, answer, withdraw, night, answer X200": "rejected",
    "night, answer B208": "held_by_esr",
    "night, answer B206": "resending",
    "night, answer B211": "worklist",
    "night, answer B211, shown 2026-03-01": "held_by_esr",
    "expiry 2026-03-04, night, answer B211, night": "expired",
    "night, answer B202": "rejected",
    "night, answer B202, night": "rejected",
    "night, answer B202, resend": "resending",
    "night, answer B202, settle": "abandoned",
    "night, answer B202, settle, night": "abandoned",
    "night, answer B202, settle, reopen": "rejected",
    "night, answer B202, settle, date 2026-03-02": "waiting",
    "night, answer B202, withdraw": "withdrawn",
    "night, answer B202, removed": "withdrawn",
    "night, answer B202, shown 2026-03-01": "held_by_esr",
    "night, answer B202, shown 2026-03-02": "held_by_esr",
    "night, answer B202, shown 2026-02-01": "rejected",
    "night, answer B202, shown 2036-03-01": "rejected",
    "night, answer B205, date 2026-03-02": "waiting",
    "expiry 2027-03-01, night, answer, shown 2026-03-01, expiry 2028-03-01, night, answer B202": "rejected",
}


@pytest.mark.parametrize(("history", "state"), HISTORIES.items())
async def test_state_decides_the_task_and_what_a_resend_takes(bench, history, state):
    for step in filter(None, history.split(", ")):
        await play(bench, step)
    status = await bench.locate()
    async with bench.work.reading() as connection:
        tasks = await cause_store.COMPLETIONS(connection, bench.trust, bench.clock.now())
    assert (status.state, len(tasks)) == (state, state == "rejected")

    resent = 0
    with suppress(DecisionError):
        resent = (await bench.commands.resend(VPD, "all", file=(bench.file_names or ["none"])[-1])).completions
    assert bool(resent) == ("resend" in status.actions or state == "resending")
    assert bool(resent) == (state in ("sent", "overdue", "rejected", "resending", "worklist", "expired"))


@pytest.mark.parametrize("ending", ["settle", "withdraw", "removed", "shown 2026-03-01"])
async def test_rejected_completion_that_has_ended_is_not_resent_when_the_person_changes(bench, ending):
    for step in ("night", "answer B202", ending):
        await play(bench, step)
    await bench.send_person(last_name="Corrected")
    assert await bench.run_night() == []
    status = await bench.locate()
    assert ("by a.nother" in status.text) == (ending in ("settle", "withdraw"))
    assert (status.owner, "resent" in status.next) == (None, False)
