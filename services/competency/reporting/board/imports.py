"""Checks and imports the figures that a trust reported before it had the bridge."""

import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from datetime import date, datetime
from typing import Final

from services.competency.reporting.board.store import load_last_number, load_months, save_import
from services.competency.reporting.compliance.store.month_ends import list_stored_days
from services.competency.reporting.requirements.requirements import Requirements
from services.competency.reporting.requirements.targets import Target, make_level_key
from services.competency.reporting.statistics.figures import list_subject_titles
from services.competency.versioning.store import REQUIREMENTS
from shared.common.clock import LONDON, find_month_end
from shared.contracts.reporting.board import (
    MAX_SOURCE_CHARACTERS,
    OVERALL,
    OVERALL_HEADINGS,
    ImportedMonth,
    ImportProblems,
    ImportRequest,
    ImportResult,
    ImportRow,
    refuse_import,
)
from shared.db.engine import Connection
from shared.formats.cstf import PREFIX, format_competence_name, shorten_competence_name
from shared.formats.framework.meanings import UNKNOWN_LEVEL
from shared.formats.parsing.headings import fold_heading

_LEVEL_HEADING: Final = re.compile(r"(.+?)\W*(?:level|l|:)\s*(\d+(?:-\d+)?)\W*", re.IGNORECASE)


async def add_import(
    connection: Connection, vpd: str, request: ImportRequest, requirements: Requirements, now: datetime
) -> ImportResult:
    """Add a spreadsheet's months to those imported before, or replace them. Raises DecisionError for any bad row."""
    await REQUIREMENTS.lock_exclusive(connection, vpd)  # two imports at once would each miss the other's months
    rows = [row for row in request.rows if isinstance(row, ImportRow)]
    unread = [item for item in request.rows if isinstance(item, ImportProblems)]
    headings = {name for row in rows for name in row.percents}.union(*(item.headings for item in unread))
    keys, errors = resolve_headings(headings, requirements)
    errors += [problem for item in unread for problem in item.problems]
    errors += _check_twins(rows, keys)
    errors += _check_days(rows, await list_stored_days(connection, vpd), now.astimezone(LONDON).date())
    if not unread:
        errors += [f"{_locate(row)}: it has no figures" for row in rows if not row.percents]
    if not request.rows and not request.replace:
        errors.append("the file has no figures. Give each month a row, with a percentage under 'Overall'")
    earlier = {month.day: month for month in await load_months(connection, vpd)}
    if not request.keep_zeros:
        errors += _check_zeros(rows, keys, earlier)
    kept = {} if request.replace else earlier
    months = dict(kept)
    only_levels = _find_only_levels(requirements)
    for row in rows:
        percents = {keys[name]: percent for name, percent in row.percents.items() if name in keys}
        percents = _fill_subjects(percents, only_levels)
        day = find_month_end(row.month)
        source = row.source or request.source
        month = ImportedMonth(day=day, source=source, requirements_changed=row.requirements_changed, percents=percents)
        if day in kept:
            errors += _check_agreement(row, kept[day], month)
            month = _merge_months(kept[day], month)
        months[day] = month
    if errors:
        raise refuse_import(errors)
    number = await load_last_number(connection, vpd)
    if months != earlier:
        number += 1
        await save_import(connection, vpd, number, [months[day] for day in sorted(months)], request, now)
    return ImportResult(
        number=number,
        added=len(months.keys() - earlier.keys()),
        changed=sum(earlier[day] != months[day] for day in months.keys() & earlier.keys()),
        removed=len(earlier.keys() - months.keys()),
        months=len(months),
    )


def _check_agreement(row: ImportRow, old: ImportedMonth, new: ImportedMonth) -> Iterator[str]:
    if any(old.percents.get(key, percent) != percent for key, percent in new.percents.items()):
        yield (
            f"{_locate(row)}: {new.day:%B %Y} was imported before with other figures. To correct them, replace all "
            "imported figures"
        )


def _merge_months(old: ImportedMonth, new: ImportedMonth) -> ImportedMonth:
    """Add figures to an imported month. Their source is named only if it adds some."""
    percents = old.percents | new.percents
    source = old.source
    if percents != old.percents and new.source not in source:
        source = f"{source}; {new.source}"[:MAX_SOURCE_CHARACTERS]
    is_changed = new.requirements_changed or old.requirements_changed
    return ImportedMonth(day=new.day, source=source, requirements_changed=is_changed, percents=percents)


def resolve_headings(headings: Collection[str], requirements: Requirements) -> tuple[dict[str, str], list[str]]:
    """Return the key of the subject or level that each heading names, and an error for any other."""
    titles = requirements.subjects.titles | list_subject_titles(requirements)
    known = _index_competences(requirements, titles)
    for subject, title in titles.items():
        for name in (format_competence_name(title), title, subject):
            known[_fold(name)] = subject
    known |= dict.fromkeys(map(_fold, OVERALL_HEADINGS), OVERALL)
    keys: dict[str, str] = {}
    errors = []
    for heading in sorted(headings):
        key = known.get(_fold(heading), _find_level(heading, known, requirements.subjects.titles))
        if key is None:
            key = _find_national(heading, requirements)
        if key is None:
            errors.append(
                f"the heading {heading!r} is not 'Overall' or a subject of this trust. Name it as "
                "the template does (or 'esrbridge reports compliance --by level'), or remove it"
            )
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


def _index_competences(requirements: Requirements, titles: Collection[str]) -> dict[str, str]:
    """Return the key of what each competence meets by itself, under each way to write its names."""
    meets: dict[str, set[str]] = defaultdict(set)
    for item in requirements.subjects.qualifications:
        if len(item.parts) != 1:
            continue
        for competence_id in item.parts[0]:
            meets[competence_id].add(make_level_key(item.skill.subject, item.skill.level))
    known = {}
    for competence_id, definition in requirements.definitions.items():
        keys = {definition.competence_name} if definition.competence_name in titles else meets[competence_id]
        if len(keys) != 1:
            continue
        for name in definition.names:
            known[_fold(name)] = known[_fold(shorten_competence_name(name))] = min(keys)
    return known


def _find_national(heading: str, requirements: Requirements) -> str | None:
    """Read the name of a CSTF competence in a version that ESR has not sent."""
    name = PREFIX + heading.removeprefix(PREFIX).replace("\N{EN DASH}", "-").replace("&", "and")
    skill = requirements.subjects.framework.read_name(name)
    if skill is None or not skill.period or skill.level == UNKNOWN_LEVEL:
        return None
    return make_level_key(skill.subject, skill.level)


def _find_only_levels(requirements: Requirements) -> dict[str, str]:
    """Return the subject of each level that is all of it: the only one required, or else the only one defined."""
    levels: dict[str, set[str]] = defaultdict(set)
    for target in requirements.targets:
        if target.level:
            levels[target.subject].add(target.level)
        else:
            meeting = {item.skill.level for item in requirements.subjects.list_qualifications(target)}
            levels[target.subject] |= meeting or {"1"}
    return {make_level_key(subject, min(names)): subject for subject, names in levels.items() if len(names) == 1}


def _fill_subjects(percents: dict[str, float], only_levels: Mapping[str, str]) -> dict[str, float]:
    """Give each subject with only one level that level's figure, because its one chart is the subject's."""
    return {only_levels[key]: percent for key, percent in percents.items() if key in only_levels} | percents


def _find_level(heading: str, known: Mapping[str, str], subjects: Collection[str]) -> str | None:
    """Read a level that nobody needs today, which the trust may have reported or may require later."""
    match = _LEVEL_HEADING.fullmatch(heading)
    if match is None:
        return None
    name, level = match.groups()
    subject = known.get(_fold(name))
    if not subject or subject not in subjects:
        return None
    return make_level_key(subject, level)


def _fold(heading: str) -> str:
    return fold_heading(heading.replace("&", "and"))


def _locate(row: ImportRow) -> str:
    return row.place or f"row {row.line}"


def _check_twins(rows: Sequence[ImportRow], keys: Mapping[str, str]) -> list[str]:
    """Find headings that give one subject different figures.

    A subject may have another heading in another year, but only one figure in a month.
    """
    errors = set()
    for row in rows:
        first: dict[str, str] = {}
        for heading in sorted(row.percents.keys() & keys.keys()):
            twin = first.setdefault(keys[heading], heading)
            if row.percents[twin] != row.percents[heading]:
                errors.add(f"{twin!r} and {heading!r} are the same subject and level. Keep one figure for them")
    return sorted(errors)


def _check_zeros(
    rows: Sequence[ImportRow], keys: Mapping[str, str], earlier: Mapping[date, ImportedMonth]
) -> list[str]:
    """Find figures of 0% that were not accepted before.

    A formula gives 0 for a month without data, which would make every other month look like an improvement.
    """
    errors = []
    for row in rows:
        old = earlier.get(find_month_end(row.month))
        accepted = {key for key, percent in old.percents.items() if not percent} if old else set()
        zeros = [repr(name) for name, percent in row.percents.items() if not percent and keys.get(name) not in accepted]
        if zeros:
            errors.append(
                f"{_locate(row)}: {row.month:%B %Y} has 0% for {', '.join(zeros)}. If there was no data, empty the "
                "cell. If it is right, choose to keep zeros (--keep-zeros)"
            )
    return errors


def _check_days(rows: Sequence[ImportRow], stored: Collection[date], today: date) -> list[str]:
    errors, lines = [], dict[date, str]()
    for row in rows:
        day = find_month_end(row.month)
        if day >= today:
            errors.append(f"{_locate(row)}: {day:%B %Y} has not ended. Check the year, or remove the month")
        elif day in stored:
            errors.append(f"{_locate(row)}: the bridge has stored {day:%B %Y} itself. Remove the month")
        elif day in lines:
            errors.append(f"{_locate(row)}: {day:%B %Y} is also in {lines[day]}. Give each month once")
        lines.setdefault(day, _locate(row))
    return errors
