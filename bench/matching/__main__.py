"""Prints the matcher's results and Splink's as Markdown. Exits with 1 if the standard mix misses the goal."""

import argparse
import sys
from collections import Counter
from collections.abc import Callable
from functools import partial
from time import perf_counter, process_time
from typing import Final, TypeVar

from bench.matching.population import SETTINGS, Population, invent_population
from bench.matching.scoring import Score, score_matches
from services.outbound.matching.matcher import match_people

MAX_SHARE_OF_QUESTIONS: Final = 0.03
_THRESHOLDS: Final = (0.01, 0.1, 0.5, 0.9, 0.99, 0.999, 0.9999)
_HEADINGS: Final = (
    "Seed", "Matcher", "Wrong links", "Unasked duplicates", "Untraceable", "Questions", "Precision", "Recall",
    "Seconds", "CPU seconds",
)  # fmt: skip

Result = TypeVar("Result")


def main() -> int:
    """Run the benchmark."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--people", type=int, default=18_000)
    parser.add_argument("--seeds", type=int, nargs="+", default=range(51, 61), help="the rules were tuned up to 50")
    parser.add_argument("--untidiness", type=float, default=1.0, help="multiplies the faults")
    parser.add_argument("--without-splink", action="store_true")
    options = parser.parse_args()
    print(f"| {' | '.join(_HEADINGS)} |\n|{'---|' * len(_HEADINGS)}")
    is_met = True
    for seed in options.seeds:
        population = invent_population(options.people, seed, options.untidiness)
        matches, times = _measure(partial(match_people, population.claimants, population.accounts, SETTINGS, {}))
        score = score_matches(population, matches)
        _print_row(seed, "ESR Bridge", score, times)
        is_met &= not score.wrong_links
        is_met &= score.questions <= MAX_SHARE_OF_QUESTIONS * score.people
        if not options.without_splink:
            _run_splink(seed, population)
    _print_mix(population)
    print(f"\nGoal {'met' if is_met else 'missed'}: no wrong link, and at most 3 % questions.")
    return int(options.untidiness == 1 and not is_met)


def _run_splink(seed: int, population: Population) -> None:
    """Report Splink at the thresholds that turn out best, which favours it: a trust would not know the truth."""
    from bench.matching.peers import splink_peer  # noqa: PLC0415 - Splink is optional

    predictions, times = _measure(partial(splink_peer.predict_matches, population))
    plain = [score_matches(population, splink_peer.decide_best(predictions, limit)) for limit in _THRESHOLDS]
    _print_row(seed, "Splink, no questions", min(plain, key=_count_errors), times)
    reviewed = [
        score_matches(population, splink_peer.decide_with_review(predictions, lower, upper))
        for upper in _THRESHOLDS
        for lower in (0.001, *_THRESHOLDS)
        if lower <= upper
    ]
    affordable = [score for score in reviewed if score.questions <= MAX_SHARE_OF_QUESTIONS * score.people]
    if affordable:
        _print_row(seed, "Splink, up to 3 % questions", min(affordable, key=_count_errors), times)
    _print_row(seed, "Splink, fewest errors", min(reviewed, key=_count_errors), times)


def _count_errors(score: Score) -> tuple[int, int]:
    return score.wrong_links + score.unasked_duplicates, score.questions


def _measure(work: Callable[[], Result]) -> tuple[Result, tuple[float, float]]:
    started, cpu_started = perf_counter(), process_time()
    return work(), (perf_counter() - started, process_time() - cpu_started)


def _print_row(seed: int, name: str, score: Score, times: tuple[float, float]) -> None:
    print(
        f"| {seed} | {name} | {score.wrong_links} | {score.unasked_duplicates} | {score.untraceable_duplicates} "
        f"| {score.questions} ({100 * score.questions / score.people:.2f} %) | {score.precision:.4f} "
        f"| {score.recall:.4f} | {times[0]:.1f} | {times[1]:.1f} |",
        flush=True,
    )


def _print_mix(population: Population) -> None:
    names = Counter((claimant.person.first_name, claimant.person.last_name) for claimant in population.claimants)
    print(f"\nThe last seed has {len(population.accounts):,} accounts.\n")
    print(f"- people who share both names with a colleague: {sum(count for count in names.values() if count > 1):,}")
    for name, count in population.mix.most_common():
        print(f"- {name}: {count:,}")


if __name__ == "__main__":
    sys.exit(main())
