"""Turns each subject of a training record into a line of the page, with the reason for anything missing. No I/O."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from services.console.web.formatting import code_meaning, format_date
from services.console.web.pages.people import notes
from services.console.web.pages.people.login import Login
from services.console.web.pages.people.notes import Fix, Note
from services.console.web.pages.people.presence import NO, YES, Presence, find_in_esr, find_in_lms
from shared.contracts.reporting.training_record import Deliveries, SubjectRow, Training, TrainingRecord

_ORIGINS: Final = {"esr": "ESR", "lms": "LMS", "transfer": "Earlier employer", "other_record": "Linked record"}

_APPROVALS: Final = Fix(("approvals",), "View the approvals")

_NOT_COUNTING: Final[dict[str, tuple[str, Fix | None]]] = {
    "not_accepted": (
        "ESR has training {day} from before they joined, but the trust's rules do not accept it.",
        notes.MAPPINGS,
    ),
    "future": (
        "The training is dated {day}, so it does not count yet. If that is wrong, correct it where it was entered.",
        None,
    ),
    "removed_in_esr": (
        "The training {day} was deleted in ESR. If that was a mistake, it needs entering there again.",
        None,
    ),
    "removed_in_lms": (
        "The completion {day} was removed in the LMS. If that was a mistake, it needs entering there again.",
        None,
    ),
    "recalled": ("The training {day} was recalled as false.", Fix(("recalls",), "View the recalls")),
    "parked_person": (
        "Training has arrived, but it is waiting for ESR to send the person's own record.",
        notes.FULL_FILE,
    ),
    "parked_competence": (
        "The training {day} is waiting for ESR to send the definition of its competence.",
        notes.FULL_FILE,
    ),
    "unmapped": (
        "The LMS has a completion {day}, but its certification is not mapped to an ESR competence.",
        notes.MAPPINGS,
    ),
    "doubted": (
        "The completion {day} rests on prior learning or has an unexplained date, so it counts only once ESR has it.",
        _APPROVALS,
    ),
    "held": ("The training {day} is on hold, so it counts only once it is approved.", _APPROVALS),
    "rejected": ("The training {day} was rejected, so it does not count.", _APPROVALS),
    "one_way": ("The LMS has a completion {day}, but its mapping only goes from ESR to the LMS.", notes.MAPPINGS),
    "undated": ("The training {day} has no expiry date that can be worked out, so it does not count.", notes.MAPPINGS),
}

_WORD: Final = re.compile(r"[a-z]{4,}")
_COMMON_WORDS: Final = frozenset({"level", "year", "years", "safety", "training", "awareness", "basic", "cstf"})


@dataclass(frozen=True, slots=True)
class FailedRecord:
    """An unresolved dead letter about the person. ``references`` name the competence or certification, if any."""

    id: str
    code: str
    is_training: bool
    references: frozenset[str] = frozenset()

    def describe(self, subject: str) -> Note:
        """Return the note for it. ``subject`` begins the sentence."""
        sentence = f"{subject} could not be loaded{notes.append_code(code_meaning(self.code), self.code)}."
        return Note("failed_record", sentence, Fix(("dead-letters", self.id), "View the failed record"))

    def is_about(self, row: SubjectRow) -> bool:
        """Whether it is training in the row's subject."""
        return not self.references.isdisjoint((*row.competences, *row.certifications))


@dataclass(frozen=True, slots=True)
class Evidence:
    """What the services know of a person. ``deliveries`` is None if ``outbound`` did not respond."""

    record: TrainingRecord
    deliveries: Deliveries | None
    login: Login
    failed: Sequence[FailedRecord] = ()

    @property
    def unplaced_failures(self) -> list[FailedRecord]:
        """The failed records that belong to no row."""
        return [item for item in self.failed if not any(map(item.is_about, self.record.rows))]


@dataclass(frozen=True, slots=True)
class SubjectLine:
    """One line of the table."""

    row: SubjectRow
    in_esr: str
    in_lms: str
    origin: str
    achieved_on: str
    notes: Sequence[Note]

    @property
    def is_valid(self) -> bool:
        """Whether the person is up to date in the subject."""
        return _is_valid(self.row)


def build_lines(evidence: Evidence) -> list[SubjectLine]:
    """Return a line for each row of the record."""
    return [_build_line(row, evidence) for row in evidence.record.rows]


def _is_valid(row: SubjectRow) -> bool:
    return row.status not in ("expired", "never")


def _build_line(row: SubjectRow, evidence: Evidence) -> SubjectLine:
    shown = row.counting or row.not_counting[:1]
    in_esr = in_lms = Presence("Not known") if shown else NO
    deliveries = evidence.deliveries
    if deliveries is not None and shown:
        in_esr = _find_worst([find_in_esr(training, deliveries) for training in shown])
        in_lms = _find_worst([find_in_lms(training, deliveries, evidence.login) for training in shown])
    found = list(_explain_uncounted(row, evidence))
    if _is_valid(row):
        found += [presence.note for presence in (in_lms, in_esr) if presence.note]
        if row.status.startswith("due") and len(row.counting) > 1:
            due = " and ".join(part.title for part in row.counting if part.expires_on == row.expires_on)
            found.append(Note("part_due", f"The first part to expire is {due}."))
    elif not found and row.is_required:
        found = [_explain_gap(row, evidence)]
    origin = ", ".join(dict.fromkeys(_ORIGINS[training.origin] for training in shown))
    achieved_on = max((training.achieved_on for training in shown), default="")
    return SubjectLine(row, in_esr.word, in_lms.word, origin, achieved_on, found)


def _find_worst(parts: Sequence[Presence]) -> Presence:
    return next((part for part in parts if part != YES), YES)


def _explain_uncounted(row: SubjectRow, evidence: Evidence) -> Iterator[Note]:
    """Yield the reasons why training that the person may expect to see does not count."""
    failed = next((item for item in evidence.failed if item.is_about(row)), None)
    if failed:
        yield failed.describe("A record of this training arrived, but")
    if training := _find_relevant(row, evidence):
        template, fix = _NOT_COUNTING[training.state]
        day = format_date(training.achieved_on) if training.achieved_on else "an unknown date"
        if training.state != "future":
            day = f"from {day}"
        yield Note(training.state, template.format(day=day), fix)
    if row.is_met_by_duplicate:
        sentence = "The training is recorded under another ESR record that may be the same person."
        yield Note("duplicate", sentence, notes.DUPLICATES)


def _find_relevant(row: SubjectRow, evidence: Evidence) -> Training | None:
    """Return the newest training that would make a difference if it counted."""
    today = evidence.record.day.isoformat()
    counted_on = min((training.achieved_on for training in row.counting), default="") if _is_valid(row) else ""
    for training in row.not_counting:
        has_expired = "" < training.expires_on < today
        # A removal beside valid training is usually a correction.
        is_corrected = _is_valid(row) and training.state.startswith("removed")
        is_newer = not training.achieved_on or training.achieved_on > counted_on
        if is_newer and not is_corrected and not (has_expired and row.counting):
            return training
    return None


def _explain_gap(row: SubjectRow, evidence: Evidence) -> Note:
    """Say why a required subject is not met, when no record of it is held up."""
    if row.missing_parts:
        return Note(
            "part_missing", f"They have done only part of it, and still need {' and '.join(row.missing_parts)}."
        )
    if guess := _guess_lost_training(row, evidence):
        return guess
    if row.status == "expired" and row.expires_on >= evidence.record.day.isoformat():
        return Note("expires_first", f"It expires on {format_date(row.expires_on)}, before their first day.")
    if row.status == "expired":
        return Note("expired", f"It expired on {format_date(row.expires_on)}, and no renewal is recorded.")
    if row.other_levels:
        return Note(
            "wrong_level", f"They have {row.other_levels[0].title}, which is not the level or kind that they need."
        )
    return _explain_no_record(row)


def _explain_no_record(row: SubjectRow) -> Note:
    if not row.competences:
        return Note("undefined", "ESR has not sent a competence that meets this requirement.", notes.FULL_FILE)
    if not row.certifications:
        sentence = "ESR has no record of it, and no certification in the LMS is mapped to it."
        return Note("no_mapping", sentence, notes.MAPPINGS)
    return Note("nothing", "Neither ESR nor the LMS has reported this training.")


def _guess_lost_training(row: SubjectRow, evidence: Evidence) -> Note | None:
    """Point to training that could not be placed in any subject, but may be this one."""
    today, words = evidence.record.day.isoformat(), _list_words(row.title)
    for other in evidence.record.rows:
        for training in other.not_counting:
            is_current = not "" < training.expires_on < today
            if training.state == "unmapped" and is_current and words & _list_words(training.title):
                sentence = f"They completed {training.title} in the LMS, which may be this training but is not mapped."
                return Note("unmapped", sentence, notes.MAPPINGS)
    for failed in evidence.unplaced_failures:
        if failed.is_training and words & _list_words(" ".join(failed.references)):
            return failed.describe("A record that may be this training")
    return None


def _list_words(title: str) -> set[str]:
    return set(_WORD.findall(title.casefold())) - _COMMON_WORDS
