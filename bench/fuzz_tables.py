"""Fuzzes the workbook and table readers under a memory cap. See docs/development/tests.md.

A damaged file must be read or refused with a code. Anything else is a finding, and its first input is saved.
"""

import argparse
import contextlib
import io
import random
import re
import resource
import signal
import sys
import tempfile
import time
import traceback
import zipfile
from collections import Counter
from datetime import date
from pathlib import Path
from typing import Final

import xlsxwriter

from shared.errors import DecisionError
from shared.lms.files import LmsProfile, native_profile, non_staff_profile, read_completions, validate_lms_file
from shared.sheets.match_sheet import read_decisions
from shared.sheets.merger_sheet import read_pairs

MAX_CPU_SECONDS: Final = 60
"""For one input, which is read several times."""
_MAX_PART_BYTES: Final = 24 * 1024 * 1024
_DAY: Final = date(2026, 2, 9)
_TABLES: Final[tuple[list[list[object]], ...]] = (
    [
        ["reference", "user_idnumber", "certification_idnumber", "completed_at", "expires_on", "Status"],
        *([f"C{number}", f"999-{number}", "FIRE", _DAY, "09/02/2028", '"Passed",\n'] for number in range(3)),
    ],
    [
        ["Volunteers"],
        ["reference", "kind", "first_name", "last_name", "start", "Checked"],
        *([number, "volunteer", "Zoë", "Sampleton", _DAY, "=1+1"] for number in range(3)),
        ["Total", 3],
    ],
    [["Person ID", "LMS ID", "Decision", "Old number", "New number"], [11, 7, "link", 20000001, 30000001]],
)
_VALUES: Final = (
    "", "0", "-1", "1", "true", "1e400", "nan", "9" * 30, "9" * 5000, "2958466", "250000", "4294967296", "XFD1", "a1",
    "A0", "A1:XFD9999999", "B2:A1", "A2:F3", "s", "b", "e", "d", "str", "inlineStr", "hidden", "../..", "/", "%00",
    "00000", '"{0}"00', "[", "_xD800_", "_x0000_", "&#0;", "٣", "²", "31/12/9999 23:59", "0001-01-01T00:00+14:00",
    "\0", '"', "\r", ",", ";", "\ufeff", "<row>", "<c><v>1</v></c>", "<t>ab</t>", "<rPh/>", "<![CDATA[", "Total",
)  # fmt: skip
_SPANS: Final = tuple(
    re.compile(pattern, re.DOTALL)
    for pattern in (
        rb'(?<==")[^"]{0,99}', rb"(?<=>)[^<]{1,99}", rb"<(\w+)[^<>]{0,200}(?:/>|>.{0,999}?</\1>)",
        rb' \w{1,20}="[^"]*"',
        rb"[^,;\t\r\n]{1,99}", rb"[^\n]{0,200}\n",
    )
)  # fmt: skip


def build_workbook(table: list[list[object]], options: dict[str, bool]) -> dict[str, bytes]:
    """Return the parts of a valid workbook that uses every feature that the reader knows."""
    packed = io.BytesIO()
    with xlsxwriter.Workbook(packed, {"default_date_format": "dd/mm/yyyy", **options}) as book:
        sheet = book.add_worksheet()
        sheet.set_column(0, 0, 9, book.add_format({"num_format": "00000"}), {"hidden": True})
        sheet.set_row(2, options={"hidden": True})
        for number, row in enumerate(table):
            sheet.write_row(number, 0, row)
        sheet.merge_range(len(table), 0, len(table) + 1, 1, "End of report")
        book.add_worksheet().write_rich_string(0, 0, "Read ", book.add_format({"bold": True}), "me")
    with zipfile.ZipFile(packed) as archive:
        return {name: archive.read(name) for name in archive.namelist() if not re.search("theme|docProps|Types", name)}


def mutate(content: bytes, chance: random.Random) -> bytes:
    """Replace, remove, move or repeat an attribute, a text, an element, a cell, a line or a few bytes."""
    spans = [match.span() for match in chance.choice(_SPANS).finditer(content[:20_000])]
    start = chance.randrange(len(content) + 1)
    start, end = chance.choice(spans) if spans and chance.random() < 0.85 else (start, start + chance.randrange(5))
    old, other = content[start:end], content[slice(*chance.choice(spans or [(0, 0)]))]
    new = chance.choice((b"", other, old + other, chance.randbytes(len(old)), *[chance.choice(_VALUES).encode()] * 6))
    if chance.random() < 0.1:
        piece = chance.choice((old, new)) or b","
        copies = _MAX_PART_BYTES if chance.random() < 0.002 else chance.choice((2, 3, 60, 2_000))
        new = piece * min(copies, _MAX_PART_BYTES // len(piece))
    return content[:start] + new + content[end:]


def generate(chance: random.Random, table: list[list[object]], workbooks: list[dict[str, bytes]]) -> bytes:
    """Return a damaged text table or workbook."""
    changes = chance.choice((1, 1, 2, 3, 6))
    if chance.random() < 0.4:
        delimiter, end = chance.choice(",;\t|"), chance.choice(("\n", "\r\n", "\r"))
        text = end.join(delimiter.join('"' + str(cell).replace('"', '""') + '"' for cell in row) for row in table)
        text = re.sub(r'"([\w/ -]+)"', r"\1", text) if chance.random() < 0.8 else text
        content = text.encode(chance.choice(("utf-8", "utf-8", "utf-8-sig", "utf-16", "cp1252", "cp850")))
    else:
        parts, packed = dict(chance.choice(workbooks)), io.BytesIO()
        in_parts = changes if chance.random() < 0.8 else 0
        for name in chance.choices([*parts, *["xl/worksheets/sheet1.xml"] * 6], k=in_parts):
            parts[name] = mutate(parts[name], chance)
        method = chance.choices((zipfile.ZIP_DEFLATED, zipfile.ZIP_STORED, zipfile.ZIP_LZMA), (80, 19, 1))[0]
        with zipfile.ZipFile(packed, "w", zipfile.ZIP_DEFLATED if in_parts else method, compresslevel=1) as archive:
            for name, part in parts.items():
                archive.writestr(zipfile.ZipInfo(name), part, archive.compression, 1)
        content, changes = packed.getvalue(), changes - in_parts
    for _ in range(changes):
        content = mutate(content, chance)
    return content


def check(path: Path, profile: LmsProfile | None) -> str:
    """Read a file as the bridge does, and return its status. Raises whatever the readers let through."""
    if profile is None:
        for read in (read_decisions, read_pairs):
            with contextlib.suppress(DecisionError):
                read(path.read_bytes())
        return "uploaded"
    result = validate_lms_file(path, profile)
    if "UNEXPECTED" in result.fault_counts:
        raise AssertionError("a row raised an exception")
    if result.status != "refused" and (first := next(read_completions(path, profile), None)):
        rest = read_completions(path, profile, offset=first.offset, line=first.last_line)
        if 1 + sum(1 for _ in rest) != result.structure.data_records:
            raise AssertionError("resuming lost or repeated a row")
    return result.status


def _time_out(*_: object) -> None:
    raise AssertionError("too slow")


def main() -> int:
    """Fuzz for the given time. Return 1 if there are findings."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=60)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--memory-mib", type=int, default=384, help="the limit of the address space")
    parser.add_argument("--findings", type=Path, default=Path(tempfile.gettempdir()) / "fuzz-tables")
    arguments = parser.parse_args()
    arguments.findings.mkdir(parents=True, exist_ok=True)
    options = ({}, {"date_1904": True}, {"constant_memory": True})
    workbooks = [[build_workbook(table, option) for option in options] for table in _TABLES]
    profiles = (native_profile(), non_staff_profile(), None)
    resource.setrlimit(resource.RLIMIT_AS, (arguments.memory_mib << 20,) * 2)
    signal.signal(signal.SIGPROF, _time_out)
    outcomes, findings, started = Counter[str](), Counter[str](), time.monotonic()
    while time.monotonic() - started < arguments.seconds:
        name = f"{arguments.seed}-{outcomes.total()}"
        chance, path = random.Random(name), arguments.findings / name
        kind = chance.randrange(len(_TABLES))
        path.write_bytes(generate(chance, _TABLES[kind], workbooks[kind]))
        signal.setitimer(signal.ITIMER_PROF, MAX_CPU_SECONDS)
        try:
            outcomes[check(path, profiles[kind])] += 1
        except Exception as error:  # noqa: BLE001 - every exception is a finding
            frame = traceback.extract_tb(error.__traceback__)[-1]
            finding = f"{type(error).__name__} at {Path(frame.filename).name}:{frame.lineno}"
            outcomes["finding"] += 1
            findings[finding] += 1
            if findings[finding] == 1:
                print(f"{finding}: {path}", flush=True)
                continue
        finally:
            signal.setitimer(signal.ITIMER_PROF, 0)
        path.unlink()
    peak_mib = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss >> 10
    print(f"{outcomes.total():,} inputs in {time.monotonic() - started:.0f} s, {time.process_time():.0f} s of CPU")
    print(f"peak {peak_mib} MiB, outcomes {dict(outcomes)}, findings {dict(findings)}")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
