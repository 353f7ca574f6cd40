"""Goals are judged from measurements, and stay open if the run is too small to decide."""

from typing import Any

import pytest

from bench.national import report
from bench.national.goals import Goal, evaluate_goals


def _run(records: int, seconds: float, mib: float) -> dict[str, Any]:
    return {
        "records": records,
        "seconds": seconds,
        "per second": records / seconds,
        "cpu seconds": {"people": seconds, "postgres": seconds},
        "peak MiB": {"people": mib, "postgres": 900.0},
        "counted": {"events": records},
    }


def _results(**overrides: Any) -> dict[str, Any]:
    whole = [_run(100_000, 25, 120), _run(1_000_000, 250, 130)]
    peers = {"faststream": {"per second": 195.0}, "celery": {"per second": 100.0}}
    limits = {"publish per second": 19_000.0, "consume per second": 90_000.0, "copy per second": 60_000.0}
    return {"whole": whole, "alone": _run(100_000, 25, 120), "peers": peers, "limits": limits} | overrides


def _verdicts(results: dict[str, Any]) -> dict[str, str]:
    return {goal.label: goal.verdict for goal in evaluate_goals(results)}


def test_unobserved_run_is_compared_with_peers_and_broker_limit() -> None:
    goals = {goal.label: goal for goal in evaluate_goals(_results())}

    assert goals["the whole, against faststream"] == Goal(
        "the whole, against faststream", "at least 20 times", "20.5 times", met=True
    )
    assert goals["the whole, against celery"].met is None
    assert goals["the whole, against raw confirmed publishing"].measured == "0.211"
    assert goals["25 million records"].measured == "in 1.7 hours"
    assert goals["25 million records"].met is False


def test_slower_pipeline_misses_the_goals() -> None:
    verdicts = _verdicts(_results(alone=_run(100_000, 30, 130)))

    assert verdicts["the whole, against faststream"] == "**not met**"
    assert verdicts["the whole, against raw confirmed publishing"] == "**not met**"


def test_memory_goals_check_size_and_growth_of_bridge_processes() -> None:
    verdicts = _verdicts(_results())
    grown = _verdicts(_results(whole=[_run(100_000, 25, 120), _run(1_000_000, 250, 290)]))
    large = _verdicts(_results(whole=[_run(100_000, 25, 310), _run(1_000_000, 250, 310)]))
    goal_name = "memory of a process over 1,000,000 records"

    assert (verdicts[goal_name], verdicts["the same, flat"]) == ("met", "met")
    assert (grown[goal_name], grown["the same, flat"]) == ("met", "**not met**")
    assert (large[goal_name], large["the same, flat"]) == ("**not met**", "met")


def test_cost_per_record_grows_by_fifteen_percent_at_most() -> None:
    goal_name = "cost per record, 100,000 to 1,000,000"

    assert _verdicts(_results(whole=[_run(100_000, 25, 120), _run(1_000_000, 287, 120)]))[goal_name] == "met"
    assert _verdicts(_results(whole=[_run(100_000, 25, 120), _run(1_000_000, 288, 120)]))[goal_name] == "**not met**"
    assert _verdicts(_results(whole=[_run(100_000, 25, 120), _run(1_000_000, 200, 120)]))[goal_name] == "met"


def test_small_run_can_miss_a_goal_but_not_meet_it() -> None:
    small = [_run(100_000, 25, 120), _run(300_000, 75, 130)]
    dead = {"letters": 5_000, "of first": 0.7, "of first, with the plan": 0.6}

    verdicts = _verdicts(_results(whole=small, **{"dead letters": dead}))
    missed = _verdicts(_results(**{"dead letters": dead | {"of first, with the plan": 0.59}}))

    assert verdicts["memory of a process over 300,000 records"] == "open"
    assert verdicts["cost per record, 100,000 to 300,000"] == "open"
    assert verdicts["replay of 5,000, against first processing"] == "open"
    assert missed["replay of 5,000, against first processing"] == "**not met**"


@pytest.mark.parametrize(
    ("days", "grown", "verdict"), [(7.1, 2.9, "met"), (7.1, 3.1, "**not met**"), (6.9, 2.9, "open")]
)
def test_memory_at_rest_is_judged_over_a_week(days: float, grown: float, verdict: str) -> None:
    week = {"days": days, "MiB": {"people": [60.0, 61.0, 60.5], "console": [80.0, 99.0, 80.0 + grown]}}

    assert _verdicts({"week": week}) == {f"memory of a process over {days} days at rest": verdict}


@pytest.mark.parametrize(
    ("days", "trusts", "grown", "verdict"),
    [(7, 300, 2.9, "met"), (6, 300, 2.9, "open"), (7, 299, 2.9, "open"), (1, 10, 3.1, "**not met**")],
)
def test_memory_over_nights_is_judged_with_a_week_of_all_trusts(days, trusts, grown, verdict):
    nights = {"days": days, "trusts": trusts, "MiB": {"people": [60.0, 60.0 + grown]}}
    goal_name = f"memory of a process over {days} nights of {trusts} trusts at rest"

    assert _verdicts({"nights": nights}) == {goal_name: verdict}


def test_latency_beside_a_full_file_is_measured_against_quiet() -> None:
    latency = {"records": 300, "full file": 999_992, "quiet": {"p99 ms": 400.0}, "beside": {"p99 ms": 1_200.0}}
    slow = latency | {"beside": {"p99 ms": 1_201.0}}
    goal_name = "the same beside a full file of 999,992"

    assert _verdicts(_results(latency=latency))["changes file of 300, p99 quiet"] == "met"
    assert _verdicts(_results(latency=latency))[goal_name] == "met"
    assert _verdicts(_results(latency=slow))[goal_name] == "**not met**"
    smaller = _verdicts(_results(latency=latency | {"full file": 60_000}))
    assert smaller["the same beside a full file of 60,000"] == "open"


def test_stages_that_were_not_run_have_no_goal_and_no_table() -> None:
    machine = dict.fromkeys(
        ("at", "cores", "processor", "memory GiB", "system", "python", "rabbitmq", "postgresql", "load"), "?"
    )

    assert evaluate_goals({}) == []
    assert "| Goal |" not in report.format_report({"machine": machine})
    assert report.format_report({"machine": machine} | _results()).index("| Goal |") < report.format_report(
        {"machine": machine} | _results()
    ).index("| What |")


def test_the_manual_gets_no_goals_and_a_labelled_extrapolation() -> None:
    machine = dict.fromkeys(
        ("at", "cores", "processor", "memory GiB", "system", "python", "rabbitmq", "postgresql", "load"), "?"
    )

    summary = report.format_summary({"machine": machine} | _results())

    assert "| 25,000,000 records, extrapolated from that file, without an LMS | 1.7 hours |" in summary
    assert "| Memory of the largest service, with 1,000,000 records | 130 MiB |" in summary
    assert "Goal" not in summary
