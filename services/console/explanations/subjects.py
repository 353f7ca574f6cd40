"""Explains each subject of a training record, with the reason for anything missing. No I/O."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from typing import Final

from services.console.codes import code_meaning
from services.console.explanations.presence import NO, YES, Presence, build_note, find_presence, follow_answer
from shared.common.clock import format_day
from shared.contracts.attention.answers import Answer, MissNote, PersonAnswers
from shared.contracts.attention.declaration import Owner
from shared.contracts.attention.explanations import CountedTraining, SubjectExplanation
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.outcomes import MissReason
from shared.contracts.attention.task_wording import write_out_days
from shared.contracts.reporting.training_record import SubjectRow, Training, TrainingRecord, TrainingState

_ORIGINS: Final = {"esr": "ESR", "lms": "LMS", "transfer": "Earlier employer", "other_record": "Linked record"}

_NOT_KNOWN: Final = Presence("Not known")

_IF_MISTAKEN: Final = "If that was a mistake, it needs entering there again."

_NOT_COUNTING: Final[dict[TrainingState, tuple[str, str]]] = {
    "not_accepted": (
        "ESR has training {day} from before they joined, but the trust's rules do not accept it.",
        "mappings",
    ),
    "future": (
        "The training is dated {day}, so it does not count yet. If that is wrong, correct it where it was entered.",
        "",
    ),
    "removed_in_esr": (f"The training {{day}} was deleted in ESR. {_IF_MISTAKEN}", ""),
    "removed_in_lms": (f"The completion {{day}} was removed in the LMS. {_IF_MISTAKEN}", ""),
    "recalled": ("The training {day} was recalled as false.", "recalls"),
    "parked_person": ("Training has arrived, but it is waiting for ESR to send the person's own record.", "full-file"),
    "parked_competence": (
        "The training {day} is waiting for ESR to send the definition of its competence.",
        "full-file",
    ),
    "unmapped": (
        "The LMS has a completion {day}, but its certification is not mapped to an ESR competence.",
        "mappings",
    ),
    "doubted": (
        "The completion {day} rests on prior learning or has an unexplained date, so it counts only once ESR has it.",
        "",
    ),
    "held": ("The training {day} is on hold, so it counts only once it is approved.", ""),
    "rejected": ("The training {day} was rejected, so it does not count.", ""),
    "one_way": ("The LMS has a completion {day}, but its mapping only goes from ESR to the LMS.", "mappings"),
    "undated": ("The training {day} has no expiry date that can be worked out, so it does not count.", "mappings"),
}
"""A sentence and a page for each state in which training does not count."""

_STOPPED: Final = ("held", "declined", "withdrawal_held", "rejected", "unsendable", "unanswered", "worklist")
"""These states are told even of training that does not count, because a task or a decision concerns it."""

_WORD: Final = re.compile(r"[a-z]{4,}")
_COMMON_WORDS: Final = frozenset({"level", "year", "years", "safety", "training", "awareness", "basic", "cstf"})


@dataclass(frozen=True, slots=True)
class FailedRecord:
    """An unresolved dead letter about the person. ``references`` name the competence or certification, if any."""

    id: str
    code: str
    is_training: bool
    references: frozenset[str] = frozenset()

    def describe(self, subject: str) -> Answer:
        """Return the note for it. ``subject`` begins the sentence."""
        meaning = code_meaning(self.code)
        text = f"{subject} could not be loaded{meaning and f': {meaning}'} ({self.code})."
        return build_note("failed_record", text, f"dead-letters/{self.id}", IssueKind.DEAD_LETTERS.get_owner(self.code))

    def is_about(self, row: SubjectRow) -> bool:
        """Whether it is training in the row's subject."""
        return not self.references.isdisjoint((*row.competences, *row.certifications))


@dataclass(frozen=True, slots=True)
class Evidence:
    """What the services know of a person. ``answers`` is None if ``outbound`` did not respond."""

    record: TrainingRecord
    answers: PersonAnswers | None
    failed: Sequence[FailedRecord] = ()

    @property
    def unplaced_failures(self) -> list[FailedRecord]:
        """The failed records that belong to no row."""
        return [item for item in self.failed if not any(map(item.is_about, self.record.rows))]


def explain_subjects(evidence: Evidence) -> list[SubjectExplanation]:
    """Explain each row of the record."""
    return [_explain_subject(row, evidence) for row in evidence.record.rows]


def list_other_notes(evidence: Evidence, subjects: Sequence[SubjectExplanation]) -> list[Answer]:
    """Return the misses, failed records and stopped changes that no subject tells of."""
    placed = {name for row in evidence.record.rows for name in row.certifications}
    notes = [
        _name(miss.answer, miss.certification) for miss in _list_misses(evidence) if miss.certification not in placed
    ]
    for failed in evidence.unplaced_failures:
        subject = "A training record for them" if failed.is_training else "A record about them"
        notes.append(failed.describe(subject))
    told = [note for subject in subjects for note in subject.notes]
    return notes + [_name(answer, answer.about) for answer in _list_stopped(evidence.answers) if answer not in told]


def _list_stopped(answers: PersonAnswers | None) -> list[Answer]:
    if answers is None:
        return []
    by_record: list[Mapping[str, Answer]] = [*answers.to_esr.values(), *answers.to_lms.values()]
    by_record += answers.back_to_lms.values()
    return [answer for by_key in by_record for answer in by_key.values() if answer.state in _STOPPED]


def _list_misses(evidence: Evidence) -> Sequence[MissNote]:
    return evidence.answers.misses if evidence.answers else ()


def _name(answer: Answer, about: str) -> Answer:
    return answer.model_copy(update={"text": f"{write_out_days(about)}: {answer.text}"}) if about else answer


def _is_valid(row: SubjectRow) -> bool:
    return row.status not in ("expired", "never")


def _explain_subject(row: SubjectRow, evidence: Evidence) -> SubjectExplanation:
    shown = row.counting or row.not_counting[:1]
    in_esr, in_lms = locate_training(shown, evidence.answers)
    notes = list(_explain_uncounted(row, evidence))
    if _is_valid(row):
        notes += [presence.note for presence in (in_lms, in_esr) if presence.note]
        if row.status.startswith("due") and len(row.counting) > 1:
            due = " and ".join(part.title for part in row.counting if part.expires_on == row.expires_on)
            notes.append(build_note("part_due", f"The first part to expire is {due}."))
    elif not notes and row.is_required:
        notes = [_explain_gap(row, evidence)]
    # The last check has seen the LMS itself, so it overrules what the LMS said when it was written to.
    for miss in _list_misses(evidence):
        if miss.certification in row.certifications and miss.is_about_esr and in_lms.word == NO.word:
            in_lms = _NOT_KNOWN  # it saw a pass that the LMS has not reported
        is_explained = (in_esr if miss.is_about_esr else in_lms).note or any(
            note.page == miss.answer.page != "" for note in notes
        )
        if miss.certification in row.certifications and not is_explained:
            notes.append(_name(miss.answer, miss.certification) if len(row.certifications) > 1 else miss.answer)
            if miss.reason is MissReason.NOT_IN_LMS:
                in_lms = _NOT_KNOWN if row.not_counting else NO  # it may mean one of the others
    return SubjectExplanation(
        **row.model_dump(include={"title", "is_required", "required_by", "status", "expires_on", "due_on"}),
        is_valid=_is_valid(row),
        achieved_on=max((training.achieved_on for training in shown), default=""),
        origin=", ".join(dict.fromkeys(_ORIGINS[training.origin] for training in shown)),
        in_esr=in_esr.word,
        in_lms=in_lms.word,
        counting=[CountedTraining(**item.model_dump(include={*CountedTraining.model_fields})) for item in row.counting],
        notes=notes,
    )


def locate_training(parts: Sequence[Training], answers: PersonAnswers | None) -> tuple[Presence, Presence]:
    """Return whether ESR and the LMS have all of some training."""
    if not parts:
        return NO, NO
    if answers is None:
        return _NOT_KNOWN, _NOT_KNOWN
    in_esr = [find_presence(part.in_esr, answers.to_esr, answers.unseen_by_esr, "") for part in parts]
    in_lms = [_locate_in_lms(part, answers) for part in parts]
    if answers.has_lost_account:
        in_lms = [part._replace(word="Not known") for part in in_lms]
    return _find_worst(in_esr), _find_worst(in_lms)


def _locate_in_lms(training: Training, answers: PersonAnswers) -> Presence:
    for person_id, key in training.in_esr.records:
        restoring = answers.back_to_lms.get(person_id, {}).get(key)
        if restoring and restoring.state not in ("delivered", "withdrawn"):
            return follow_answer(restoring)
    if training.in_lms.state == "copy" and not training.in_lms.records:
        return _NOT_KNOWN  # the LMS once reported the bridge's copy, and nothing tracks it now
    return find_presence(training.in_lms, answers.to_lms, answers.unseen_by_lms, answers.holder)


def _find_worst(parts: Sequence[Presence]) -> Presence:
    return next((part for part in parts if part != YES), YES)


def _explain_uncounted(row: SubjectRow, evidence: Evidence) -> Iterator[Answer]:
    """Yield the reasons why training that the person may expect to see does not count."""
    failed = next((item for item in evidence.failed if item.is_about(row)), None)
    if failed:
        yield failed.describe("A record of this training arrived, but")
    relevant = _find_relevant(row, evidence)
    # `outbound` knows who held, rejected or withdrew it, and where that can be changed.
    decided = _list_notes(relevant, evidence) if relevant and relevant.state in ("held", "rejected") else []
    if relevant and decided:
        yield build_note(relevant.state, f"The training from {_format_day(relevant.achieved_on)} does not count.")
        yield from (note for note in decided if note.state not in _STOPPED and note.verdict != "yes")
    elif relevant:
        template, page = _NOT_COUNTING[relevant.state]
        day = _format_day(relevant.achieved_on) if relevant.achieved_on else "an unknown date"
        yield build_note(
            relevant.state, template.format(day=day if relevant.state == "future" else f"from {day}"), page
        )
    for training in row.not_counting:
        notes = _list_notes(training, evidence)
        yield from (
            note for note in notes if note.state in _STOPPED or (training is relevant and note.verdict == "yes")
        )
    if row.is_met_by_duplicate:
        text = "The training is recorded under another ESR record that may be the same person."
        yield build_note("duplicate", text, "duplicates", Owner.ESR)


def _list_notes(training: Training, evidence: Evidence) -> list[Answer]:
    return [presence.note for presence in locate_training([training], evidence.answers) if presence.note]


def _format_day(day: str) -> str:
    return format_day(date.fromisoformat(day))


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


def _explain_gap(row: SubjectRow, evidence: Evidence) -> Answer:
    """Say why a required subject is not met, when no record of it is held up."""
    if row.missing_parts:
        return build_note(
            "part_missing", f"They have done only part of it, and still need {' and '.join(row.missing_parts)}."
        )
    if guess := _guess_lost_training(row, evidence):
        return guess
    if row.status == "expired" and row.expires_on >= evidence.record.day.isoformat():
        return build_note("expires_first", f"It expires on {_format_day(row.expires_on)}, before their first day.")
    if row.status == "expired":
        return build_note("expired", f"It expired on {_format_day(row.expires_on)}, and no renewal is recorded.")
    if row.other_levels:
        return build_note(
            "wrong_level", f"They have {row.other_levels[0].title}, which is not the level or kind that they need."
        )
    return _explain_no_record(row)


def _explain_no_record(row: SubjectRow) -> Answer:
    if not row.competences:
        return build_note(
            "undefined", "ESR has not sent a competence that meets this requirement.", "full-file", Owner.ESR
        )
    if not row.certifications:
        sentence = "ESR has no record of it, and no certification in the LMS is mapped to it."
        return build_note("no_mapping", sentence, "mappings")
    return build_note("nothing", "Neither ESR nor the LMS has reported this training.")


def _guess_lost_training(row: SubjectRow, evidence: Evidence) -> Answer | None:
    """Point to training that could not be placed in any subject, but may be this one."""
    today, words = evidence.record.day.isoformat(), _list_words(row.title)
    for other in evidence.record.rows:
        for training in other.not_counting:
            is_current = not "" < training.expires_on < today
            if training.state == "unmapped" and is_current and words & _list_words(training.title):
                sentence = f"They completed {training.title} in the LMS, which may be this training but is not mapped."
                return build_note("unmapped", sentence, "mappings")
    for failed in evidence.unplaced_failures:
        if failed.is_training and words & _list_words(" ".join(failed.references)):
            return failed.describe("A record that may be this training")
    return None


def _list_words(title: str) -> set[str]:
    return set(_WORD.findall(title.casefold())) - _COMMON_WORDS
