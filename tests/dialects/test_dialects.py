"""Every dialect is refused by ``esrbridge check``, or ends like ``esr-cstf``. ``make dialects`` tries 500."""

import asyncio
import os

import pytest

from tests.dialects import story
from tests.dialects.generator import draw_dialect
from tests.dialects.known import CSTF
from tests.dialects.runner import check_dialects, run_story
from tests.support.embedded import reuse_database
from tests.support.sweeps import choose_part

TRUSTS_PER_BRIDGE = 25


def _read_seeds():
    """ESRBRIDGE_TEST_DIALECTS has seeds and ranges of them, such as ``7,20-29``."""
    spans = [span.split("-") for span in os.environ.get("ESRBRIDGE_TEST_DIALECTS", "0-2,6,40").split(",")]
    return [seed for span in spans for seed in range(int(span[0]), int(span[-1]) + 1)]


SEEDS = _read_seeds()
BATCHES = [SEEDS[start : start + TRUSTS_PER_BRIDGE] for start in range(0, len(SEEDS), TRUSTS_PER_BRIDGE)]


@pytest.mark.parametrize("seeds", BATCHES, ids=lambda seeds: f"{seeds[0]}-{seeds[-1]}")
def test_dialect_is_refused_or_ends_like_our_own_layout(tmp_path, seeds, record_property):
    dialects = [draw_dialect(seed) for seed in seeds]

    refusals = check_dialects(tmp_path / "check", dialects)
    accepted = [dialect for dialect in dialects if dialect.name not in refusals]
    accepted = choose_part(accepted, 2, "dialects")
    with reuse_database(tmp_path / "bridge"):
        runs = asyncio.run(run_story(tmp_path / "bridge", [CSTF, *accepted]))

    reference = runs[0]
    reference.compare("the LMS", reference.lms_by_day[story.DAYS[-1]], story.FINAL_LMS)
    problems = {run.trust.dialect.name: _judge_run(run, reference) for run in runs}
    for dialect in dialects:
        problems.setdefault(dialect.name, []).extend(_judge_check(dialect, refusals.get(dialect.name, [])))
    counts = {"ran": len(accepted), "refused": len(refusals), "wrong": sum(map(bool, problems.values()))}
    record_property("dialects", counts | {"worklist": sum(bool(run.worklist) for run in runs)})
    if lines := [f"{name}: {problem}" for name in problems for problem in problems[name]]:
        pytest.fail("\n".join([*lines, f"The profiles and files are in {tmp_path}"]), pytrace=False)


def _judge_check(dialect, errors):
    if not dialect.lacks:
        return [f"check refuses it: {error}" for error in errors]
    is_named = any(dialect.lacks in error for error in errors)
    return [] if is_named else [f"check does not name {dialect.lacks}: {errors}"]


def _judge_run(run, reference):
    dialect = run.trust.dialect
    if day := next((day for day in story.DAYS if run.lms_by_day[day] != reference.lms_by_day[day]), None):
        run.compare(f"on {day} the LMS", run.lms_by_day[day], reference.lms_by_day[day])
    run.compare("ESR", run.trust.describe_esr(), story.expect_in_esr(dialect))
    if dialect.can_withdraw:
        run.compare("the administrator's work", map(str, run.worklist), [])
    if not any(outcome.reason == "person_unknown" for outcome in run.trust.esr.outcomes):
        run.problems.append("ESR rejected nothing")
    return run.problems
