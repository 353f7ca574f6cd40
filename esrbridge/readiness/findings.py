"""Sorts a finished plan's items, and the bridge's suspected duplicates, onto the report's sheets."""

from collections import defaultdict
from sys import intern
from typing import Final

from esrbridge.readiness import sheets as layouts
from esrbridge.readiness.full_file import FullFile
from esrbridge.readiness.full_names import may_be_same_name
from esrbridge.readiness.lms_copy import LmsCopy
from esrbridge.targets.session import Session
from shared.contracts.choices import MAX_ROWS
from shared.contracts.lms.accounts import MATCH_REASONS
from shared.contracts.lms.plan import KIND_LABELS, LIST_PLAN_ITEMS, Plan, PlanItem
from shared.contracts.staff.people import LIST_DUPLICATES
from shared.platform.plan_workbook import SheetLayout, SpooledSheets, iterate_items

_TRAINING_SHEETS: Final = {
    "certification": layouts.ONLY_ESR,
    "evidence": layouts.EVIDENCE,
    "esr-row": layouts.ONLY_LMS,
    "esr-waiting": layouts.ONLY_LMS,
}
_DETAILS: Final = {"ni_number": "NI number", "birth_date": "date of birth", "last_name": "last name"}
_UNREAD: Final = "The account has no ID number of its own. Use exports that have user names"


class FindingCollector:
    """Fills the sheets that come from the bridge."""

    def __init__(self, esr: FullFile, lms: LmsCopy, sheets: SpooledSheets) -> None:
        self._esr = esr
        self._people = esr.people
        self._renamed: set[str] = set()
        self._lms = lms
        self._sheets = sheets
        self._not_compared: set[str] = set()
        self._unplanned_duplicates: set[str] = set()
        self.transfers: dict[str, list[str]] = defaultdict(list)
        """The certifications that each person would get from ESR."""

    async def add_duplicates(self, session: Session) -> None:
        """List the pairs of records that may be one person."""
        after = ""
        while pairs := await session.call(LIST_DUPLICATES, after=after, limit=MAX_ROWS):
            for pair in pairs:
                other = self._people[pair.other_person_id]
                same = ", ".join(_DETAILS.get(name, name) for name in pair.agree)
                self._sheets.add(layouts.DUPLICATES, *self._people[pair.person_id], other.number, other.name, same)
                self._unplanned_duplicates |= {pair.person_id, pair.other_person_id}
                after = f"{pair.person_id}~{pair.other_person_id}"

    async def add_plan(self, session: Session, plan: Plan) -> None:
        """List the plan's items, after the duplicates. A person's match comes before their training."""

        async def fetch_page(after: int) -> list[PlanItem]:
            return await session.call(LIST_PLAN_ITEMS.at(plan.number), reveal=True, after=after)

        async for item in iterate_items(fetch_page):
            if item.kind == "unmatched-account":
                self._add_unmatched(item.subject.removeprefix("account "))
            elif item.stage == "accounts":
                if item.kind == "duplicate":  # these have a sheet of their own
                    continue
                self._unplanned_duplicates.discard(item.person_id)
                self._add_account_item(item)
            elif item.person_id not in self._not_compared:
                self._add_training_item(item)
        for person_id in sorted(self._unplanned_duplicates):
            self._sheets.add(layouts.NOT_COMPARED, *self._people[person_id], "The record may be a duplicate")

    def _add_unmatched(self, lms_id: str) -> None:
        account = self._lms.accounts[lms_id]
        if not account.suspended:
            name = self._lms.get_full_name(lms_id)
            self._sheets.add(layouts.NOT_ON_LIST, account.lms_idnumber, name, account.username, account.email)

    def _add_account_item(self, item: PlanItem) -> None:
        if item.kind == "link":
            self._add_link(item)
        elif item.kind in ("value", "unmatched-idnumber") and item.person_id in self._lms.links:
            self._add_change(item)
        elif item.kind == "question":
            if item.subject == "several-candidates":
                self._add(layouts.SEVERAL_ACCOUNTS, item, item.before)
            else:
                self._add(layouts.QUESTIONS, item, item.before, MATCH_REASONS.get(item.subject, item.subject))
            self._leave_out_training(item, "It is not certain which account is theirs")
        elif item.kind == "new-account":
            self._add(layouts.WITHOUT_ACCOUNT, item)
        elif item.kind in ("suspension", "left-open"):
            self._add(layouts.LEAVERS, item)
        else:
            self._add_as_planned(item)

    def _add_link(self, item: PlanItem) -> None:
        lms_id = self._lms.links[item.person_id]
        self._add(layouts.LINKS, item, item.before, item.evidence)
        if self._lms.accounts[lms_id].suspended and item.person_id in self._esr.current_staff:
            self._add(layouts.SUSPENDED, item, item.before)
        if lms_id in self._lms.unread:
            self._leave_out_training(item, _UNREAD)

    def _add_change(self, item: PlanItem) -> None:
        """List a change only if the files show both values."""
        lms_id = self._lms.links[item.person_id]
        is_undivided = lms_id in self._lms.full_names or item.person_id in self._esr.full_names
        if is_undivided and item.subject in ("first_name", "last_name"):
            self._add_change_of_name(item, lms_id)
            return
        is_hidden = item.subject == "email" and not item.before  # every account has an address
        if not is_hidden and item.subject not in self._lms.unknown_facts:
            self._add_as_planned(item)

    def _add_change_of_name(self, item: PlanItem, lms_id: str) -> None:
        before = self._lms.get_full_name(lms_id)
        after = self._esr.full_names.get(item.person_id) or self._people[item.person_id].name
        if item.person_id not in self._renamed and not may_be_same_name(before, after):
            self._renamed.add(item.person_id)
            self._add_as_planned(item.model_copy(update={"subject": "name", "before": before, "after": after}))

    def _add_training_item(self, item: PlanItem) -> None:
        if item.kind == "certification" and self._lms.is_undated(item.person_id, item.subject):
            return  # the LMS has it too, and its row is listed as left out
        if item.kind == "certification":
            self.transfers[item.person_id].append(intern(item.subject))
        if item.kind in _TRAINING_SHEETS:
            self._add(_TRAINING_SHEETS[item.kind], item, item.subject, item.after)
        else:
            self._add_as_planned(item)

    def _leave_out_training(self, item: PlanItem, reason: str) -> None:
        self._not_compared.add(item.person_id)
        self._add(layouts.NOT_COMPARED, item, reason)

    def _add_as_planned(self, item: PlanItem) -> None:
        layout = SheetLayout(KIND_LABELS[item.kind], (*layouts.PERSON, "Subject", "Before", "After"))
        self._add(layout, item, item.subject, item.before, item.after)

    def _add(self, layout: SheetLayout, item: PlanItem, *cells: str) -> None:
        self._sheets.add(layout, *self._people[item.person_id], *cells)
