"""Fixtures for driver ``totara-hr-import`` against the sandbox's HR Import."""

import csv
from pathlib import Path

import pytest

from shared.config.lms import LmsSettings
from shared.lms.products.totara.hr_import.writer import HrImport
from shared.lms.products.totara.settings import HrImportSettings
from shared.lms.writer_port import Account, DeferredResult, HierarchyItem, JobAssignment, OperationResult
from tests.unit.shared.lms.conformance.rig_totara import IMPORT, ImportSite

ZOE = Account("999-1", "zoe", "Zoë", "O'Placeholder", "zoe@trust.example", "PERM")


TOM = Account("999-2", "tom", "Tom", 'Quote"d, Name', "tom@trust.example", "TEMP")


ACCEPTED = OperationResult("accepted")


APPLIED = OperationResult("applied")


NURSE = JobAssignment("J1", "999-1", "Nurse", "2026-06-01", "2027-05-31", "O1", "P1", "999-2", "J2")


BOSS = JobAssignment("J2", "999-2", "Matron", "2026-06-01")


def rejected(code: str) -> OperationResult:
    return OperationResult("rejected", code)


def settings(**values: object) -> LmsSettings:
    return IMPORT.model_copy(
        update={"hr_import": HrImportSettings(**(IMPORT.hr_import.model_dump(exclude={"connection"}) | values))}
    )


@pytest.fixture
def import_site(tmp_path: Path) -> ImportSite:
    return ImportSite(tmp_path)


@pytest.fixture
async def driver(import_site: ImportSite) -> HrImport:
    return await import_site.start()


async def results_by_key(driver: HrImport) -> dict[str, OperationResult]:
    return {deferred.key: deferred.result for deferred in await take_results(driver)}


async def take_results(driver: HrImport) -> list[DeferredResult]:
    """Fetch the new deferred results and acknowledge them."""
    results = await driver.fetch_deferred_results()
    await driver.acknowledge_results()
    return results


def rows(import_site: ImportSite, element: str) -> list[dict[str, str]]:
    with (import_site.ready / f"{element}.csv").open(encoding="utf-8", newline="") as file:
        return list(csv.DictReader(file))


def stored(import_site: ImportSite, idnumber: str) -> dict[str, object]:
    user = import_site.site.user(idnumber)
    assert user is not None
    return user


def ward(idnumber: str, parent: str = "") -> HierarchyItem:
    return HierarchyItem("organisation", idnumber, f"Ward {idnumber}", parent)
