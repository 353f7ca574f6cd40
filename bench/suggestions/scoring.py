"""Offers each course of ``courses.csv`` alone, so that no better name can hide a wrong match."""

import csv
from dataclasses import dataclass, field
from datetime import date
from pathlib import Path
from typing import Final

from services.competency.training.mappings.name_matching import CertificationMatcher, CertificationOption
from services.competency.training.translation.catalogue import Definition

CATALOGUE: Final = Path(__file__).with_name("courses.csv")
SPLITS: Final = ("tuning", "held-out")


@dataclass(slots=True)
class Score:
    """The results for one half of the catalogue."""

    right: int = 0
    near_misses: int = 0
    certain: int = 0
    """Courses that are certain for their own competence."""
    missed: list[str] = field(default_factory=list)
    """Courses that are not even a possible match for their own competence."""
    wrong: list[str] = field(default_factory=list)
    """Courses that are certain for another competence."""

    @property
    def suggested(self) -> int:
        """The courses that are a certain or possible match for their own competence."""
        return self.right - len(self.missed)


def score_split(split: str, suffix: str = "") -> Score:
    """Match one half of the catalogue against all of its competences, with ``suffix`` after each course's name."""
    with CATALOGUE.open(encoding="utf-8", newline="") as file:
        rows = list(csv.DictReader(file))
    definitions = [
        Definition(competence_id=title, competence_name=f"NHS|CSTF|{title} - 3 Years|", date_from=date.min)
        for title in sorted({row["competence"] for row in rows} - {""})
    ]
    score = Score()
    for row in rows:
        if row["split"] == split:
            _add_course(score, row["course"] + suffix, row["competence"], definitions)
    return score


def _add_course(score: Score, course: str, label: str, definitions: list[Definition]) -> None:
    matcher = CertificationMatcher([CertificationOption("C", course)], definitions)
    matches = {definition.competence_id: matcher.best_match(definition) for definition in definitions}
    if any(match.sure for title, match in matches.items() if title != label):
        score.wrong.append(course)
    if not label:
        score.near_misses += 1
        return
    score.right += 1
    score.certain += matches[label].sure
    if not matches[label].certification:
        score.missed.append(course)
