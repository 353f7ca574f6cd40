"""Recognises a failed record of training that ESR or the LMS has since corrected."""

from collections.abc import Mapping
from datetime import date

from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.schema import SCHEMA
from shared.contracts.feeds.failed_lines import FailedLine
from shared.db.facts import FactStore
from shared.lms.files.plausible import find_impossible_date
from shared.platform.superseded_lines import has_newer_fact, parse_day


async def is_superseded(connection: AsyncConnection, vpd: str, line: FailedLine, today: date) -> bool:
    """Return whether a later file has the same record."""
    if line.entity not in ("completion", "certification"):
        return await has_newer_fact(SCHEMA, connection, vpd, line, today)
    person = (vpd, line.key.removeprefix(f"{vpd}-"))
    facts = (await FactStore(SCHEMA).load_live(connection, [person])).get(person, [])
    newer = [fact for fact in facts if fact.entity == line.entity and fact.version.file_no > line.file_no]
    return any(corrects_line(fact.data, line, today) for fact in newer)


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
