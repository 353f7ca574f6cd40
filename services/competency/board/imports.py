"""Figures that a trust reported before it had the bridge. Each import is a new row with all months, so none is lost."""

import re
from collections.abc import Collection, Mapping, Sequence
from datetime import date, datetime
from typing import Final

from sqlalchemy import func, insert, select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.compliance.month_ends import list_stored_days
from services.competency.compliance.reporting.figures import list_subject_titles
from services.competency.compliance.requirements import Requirements
from services.competency.compliance.targets import Target, make_level_key
from services.competency.schema import FIGURE_IMPORTS
from services.competency.versioning.store import REQUIREMENTS
from shared.common.clock import LONDON, find_month_end
from shared.contracts.board import (
    MAX_SOURCE_CHARACTERS,
    OVERALL,
    OVERALL_HEADINGS,
    FigureImport,
    ImportedMonth,
    ImportRequest,
    ImportResult,
    ImportRow,
    refuse_import,
)
from shared.formats.cstf import format_competence_name
from shared.formats.parsing.headings import fold_heading

MAX_LISTED: Final = 20
_LEVEL_HEADING: Final = re.compile(r"(.+?)\W*(?:level|l|:)\s*(\d+(?:-\d+)?)\W*", re.IGNORECASE)


async def list_imports(connection: AsyncConnection, vpd: str, limit: int = MAX_LISTED) -> list[FigureImport]:
    """Return a trust's imports, newest first. Only the newest is in use."""
    query = select(FIGURE_IMPORTS).where(FIGURE_IMPORTS.c.vpd == vpd).order_by(FIGURE_IMPORTS.c.number.desc())
    return [
        FigureImport(number=row.number, at=row.at, who=row.who, why=row.why, months=row.months)
        for row in await connection.execute(query.limit(limit))
    ]


async def load_months(connection: AsyncConnection, vpd: str) -> list[ImportedMonth]:
    """Return the imported months that are in use, oldest first."""
    return [month for newest in await list_imports(connection, vpd, 1) for month in newest.months]


async def add_import(
    connection: AsyncConnection, vpd: str, request: ImportRequest, requirements: Requirements, now: datetime
) -> ImportResult:
    """Add a spreadsheet's months to those imported before, or replace them. Raises DecisionError for any bad row."""
    await REQUIREMENTS.lock_exclusive(connection, vpd)  # two imports at once would each miss the other's months
    keys, errors = resolve_headings({name for row in request.rows for name in row.percents}, requirements)
    errors += _check_days(request.rows, await list_stored_days(connection, vpd), now.astimezone(LONDON).date())
    if not request.rows and not request.replace:
        errors.append("the file has no figures. Give each month a row, with a percentage under 'Overall'")
    earlier = {month.day: month for month in await load_months(connection, vpd)}
    months = {} if request.replace else dict(earlier)
    for row in [] if errors else request.rows:
        percents = {keys[name]: percent for name, percent in row.percents.items()}
        day, is_changed = find_month_end(row.month), row.requirements_changed
        if old := months.get(day):
            if any(old.percents.get(key, percent) != percent for key, percent in percents.items()):
                errors.append(
                    f"row {row.line}: {day:%B %Y} was imported before with other figures. To correct them, replace all "
                    "imported figures"
                )
            percents, is_changed = old.percents | percents, is_changed or old.requirements_changed
        source = row.source or request.source
        if old:
            is_named = percents == old.percents or source in old.source
            source = old.source if is_named else f"{old.source}; {source}"[:MAX_SOURCE_CHARACTERS]
        months[day] = ImportedMonth(day=day, source=source, requirements_changed=is_changed, percents=percents)
    if errors:
        raise refuse_import(errors)
    content = [month.to_json() for _, month in sorted(months.items())]
    number = await connection.scalar(select(func.max(FIGURE_IMPORTS.c.number)).where(FIGURE_IMPORTS.c.vpd == vpd)) or 0
    if months != earlier:
        number += 1
        values = {"vpd": vpd, "number": number, "at": now, "who": request.who, "why": request.why, "months": content}
        await connection.execute(insert(FIGURE_IMPORTS).values(values))
    return ImportResult(
        number=number,
        added=len(months.keys() - earlier.keys()),
        changed=sum(earlier[day] != months[day] for day in months.keys() & earlier.keys()),
        removed=len(earlier.keys() - months.keys()),
        months=len(months),
    )


def resolve_headings(headings: Collection[str], requirements: Requirements) -> tuple[dict[str, str], list[str]]:
    """Return the key of the subject or level that each heading names, and an error for any other or repeated one."""
    titles = requirements.subjects.titles | list_subject_titles(requirements)
    known = {_fold(name): key for key, title in titles.items() for name in (format_competence_name(title), title, key)}
    known |= dict.fromkeys(map(_fold, OVERALL_HEADINGS), OVERALL)
    keys: dict[str, str] = {}
    errors = []
    for heading in sorted(headings):
        key = known.get(_fold(heading), _find_level(heading, known, requirements.subjects.titles))
        if key is None:
            errors.append(
                f"the column {heading!r} is not 'Overall' or a subject of this trust. Name it as the compliance report "
                "does, or remove it"
            )
        elif twin := next((name for name, other in keys.items() if other == key), None):
            errors.append(f"the columns {twin!r} and {heading!r} are the same subject. Remove one")
        else:
            keys[heading] = key
    return keys, errors


def name_columns(keys: Collection[str], requirements: Requirements) -> dict[str, str]:
    """Return a heading for each required subject and level, and for ``keys``. ``resolve_headings`` reads them back."""
    titles = list_subject_titles(requirements)
    for key in set(keys) - titles.keys() - {OVERALL}:
        subject, _, level = key.partition(":")
        titles[key] = Target(subject, level).describe(requirements.subjects.titles)
    return dict(sorted(titles.items(), key=lambda item: item[1].casefold()))


def _find_level(heading: str, known: Mapping[str, str], subjects: Collection[str]) -> str | None:
    """Read a level that nobody needs today, which the trust may have reported or may require later."""
    match = _LEVEL_HEADING.fullmatch(heading)
    subject = known.get(_fold(match[1])) if match else None
    return make_level_key(subject, match[2]) if match and subject and subject in subjects else None


def _fold(heading: str) -> str:
    return fold_heading(heading.replace("&", "and"))


def _check_days(rows: Sequence[ImportRow], stored: Collection[date], today: date) -> list[str]:
    errors, lines = [], dict[date, int]()
    for row in rows:
        day = find_month_end(row.month)
        if day >= today:
            errors.append(f"row {row.line}: {day:%B %Y} has not ended. Check the year, or remove the row")
        elif day in stored:
            errors.append(f"row {row.line}: the bridge has stored {day:%B %Y} itself. Remove the row")
        elif day in lines:
            errors.append(f"row {row.line}: {day:%B %Y} is also in row {lines[day]}. Give each month one row")
        lines.setdefault(day, row.line)
    return errors
