"""Which of a person's like items an answer is about, if it names neither a reference nor a file."""

from datetime import UTC, datetime

import pytest

from services.confirmations.domain import ItemOutcome, RecordConfirmation, RecordContent, SentItem
from services.confirmations.matching.placement import AnswerLine, Candidate, CandidateIndex, place_lines
from shared.esr.abilities import Abilities
from shared.facts import Version

CONTENT = RecordContent("7", competence_id="100")
NOW = datetime(2026, 3, 3, tzinfo=UTC)
OUTCOMES = {
    "ok": ItemOutcome("confirmed"),
    "id1": ItemOutcome("confirmed", esr_record_id="1"),
    "id2": ItemOutcome("confirmed", esr_record_id="2"),
    "warn": ItemOutcome("confirmed", "X200", warning=True),
    "fail": ItemOutcome("rejected", "B201"),
    "held": ItemOutcome("rejected", "B208"),
}


def place(story: str, **abilities) -> str:
    """Run files in turn: capitals are references sent, and other words are lines. Return each line's item and file."""
    items, lines = [], []
    for number, file in enumerate(story.split(","), start=1):
        for position, word in enumerate(file.split(), start=1):
            if word.isupper():
                items.append(Candidate(SentItem(position, content=CONTENT), word, str(number), number, NOW))
            else:
                line = RecordConfirmation(Version(str(number), number, position), OUTCOMES[word], content=CONTENT)
                lines.append(AnswerLine(line, received_at=NOW, last_sent_number=number))
    placed = place_lines(lines[::-1], CandidateIndex(items[::-1]), Abilities(answers_have_summary=False, **abilities))
    candidates = [placed[line.version].candidate for line in lines]
    return " ".join(entry.reference + entry.sent_file if entry else "?" for entry in candidates)


@pytest.mark.parametrize(
    ("story", "expected"),
    [
        ("A, ok, B, fail", "A1 B3"),
        ("A, fail, A, ok", "A1 A3"),
        ("A, A, ok, B, fail", "A2 B4"),  # the first file was lost
        ("A, A, ok, B, held, fail", "A1 A2 B4"),  # it was only late
        ("A, ok, B, fail, ok", "A1 B3 A1"),  # the first answer again
        ("A, fail, B, fail, ok", "A1 B3 ?"),
        ("A, B, ok", "?"),
        ("A, B, ok warn", "? ?"),
        ("A, B, fail, ok", "A1 B2"),
        ("A B, fail ok", "A1 B1"),
        ("A B, id1 warn id2", "A1 A1 B1"),
        ("A B, warn id1 warn id2", "A1 A1 B1 B1"),
        ("A B, ok fail ok", "? ? ?"),
    ],
)
def test_answers_are_placed_only_where_that_takes_no_guess(story: str, expected: str) -> None:
    assert place(story) == expected


def test_among_exceptions_a_warning_and_a_failure_may_be_about_one_item() -> None:
    assert place("A B, warn fail", answer_detail="exceptions_only") == "? ?"
