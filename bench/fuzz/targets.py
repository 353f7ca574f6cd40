"""Each of our parsers: how to damage an input for it, how to call it, and what its named refusals are."""

import io
import json
import random
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, date, datetime
from functools import partial
from pathlib import Path
from typing import Final

from pamqp import frame
from pamqp.commands import Basic
from pamqp.header import ContentHeader

from bench.fuzz.damage import build_workbook, damage, damage_table
from services.console.web.pages.mappings import sheet
from services.ingest.lms.batch import BatchTooLargeError, read_batch
from services.ingest.non_staff.batch import read_people
from shared.config.documents import parse_yaml
from shared.config.frameworks import load_framework
from shared.config.loading import read_settings
from shared.config.mappings import MappingSet
from shared.errors import ConfigurationError, DecisionError, FileRefusedError, LmsMisconfiguredError
from shared.esr import load_profile, validate_file
from shared.esr.differences.scan import find_differences
from shared.esr.reports.columns import COMPETENCE_REPORT, STAFF_LIST, ReportType
from shared.esr.reports.preview import preview_report
from shared.esr.reports.reading import read_report
from shared.formats.parsing.dates import parse_datetime
from shared.formats.parsing.months import parse_month, parse_year
from shared.formats.parsing.name_dates import find_name_date
from shared.formats.parsing.text import NotTextError, decode_text
from shared.lms.files import (
    LmsProfile,
    load_lms_profile,
    native_profile,
    non_staff_profile,
    read_completions,
    validate_lms_file,
)
from shared.lms.products.totara.hr_import.log import read_log
from shared.messaging.wire import from_frames
from shared.sheets import figure_reader
from shared.sheets.match_sheet import read_decisions
from shared.sheets.merger_sheet import read_pairs

_ROOT: Final = Path(__file__).parents[2]
_DAY: Final = date(2026, 2, 9)
_SENT: Final = datetime(2026, 2, 9, tzinfo=UTC)
_ESR_FILE: Final = _ROOT / "tests/samples/CS_999_CST_CSF_20260302_00000001.DAT"
_ESR_PROFILE: Final = load_profile("esr-cstf")
_DELIVERY: Final = frame.marshal(Basic.Deliver("tag", 1, False, "records", "person.upsert"), 1)[7:-1]
_PROPERTIES: Final = Basic.Properties(
    content_type="application/json", headers={"vpd": "999", "line": 7}, delivery_mode=2, message_id="a", timestamp=_SENT
)
_SETTINGS: Final = b"""trusts:
  - vpd: "999"
    format: 2
    lms: {driver: files, file_profiles: {"a*.csv": totara-certification-report}}
    calendar:
      days: [mon, tue]
    accounts:
      link: {by: nothing}
    people:
      exclude: {payrolls: [Bank]}
    mappings:
      - {competence_id: "3190001", certification: FIRE, from: 2026-01-01}
"""
_COMPLETION: Final = {"reference": "C1", "user_idnumber": "999-1", "certification_idnumber": "FIRE"}
_PERSON: Final = {"reference": "V-1", "kind": "bank", "last_name": "Sampleton", "start": "2026-02-09"}


@dataclass(frozen=True, slots=True)
class Target:
    """A parser. ``read`` may also return False for a refusal."""

    generate: Callable[[random.Random], bytes]
    read: Callable[[Path], object]
    refusals: tuple[type[Exception], ...] = ()
    file_name: str = "input.yaml"


def _table(*rows: list[object]) -> Callable[[random.Random], bytes]:
    workbooks = [build_workbook([*rows], options) for options in ({}, {"date_1904": True}, {"constant_memory": True})]
    return partial(damage_table, table=[*rows], workbooks=workbooks)


def _sample(content: bytes | str) -> Callable[[random.Random], bytes]:
    return partial(damage, content if isinstance(content, bytes) else (_ROOT / content).read_bytes())


def _from_bytes(read: Callable[[bytes], object]) -> Callable[[Path], object]:
    return lambda path: read(path.read_bytes())


def _read_by_profile(profile: LmsProfile, path: Path) -> bool:
    result = validate_lms_file(path, profile)
    if "UNEXPECTED" in result.fault_counts:
        raise AssertionError("a row raised an exception")
    if result.status != "refused" and (first := next(read_completions(path, profile), None)):
        rest = read_completions(path, profile, offset=first.offset, line=first.last_line)
        if 1 + sum(1 for _ in rest) != result.structure.data_records:
            raise AssertionError("resuming lost or repeated a row")
    return result.status != "refused"


def _read_by_suggestion(report: ReportType, content: bytes) -> None:
    preview = preview_report(io.BytesIO(content), report, {}, {})
    for _ in read_report(io.BytesIO(content), report, preview.choice):
        pass


def _read_esr_file(path: Path) -> bool:
    result = validate_file(path, _ESR_PROFILE)
    find_differences(path, _ESR_PROFILE, result.structure, result.fault_counts)
    return result.status != "refused"


def _read_settings(path: Path) -> bool:
    errors = read_settings(path).all_errors
    if any("the settings cannot be used (" in error.text for error in errors):
        raise AssertionError("only the last resort caught an error")
    return not errors


def _read_dates(content: bytes) -> None:
    for text in content.decode(errors="replace").splitlines()[:100]:
        for parse in (parse_datetime, parse_month, parse_year, partial(find_name_date, arrived_on=_DAY)):
            parse(text[:500])


TARGETS: Final = {
    "completions": Target(
        _table(
            ["reference", "user_idnumber", "certification_idnumber", "completed_at", "expires_on", "Status"],
            *([f"C{number}", f"999-{number}", "FIRE", _DAY, "09/02/2028", '"Passed",\n'] for number in range(3)),
        ),
        partial(_read_by_profile, native_profile()),
    ),
    "people": Target(
        _table(
            ["Volunteers"],
            ["reference", "kind", "first_name", "last_name", "start", "Checked"],
            *([number, "volunteer", "Zoë", "Sampleton", _DAY, "=1+1"] for number in range(3)),
            ["Total", 3],
        ),
        partial(_read_by_profile, non_staff_profile()),
    ),
    "staff-list": Target(
        _table(
            ["Organisation", "Employee Number", "Assignment Number", "Position Title", "Start Date"],
            *(["Ash Ward", 20001 + number, f"{20001 + number}-2", "Nurse", _DAY] for number in range(3)),
        ),
        _from_bytes(partial(_read_by_suggestion, STAFF_LIST)),
        (FileRefusedError,),
    ),
    "competences": Target(
        _table(
            ["Employee Number", "Fire Date Awarded", "Fire Expiry", "Sepsis Date Awarded", "Sepsis Expiry"],
            *([20001 + number, _DAY, "09/02/2028", _DAY, "No expiry"] for number in range(3)),
        ),
        _from_bytes(partial(_read_by_suggestion, COMPETENCE_REPORT)),
        (FileRefusedError,),
    ),
    "decisions": Target(
        _table(["Person ID", "LMS ID", "Decision"], [11, 7, "link"]), _from_bytes(read_decisions), (DecisionError,)
    ),
    "merger": Target(
        _table(["Old number", "New number"], [20000001, 30000001]), _from_bytes(read_pairs), (DecisionError,)
    ),
    "figures": Target(
        _table(["Month", "Overall", "Fire"], ["March 2025", 87.5, "80%"], [_DAY, 88, "81%"]),
        _from_bytes(figure_reader.read_rows),
        (DecisionError,),
    ),
    "mappings-sheet": Target(
        _table(["Competence ID", "Certification in the LMS", "First day", "Direction"], [319, "FIRE", _DAY, "To ESR"]),
        _from_bytes(lambda content: sheet.read_with_warnings(content, MappingSet(), sheet.DisplayNames({}))),
        (sheet.SheetError,),
    ),
    "hr-import-log": Target(
        _table(["id", "element", "log type", "action", "info", "run ID"], [1, "user", "info", "sync", "created", 4]),
        _from_bytes(read_log),
        (LmsMisconfiguredError,),
    ),
    "esr-file": Target(_sample(_ESR_FILE.read_bytes()), _read_esr_file, file_name=_ESR_FILE.name),
    "settings": Target(_sample(_SETTINGS), _read_settings),
    "mappings": Target(
        _sample(b"mappings:\n  - {competence_id: '1', certification: FIRE, expiry: local, period: 2 years}\n"),
        _from_bytes(lambda content: parse_yaml(MappingSet, decode_text(content), "mappings")),
        (DecisionError, NotTextError),
    ),
    "framework": Target(
        _sample("shared/formats/framework/cstf.yaml"), lambda path: load_framework([path]), (ConfigurationError,)
    ),
    "esr-profile": Target(_sample("docs/examples/example-esr.yaml"), load_profile, (ConfigurationError,)),
    "lms-profile": Target(
        _sample("shared/lms/files/profiles/totara-certification-report.yaml"), load_lms_profile, (ConfigurationError,)
    ),
    "completions-batch": Target(
        _sample(json.dumps({"completions": [_COMPLETION | {"completed_at": "2026-02-09T10:00:00Z"}]}).encode()),
        _from_bytes(lambda body: not isinstance(read_batch("999", body), list)),
        (BatchTooLargeError,),
    ),
    "people-batch": Target(
        _sample(json.dumps({"people": [_PERSON]}).encode()),
        _from_bytes(lambda body: not isinstance(read_people(body), list)),
        (BatchTooLargeError,),
    ),
    "dates": Target(
        _sample(
            b"09/02/2026 14:30\n2026-02-09T10:00:00+01:00\n9 Feb 26\n46112.5\nApr-25\n2025/26\nlist_20260209.csv\n"
        ),
        _from_bytes(_read_dates),
    ),
    "amqp": Target(
        _sample(ContentHeader(properties=_PROPERTIES).marshal()),
        _from_bytes(lambda content: from_frames(_DELIVERY, content[:131_072], b"{}")),  # the size of a frame
    ),
}
