"""Scores a matcher's results against the truth."""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass

from bench.matching.population import Population
from services.outbound.model.matches import Match


@dataclass(frozen=True, slots=True)
class Score:
    """Counts of people. A link to the person's own stale account is wrong."""

    people: int
    with_account: int
    right_links: int
    wrong_links: int
    unasked_duplicates: int
    """People who have an account, and would get a second one without a question."""
    untraceable_duplicates: int
    """The same, where the account shares no identifier and no last name. These are not in the count above."""
    questions: int

    @property
    def precision(self) -> float:
        """The share of automatic links that are right."""
        return self.right_links / max(self.right_links + self.wrong_links, 1)

    @property
    def recall(self) -> float:
        """The share of people with an account who are linked to it automatically."""
        return self.right_links / self.with_account


def score_matches(population: Population, matches: Mapping[str, Match]) -> Score:
    """Score the results. Leavers count like everyone else, although the bridge asks nothing about them."""
    outcomes = Counter(classify_outcome(population, key, match) for key, match in matches.items())
    counts = (outcomes[name] for name in ("right", "wrong", "duplicate", "untraceable", "question"))
    return Score(len(matches), len(population.right_accounts), *counts)


def classify_outcome(population: Population, key: str, match: Match) -> str:
    """Return ``right``, ``wrong``, ``duplicate``, ``untraceable``, ``question`` or ``new``."""
    right_account = population.right_accounts.get(key)
    if match.verdict == "link":
        return "right" if match.lms_id == right_account else "wrong"
    if match.verdict == "ask":
        return "question"
    return "new" if right_account is None else "untraceable" if right_account in population.untraceable else "duplicate"
