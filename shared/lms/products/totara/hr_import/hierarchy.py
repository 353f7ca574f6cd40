"""Writes organisations and positions to ``org.csv`` and ``pos.csv``. One bad row fails the whole file."""

from collections.abc import Sequence
from typing import Final

from shared.lms.products.totara.hr_import import rows
from shared.lms.products.totara.hr_import.plan import LATER_PARENT, plan_items
from shared.lms.products.totara.hr_import.upload import ImportUploader
from shared.lms.products.totara.rules import normalise_item, validate_item
from shared.lms.products.totara.settings import HrImportSettings
from shared.lms.writer_port import HierarchyItem, OperationResult

_ELEMENTS: Final = {"organisation": "org", "position": "pos"}


class HierarchyWriter:
    """Writes hierarchy items for the frameworks configured in the settings."""

    def __init__(self, uploader: ImportUploader, settings: HrImportSettings) -> None:
        self._uploader = uploader
        self._settings = settings
        self._frameworks = {"org": settings.organisation_framework, "pos": settings.position_framework}

    async def put(self, items: Sequence[HierarchyItem]) -> list[OperationResult]:
        """Write the valid items. Raises LmsBusyError, and writes nothing, while either file is pending."""
        results: dict[tuple[str, str], OperationResult] = {}
        files = {element: self._plan_rows(element, items, results) for element in _ELEMENTS.values()}
        for element, file_rows in files.items():
            if file_rows:
                await self._uploader.require_no_pending_file(element)
        for element, file_rows in files.items():
            await self._uploader.deliver(element, rows.ITEM_COLUMNS, file_rows)
        return [results[_ELEMENTS[item.kind], item.idnumber] for item in items]

    def _plan_rows(
        self, element: str, items: Sequence[HierarchyItem], results: dict[tuple[str, str], OperationResult]
    ) -> list[rows.Row]:
        framework = self._frameworks[element]
        desired: dict[str, HierarchyItem] = {}
        for item in map(normalise_item, items):
            if _ELEMENTS[item.kind] == element:
                error = validate_item(item) or self._validate(item, framework)
                if error:
                    results[element, item.idnumber] = OperationResult("rejected", error)
                else:
                    desired[item.idnumber] = item
        plan = plan_items(desired, self._uploader.items(element))
        for key in desired:
            if key in plan.refused:
                results[element, key] = OperationResult("rejected", plan.refused[key])
            else:
                is_deferred = key in plan.deferred
                results[element, key] = (
                    OperationResult("unknown", LATER_PARENT) if is_deferred else OperationResult("accepted")
                )
        return [rows.item_row(item, framework) for item in plan.order]

    def _validate(self, item: HierarchyItem, framework: str) -> str:
        if not framework:
            return "framework-missing"
        return "" if rows.is_encodable(rows.item_row(item, framework), self._settings) else "encoding"
