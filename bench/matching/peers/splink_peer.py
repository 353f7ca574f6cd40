"""Matches the same population with Splink, a probabilistic record linker.

Splink gets the details that the bridge has already extracted and normalised, including employee numbers from any field,
previous and preferred names, and term frequencies. It is trained without labels, as its documentation recommends.
"""

import logging
from collections import defaultdict
from typing import Any, Final

import pyarrow as pa
import splink.comparison_level_library as levels
import splink.comparison_library as comparisons
from splink import DuckDBAPI, Linker, SettingsCreator, block_on

from bench.matching.population import SETTINGS, Population
from services.outbound.matching.evidence import describe_accounts
from services.outbound.model.matches import Match
from shared.identity import Details, describe_person

Predictions = dict[str, list[tuple[float, str]]]
"""Each person's match probabilities and LMS IDs, best first."""

_IDENTIFIERS: Final = ("number", "ni_number", "email", "username")
_MIN_PROBABILITY: Final = 0.001


def predict_matches(population: Population) -> Predictions:
    """Train a model on the population and score its pairs."""
    people = {item.key: describe_person(item.person, item.directory_name) for item in population.claimants}
    known_numbers = frozenset(number for details in people.values() for number in details.numbers)
    described = describe_accounts(population.accounts, SETTINGS, known_numbers, {})
    accounts = {account.lms_id: details for account, details in zip(population.accounts, described, strict=True)}
    database = DuckDBAPI()
    tables = [
        database.register(
            pa.Table.from_pylist([_to_row(key, details, is_person=rows is people) for key, details in rows.items()]),
            dataset_display_name=name,
        )
        for name, rows in (("a_people", people), ("b_accounts", accounts))
    ]
    linker = Linker(tables, _build_settings(), log_level=logging.ERROR)
    training = linker.training
    training.estimate_probability_two_random_records_match([block_on(name) for name in _IDENTIFIERS], recall=0.9)
    training.estimate_u_using_random_sampling(max_pairs=1e7, seed=1)
    for rule in (block_on("number"), block_on("first_name", "last_name"), block_on("local_part")):
        training.estimate_parameters_using_expectation_maximisation(rule)
    pairs = linker.inference.predict(threshold_match_probability=_MIN_PROBABILITY).as_duckdbpyrelation()
    predictions: Predictions = {key: [] for key in people}
    for key, lms_id, probability in pairs.select("unique_id_l, unique_id_r, match_probability").fetchall():
        predictions[key].append((probability, lms_id))
    return {key: sorted(found, reverse=True) for key, found in predictions.items()}


def decide_best(predictions: Predictions, threshold: float) -> dict[str, Match]:
    """Link the pairs that are each other's best, and ask nothing."""
    best: dict[str, tuple[float, str]] = defaultdict(lambda: (0.0, ""))
    for key, found in predictions.items():
        for probability, lms_id in found:
            best[lms_id] = max(best[lms_id], (probability, key))
    return {
        key: Match("link", "", found[0][1])
        if found and found[0][0] >= threshold and best[found[0][1]][1] == key
        else Match("new", "")
        for key, found in predictions.items()
    }


def decide_with_review(predictions: Predictions, lower: float, upper: float) -> dict[str, Match]:
    """As ``decide_best`` at ``upper``, but ask about two accounts above it, or a free account above ``lower``."""
    matches = decide_best(predictions, upper)
    taken = {match.lms_id for match in matches.values()}
    for key, found in predictions.items():
        is_linked = matches[key].verdict == "link"
        if any(lms_id not in taken and chance >= (upper if is_linked else lower) for chance, lms_id in found):
            matches[key] = Match("ask", "")
    return matches


def _build_settings() -> SettingsCreator:
    return SettingsCreator(
        link_type="link_only",
        blocking_rules_to_generate_predictions=[
            *map(block_on, (*_IDENTIFIERS, "local_part", "birth_date")),
            block_on("last_name", "substr(first_name, 1, 1)"),
            block_on("first_name", "substr(last_name, 1, 2)"),
            "l.previous_last_name = r.last_name",
            "l.other_first_name = r.first_name AND l.last_name = r.last_name",
            "l.first_name = r.last_name AND l.last_name = r.first_name",
        ],
        comparisons=[
            _compare_names("first_name", "other_first_name", "last_name"),
            _compare_names("last_name", "previous_last_name", "first_name"),
            comparisons.DateOfBirthComparison("birth_date", input_is_string=True),
            comparisons.ExactMatch("number"),
            comparisons.DamerauLevenshteinAtThresholds("ni_number", 1),
            comparisons.CustomComparison(
                [
                    levels.NullLevel("email"),
                    levels.ExactMatchLevel("email"),
                    levels.ExactMatchLevel("username"),
                    levels.ExactMatchLevel("local_part"),
                    levels.ElseLevel(),
                ],
                "login",
            ),
        ],
    )


def _compare_names(name: str, alternative: str, swapped: str) -> comparisons.CustomComparison:
    return comparisons.CustomComparison(
        [
            levels.NullLevel(name),
            levels.ExactMatchLevel(name, term_frequency_adjustments=True),
            levels.CustomLevel(f"{alternative}_l = {name}_r OR {swapped}_l = {name}_r"),
            levels.JaroWinklerLevel(name, 0.92),
            levels.JaroWinklerLevel(name, 0.8),
            levels.ElseLevel(),
        ],
        name,
    )


def _to_row(key: str, details: Details, *, is_person: bool) -> dict[str, Any]:
    first_name, last_name = details.full_name
    return {
        "unique_id": key,
        "first_name": first_name,
        "last_name": last_name,
        "other_first_name": min(set(details.given_names) - {first_name}, default="") if is_person else "",
        "previous_last_name": "".join(details.previous_last_name),
        "birth_date": details.birth_date.isoformat() if details.birth_date else None,
        "number": min(details.employee_numbers, default=None),
        "ni_number": details.ni_number or None,
        "email": min(details.emails, default=None),
        "local_part": min(details.local_parts, default=None),
        "username": details.username,
    }
