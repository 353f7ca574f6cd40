"""Recognises a failed record of training that ESR or the LMS has since corrected."""

from collections.abc import Mapping
from datetime import date

from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.schema import SCHEMA
from services.competency.training.store.references import list_later_rows
from shared.contracts.feeds.failed_lines import FailedLine
from shared.db.facts import FactStore
from shared.lms.files.plausible import find_impossible_date
from shared.platform.superseded_lines import has_newer_fact, parse_day


async def is_superseded(connection: AsyncConnection, vpd: str, line: FailedLine, today: date) -> bool:
    """Return whether a later file has the same record."""
    if line.entity not in ("completion", "certification"):
        return await has_newer_fact(SCHEMA, connection, vpd, line, today)
    later_rows = await list_later_rows(connection, vpd, line.reference, line.file_no) if line.reference else []
    if any(_is_same_row(row, line) for row in later_rows):
        return True
    person = (vpd, line.key.removeprefix(f"{vpd}-"))
    facts = (await FactStore(SCHEMA).load_live(connection, [person])).get(person, [])
    newer = [fact for fact in facts if fact.entity == line.entity and fact.version.file_no > line.file_no]
    return any(corrects_line(fact.data, line, today) for fact in newer)


def _is_same_row(row: Mapping[str, str], line: FailedLine) -> bool:
    """Whether a row with a failed one's reference differs from it at most in its person or its course."""
    is_same_course = row["certification_idnumber"].casefold() == line.certification.casefold()
    return row["completed_at"] == line.day and (is_same_course or row["user_idnumber"] == line.key)


def corrects_line(row: Mapping[str, str], line: FailedLine, today: date) -> bool:
    """Return whether a person's later row from the LMS takes the place of a failed one.

    Training has no ID but its day. If that is what was wrong, the certification's next news is the correction.
    """
    if row.get("certification_idnumber", "").casefold() != line.certification.casefold():
        return False
    failed_day = parse_day(line.day)
    day = parse_day(row.get("completed_at", ""))
    is_removal = row.get("status") == "removed" or bool(row.get("withdrawn"))
    if is_removal:
        return day == failed_day
    if day and find_impossible_date(day, parse_day(row.get("expires_on", "")), today):
        return False
    if failed_day and failed_day in (day, parse_day(row.get("replaces", ""))):
        return True
    had_wrong_day = failed_day is None or find_impossible_date(failed_day, None, today) is not None
    return had_wrong_day and row.get("status") != "history" and not row.get("relisted")
