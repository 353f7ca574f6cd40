"""The outcomes in a running service."""

from datetime import timedelta

from sqlalchemy import text

from services.outbound.features.outcomes import read_metrics
from shared.common.metrics.snapshot import OUTCOME_PEOPLE
from shared.contracts.attention.outcomes import GET_OUTCOMES, LIST_MISSES
from shared.contracts.attention.tasks import LIST_TASK_CAUSES, TaskCause
from shared.contracts.lms.approvals import APPROVE_HOLD, REJECT_HOLD
from shared.events import TrainingHistoryChanged, UncountedWork
from tests.service.outbound.bench import VPD
from tests.service.outbound.reconciliation.conftest import IDNUMBER


async def list_misses(outbound) -> list[tuple[str, str]]:
    return [(miss.reason, miss.cause) for miss in await outbound.call(LIST_MISSES)]


async def list_verified(outbound) -> list[bool]:
    return [figures.verified for figures in await outbound.call(GET_OUTCOMES)]


async def test_file_after_the_nightly_check_is_judged_when_the_rest_is_over(start) -> None:
    outbound = await start()
    unknown = outbound.achieved(key="2", certification="NONE")
    await outbound.receive(outbound.person(email=""), outbound.achieved(), unknown)
    assert await list_misses(outbound) == []
    async with outbound.work.engine.begin() as connection:
        await connection.execute(text("UPDATE outbound.outcome_checks SET rests_until = clock_timestamp()"))
    await outbound.run_job("reconcile")
    assert await list_misses(outbound) == [("cannot-sign-in", "cannot-sign-in"), ("not-in-lms", "learning-refused")]
    (first,) = await outbound.call(LIST_MISSES, limit=1, reveal=True)
    (second,) = await outbound.call(LIST_MISSES, after=first.cursor)
    assert (bool(first.name), second.name, second.subject) == (True, "", "NONE")
    async with outbound.work.reading() as connection:
        gauges = await read_metrics(connection, [outbound.trust], outbound.clock.now())
    assert gauges[OUTCOME_PEOPLE][VPD, "starters-ready", "missed"] == 1

    outbound.site.edit_account(IDNUMBER, email="fern@trust.example")
    await outbound.next_night()
    assert await list_misses(outbound) == [("not-in-lms", "learning-refused")]
    assert {kind for kind, _, _ in await outbound.issues()} == {"learning-refused"}


async def test_lost_training_misses_only_while_its_repair_is_held(start) -> None:
    outbound = await start(reconciliation={"max_changes_always": 1})
    await outbound.receive(outbound.person(), outbound.person("9000002"))
    backup = outbound.site.back_up()
    await outbound.receive(outbound.achieved(), outbound.achieved(person_id="9000002"))
    outbound.site.restore(backup)
    await outbound.next_night()
    assert await list_misses(outbound) == [("not-in-lms", "repairs")] * 2
    assert await outbound.decide_repairs(APPROVE_HOLD) == 2
    await outbound.run_job("reconcile")
    assert await list_misses(outbound) == []


async def test_a_decision_ends_the_rest(start) -> None:
    outbound = await start(reconciliation={"max_changes_always": 1})
    await outbound.receive(outbound.person(), outbound.person("9000002"))
    backup = outbound.site.back_up()
    await outbound.receive(outbound.achieved(), outbound.achieved(person_id="9000002"))
    outbound.site.restore(backup)
    await outbound.next_night()
    await outbound.receive(outbound.person("9000003", email=""))
    assert ("cannot-sign-in", "cannot-sign-in") not in await list_misses(outbound)
    await outbound.decide_repairs(REJECT_HOLD)
    await outbound.run_job("reconcile")
    assert ("cannot-sign-in", "cannot-sign-in") in await list_misses(outbound)


async def test_what_a_driver_cannot_read_and_an_old_check_are_not_verified(start) -> None:
    outbound = await start("files")
    assert await list_verified(outbound) == [False, False, False, True]
    outbound.clock.set(outbound.clock.now() + timedelta(hours=31))
    assert await list_verified(outbound) == [False] * 4


async def list_uncounted(outbound) -> dict[str, TaskCause]:
    causes = await outbound.client.call(LIST_TASK_CAUSES.at(VPD).on("outbound"))
    assert {cause.what for cause in causes} <= {"renewal-uncounted"}
    return {cause.subject: cause for cause in causes}


def report_work(outbound, person_id, **bases):
    work = tuple(UncountedWork(course, "2026-01-05", basis) for course, basis in bases.items())
    return outbound.event(TrainingHistoryChanged, person_id, uncounted=work)


async def test_uncounted_work_is_one_task_for_each_course_until_the_feed_clears_it(start) -> None:
    outbound = await start()
    await outbound.receive(outbound.person("1"), outbound.person("2"))
    await outbound.receive(
        report_work(outbound, "1", FIRE="mark", SGA="newer"), report_work(outbound, "2", FIRE="view")
    )
    await outbound.next_night()

    assert await list_misses(outbound) == [("not-sent", "renewal-uncounted")] * 3
    assert await outbound.issues() == {("renewal-uncounted", 3, "")}
    tasks = await list_uncounted(outbound)
    assert {course: task.person_ids for course, task in tasks.items()} == {"FIRE": ["1", "2"], "SGA": ["1"]}
    assert [words in tasks["FIRE"].advice for words in ("same mark", "package", "ticked")] == [True, False, True]
    assert "More, Renewals" in tasks["SGA"].advice

    await outbound.receive(report_work(outbound, "1"), sync=False)
    assert {course: task.person_ids for course, task in (await list_uncounted(outbound)).items()} == {"FIRE": ["2"]}
    await outbound.next_night()
    assert await list_misses(outbound) == [("not-sent", "renewal-uncounted")]
