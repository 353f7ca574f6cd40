"""One trust's learning team. After some days, it answers truthfully what it is asked about courses and accounts."""

from tests.region import rates
from tests.region.bridge import Bridge
from tests.region.catalogue import Entry
from tests.region.diary import DAY, Diary, Dice
from tests.region.findings import Findings
from tests.region.hospital import Hospital

REHIRE_SUSPENDED = "rehire-suspended"


class Team:
    def __init__(
        self, hospital: Hospital, bridge: Bridge, diary: Diary, dice: Dice, findings: Findings, pace: rates.Pace
    ) -> None:
        self._hospital = hospital
        self._bridge = bridge
        self._diary = diary
        self._dice = dice
        self._findings = findings
        self._pace = pace
        self._has_planned = False

    def notice_question(self) -> None:
        if not self._has_planned:
            self._has_planned = True
            self._diary.plan(self._hospital.today + self._dice.draw_days(self._pace.answer_days), self._answer_all)

    def link_accounts(self) -> None:
        hospital = self._hospital
        if hospital.awaits_restore or not hospital.is_lms_reachable:
            return
        for member, day in list(hospital.links_due.items()):
            accounts = hospital.accounts[member]
            if day <= hospital.today and accounts and self._bridge.link(hospital.vpd, member.person_id, accounts[0].id):
                del hospital.links_due[member]
                member.linked_on = hospital.today
                self._findings.counts["accounts linked by the team"] += 1

    def finish_restore(self, issues: set[str]) -> None:
        """Do what the morning's tasks say about a restore."""
        vpd = self._hospital.vpd
        if "repairs" in issues:
            self._findings.counts["repairs approved after a restore"] += self._bridge.approve(vpd, "repairs")
        if "account-updates" in issues:  # an ID number that a link replaced is back
            self._findings.counts["ID numbers approved after a restore"] += self._bridge.approve(vpd, "account-updates")
        if "differences" in issues:
            self._findings.counts["rehires reopened after a restore"] += self._bridge.repair(vpd, REHIRE_SUSPENDED)

    def _answer_all(self) -> None:
        hospital = self._hospital
        if not hospital.is_lms_reachable:
            self._diary.plan(hospital.today + DAY, self._answer_all)
            return
        self._has_planned = False
        if any(entry.has_moved_idnumber and entry.change in hospital.changes for entry in hospital.lms.catalogue):
            self._findings.counts["repairs approved for a copy"] += self._bridge.approve(hospital.vpd, "repairs")
        keys = self._bridge.list_keys(hospital.vpd)
        for entry in hospital.lms.catalogue:
            entry.key = keys.get(entry.name, entry.key)
        for change in self._bridge.list_changes(hospital.vpd):
            asked = [(hospital.lms.find_entry(item["name"]), item) for item in change["entries"]]
            if self._prepare(asked):
                self._settle(asked)

    def _prepare(self, asked: list[tuple[Entry | None, dict]]) -> bool:
        """Do what the form asks for first. Return whether it can be filled in today."""
        hospital = self._hospital
        if any(entry is None for entry, _ in asked):
            self._findings.disagree("question about nothing", hospital, str([item["text"] for _, item in asked]))
            return False
        unmappable = [entry for entry, item in asked if entry.teaches and item["answers"] == ["not-for-esr"]]
        for entry in unmappable:
            is_being_retired = entry.has_moved_idnumber and entry.is_offered
            if not (entry.idnumber or entry.is_deleted or is_being_retired):
                self._note(entry, f"the team numbers {entry}")
                hospital.lms.change_idnumber(entry, f"ASKED-{entry.id}")
        return not unmappable

    def _settle(self, asked: list[tuple[Entry, dict]]) -> None:
        hospital = self._hospital
        answers = [(item["key"], *_choose_answer(entry, item)) for entry, item in asked]
        for (entry, _), answer in zip(asked, answers, strict=True):
            self._note(entry, f"the team answers {' '.join(answer)}")
        if refusal := self._bridge.settle(hospital.vpd, answers):
            self._findings.disagree("answer refused", hospital, f"{answers}: {refusal}")
            return
        for (entry, _), (key, answer, *_) in zip(asked, answers, strict=True):
            entry.key = key
            self._findings.counts[f"answers: {answer}"] += 1
            if not (answer == "ended" and entry.has_moved_idnumber):  # its passes have gone with it
                entry.settled_on = min(entry.settled_on, hospital.today)
            if answer == "replaces-retrain":
                entry.counts_from = hospital.today

    def _note(self, entry: Entry, step: str) -> None:
        if entry.change:
            entry.change.note(self._hospital.today, step)


def _choose_answer(entry: Entry, item: dict) -> list[str]:
    if not entry.teaches:
        return ["not-for-esr"]
    if "ended" in item["answers"]:
        return ["ended"]
    for old in entry.replaces:
        old.key = next((key for key in item["mapped"] if f"'{old.name}' ({key})" in item["text"]), old.key)
    is_whole = {course for old in entry.replaces for course in old.teaches} == set(entry.teaches)
    is_known_part = {rates.COURSES[course].competence_id for course in entry.teaches} == set(item["competence_ids"])
    if is_whole or (is_known_part and {old.key for old in entry.replaces} == set(item["mapped"]) != set()):
        answer = "replaces-retrain" if entry.needs_retraining else "replaces"
        if {old.key for old in entry.replaces} == set(item["mapped"]):
            return [answer]
        return [answer, *(part for old in entry.replaces for part in ("--mapped", old.key))]
    return [
        "new",
        *(part for course in entry.teaches for part in ("--competence", rates.COURSES[course].competence_id)),
    ]
