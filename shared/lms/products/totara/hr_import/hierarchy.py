"""Organisations and positions as ``org.csv`` and ``pos.csv``, of which one bad row refuses the whole file."""

from collections.abc import Sequence
from typing import Final

from shared.lms.products.totara.hr_import import rows
from shared.lms.products.totara.hr_import.plan import LATER_PARENT, plan_items
from shared.lms.products.totara.hr_import.upload import Shipper
from shared.lms.products.totara.rules import item_fault, tidy_item
from shared.lms.products.totara.settings import HrImportSettings
from shared.lms.writer_port import Answer, HierarchyItem

_ELEMENTS: Final = {"organisation": "org", "position": "pos"}


class HierarchyFiles:
    """Writes hierarchies whose frameworks the settings name."""

    def __init__(self, ship: Shipper, settings: HrImportSettings) -> None:
        self._ship = ship
        self._settings = settings
        self._frameworks = {"org": settings.organisation_framework, "pos": settings.position_framework}

    async def put(self, items: Sequence[HierarchyItem]) -> list[Answer]:
        """Write the valid items. Raises LmsBusyError, and writes nothing, while either file is pending."""
        answers: dict[tuple[str, str], Answer] = {}
        files = {element: self._planned(element, items, answers) for element in _ELEMENTS.values()}
        for element, made in files.items():
            if made:
                await self._ship.free(element)
        for element, made in files.items():
            await self._ship.place(element, rows.ITEM_COLUMNS, made)
        return [answers[_ELEMENTS[item.kind], item.idnumber] for item in items]

    def _planned(
        self, element: str, items: Sequence[HierarchyItem], answers: dict[tuple[str, str], Answer]
    ) -> list[rows.Row]:
        framework = self._frameworks[element]
        wanted: dict[str, HierarchyItem] = {}
        for item in map(tidy_item, items):
            if _ELEMENTS[item.kind] == element:
                fault = item_fault(item) or self._fault(item, framework)
                if fault:
                    answers[element, item.idnumber] = Answer("rejected", fault)
                else:
                    wanted[item.idnumber] = item
        plan = plan_items(wanted, self._ship.items(element))
        for key in wanted:
            if key in plan.refused:
                answers[element, key] = Answer("rejected", plan.refused[key])
            else:
                later = key in plan.later
                answers[element, key] = Answer("unknown", LATER_PARENT) if later else Answer("accepted")
        return [rows.item_row(item, framework) for item in plan.order]

    def _fault(self, item: HierarchyItem, framework: str) -> str:
        if not framework:
            return "framework-missing"
        return "" if rows.encodable(rows.item_row(item, framework), self._settings) else "encoding"
