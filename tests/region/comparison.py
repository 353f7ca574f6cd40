"""Compares one trust's outcomes with the ground truth, person by person."""

from collections import Counter
from collections.abc import Callable

from tests.region import fates, truth
from tests.region.findings import Findings
from tests.region.hospital import Hospital
from tests.region.people import NEVER, Member
from tests.region.questions import CATALOGUE_CHANGED
from tests.region.reader import Reader

Key = tuple[str, Member]
"""An outcome and a person."""


class Comparison:
    def __init__(
        self, hospital: Hospital, reader: Reader, findings: Findings, read_tasks: Callable[[], list[dict]]
    ) -> None:
        self._hospital = hospital
        self._reader = reader
        self._findings = findings
        self._read_tasks = read_tasks
        self._before_cron: list[truth.Case] = []
        self._differences: dict[Key, str] = {}
        self._wrong_counts: dict[str, str] = {}
        self._seen_at_work: set[tuple[int, object]] = set()

    def look_before_cron(self) -> None:
        """Note what is true when the bridge has just judged."""
        self._hospital.observe_lms()
        self._before_cron = list(truth.list_cases(self._hospital))

    def compare(self, figures: list[dict], cases: list[truth.Case], tasks: list[dict]) -> None:
        verified = {figure["outcome"]: figure for figure in figures if figure["verified"]}
        self._check_doubts(figures)
        self._findings.counts["outcomes on a morning: not verified"] += len(figures) - len(verified)
        self._findings.counts["outcomes on a morning: verified during a fault"] += len(verified) * self._is_disturbed
        misses = self._read_misses(verified, tasks)
        self._check_unverified_people(verified, tasks)
        self._compare_misses(verified, misses, cases)
        if len(verified) == len(figures) and not self._is_disturbed:
            self._compare_fates(figures)
        else:
            self._wrong_counts = {}

    @property
    def _is_disturbed(self) -> bool:
        return self._hospital.is_disturbed

    def _check_doubts(self, figures: list[dict]) -> None:
        hospital = self._hospital
        for figure in figures:
            if figure["verified"] and hospital.is_cut_off():
                self._findings.disagree("verified in the dark", hospital, figure["text"])
            if not (figure["verified"] or self._is_disturbed):
                self._findings.disagree("not verified without a fault", hospital, figure["text"])

    def _check_unverified_people(self, verified: dict[str, dict], tasks: list[dict]) -> None:
        hospital = self._hospital
        first_mornings = self._count_first_mornings(verified)
        if self._is_disturbed:
            return
        questions = sum(member.linked_on == NEVER or member.is_ambiguous for member in hospital.members)
        asks_about_courses = any(task["what"] == CATALOGUE_CHANGED for task in tasks)
        for outcome, figure in verified.items():
            is_excused = asks_about_courses and outcome in (truth.ESR_TRAINING, truth.LMS_TRAINING)
            if figure["unverified"] > questions + first_mornings * (outcome == truth.STARTERS) and not is_excused:
                self._findings.disagree("not verified without a fault", hospital, figure["text"])

    def _count_first_mornings(self, verified: dict[str, dict]) -> int:
        """Count those whom the bridge sees at work with an open account for the first time, as far as ESR tells it."""
        hospital = self._hospital
        starters = [case.member for case in self._before_cron if case.outcome == truth.STARTERS and case.is_known]
        at_work = {
            (account.id, member.employment.first_day)
            for member in starters
            for account in hospital.list_open_accounts(member)
            if member.linked_on != NEVER
        }
        new = at_work - self._seen_at_work
        if truth.STARTERS in verified:
            self._seen_at_work = at_work
        return len(new) + sum(not hospital.has_sent(member.misrecorded_until) for member in hospital.members)

    def _compare_misses(self, verified: dict[str, dict], misses: list[dict], cases: list[truth.Case]) -> None:
        """The bridge looks before the LMS's cron runs. What that changes may differ for one morning."""
        hospital = self._hospital
        doubtful = {self._get_key(miss) for miss in misses if _is_doubtful(miss)}
        reported = {self._get_key(miss): _describe(miss) for miss in misses if not _is_doubtful(miss)}
        before = self._list_differences(reported, self._before_cron)
        after = self._list_differences(reported, cases)
        differences = {key: text for key, text in after.items() if key[0] in verified and key not in doubtful}
        uncovered = Counter(key[0] for key in differences.keys() & before.keys() - reported.keys())
        counts = self._findings.counts
        counts["misses on a morning: agreed"] += len(reported.keys() - after.keys())
        for key, text in differences.items():
            outcome, member = key
            is_covered = key not in reported and uncovered[outcome] <= verified[outcome]["unverified"]
            is_repeated = text == self._differences.get(key) and member.linked_on != NEVER and not self._is_disturbed
            if is_repeated or (key in before and not is_covered):
                self._findings.disagree("misses differ", hospital, f"{member} {outcome} {text}")
            elif key in before:
                counts["misses on a morning: not verified"] += 1
            else:
                counts["misses on a morning: changed by cron"] += 1
        self._differences = differences

    def _list_differences(self, reported: dict[Key, str], cases: list[truth.Case]) -> dict[Key, str]:
        true = {(case.outcome, case.member): case.miss for case in cases if case.miss and case.is_known}
        keys = {key for key in true.keys() ^ reported.keys() if not truth.is_unknowable(self._hospital, *key)}
        keys -= {(case.outcome, case.member) for case in cases if case.is_unclear} - true.keys()
        return {key: f"unreported: {true[key]}" if key in true else f"untrue: {reported[key]}" for key in keys}

    def _compare_fates(self, figures: list[dict]) -> None:
        """They may differ for one morning."""
        wrong_counts = dict(fates.list_wrong_counts(self._hospital, figures))
        for name in wrong_counts.keys() & self._wrong_counts.keys():
            self._findings.disagree("fates differ", self._hospital, f"{name} {wrong_counts[name]}")
        self._wrong_counts = wrong_counts

    def _read_misses(self, verified: dict[str, dict], tasks: list[dict]) -> list[dict]:
        hospital = self._hospital
        if not any(figure["missed"] or figure["unverified"] for figure in verified.values()):
            return []
        listed = self._reader.list_misses(hospital.vpd)
        misses = [miss for miss in listed if miss["outcome"] in verified and not miss["is_upcoming"]]
        if self._is_disturbed:
            return misses
        if not all(_is_in_a_task(miss, tasks) for miss in misses):
            tasks = self._read_tasks()  # one task may have taken the place of another of its kind
        for miss in misses:
            if not _is_in_a_task(miss, tasks):
                self._findings.disagree("miss in no task", hospital, f"{miss['person_id']} {_describe(miss)}")
        return misses

    def _get_key(self, miss: dict) -> Key:
        return miss["outcome"], self._hospital.by_person_id[miss["person_id"]]


def _is_doubtful(miss: dict) -> bool:
    """The figures count such a person as not verified."""
    return miss["detail"] == "unlinked" and not miss["subject"]


def _is_in_a_task(miss: dict, tasks: list[dict]) -> bool:
    if miss["cause"] == "on-its-way":
        return True  # it waits for ESR, and becomes a task at its deadline
    kind = miss["cause"] or "outcome-missed"
    return any(task["what"] == kind and task["person_id"] in ("", miss["person_id"]) for task in tasks)


def _describe(miss: dict) -> str:
    return " ".join(filter(None, (miss["reason"], miss["cause"], miss["subject"], miss["detail"])))
