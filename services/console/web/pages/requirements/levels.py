"""The form for one level of a trust's own subject, or another way to meet a subject of the framework."""

import re

from starlette.responses import Response

from services.console.web.context import FormError, PageRequest
from services.console.web.page_helpers import fetch, form_field
from services.console.web.pages.drafts.forms import Edited
from services.console.web.pages.requirements.draft import (
    NEW,
    EditableRequirements,
    fetch_editable,
    read_item_number,
    read_ticked,
    save_draft,
)
from shared.common.json_types import Json
from shared.config.compliance import RequirementSet
from shared.contracts.reporting import requirements as contract


def list_levels(content: RequirementSet) -> list[Json]:
    """Return the levels of all subjects as one list, each with its subject's ``key`` and ``title``."""
    return [
        {"key": subject.key, "title": subject.title or content.base_framework.titles.get(subject.key, subject.key)}
        | level.model_dump(mode="json")
        for subject in content.subjects
        for level in subject.levels
    ]


async def show(context: PageRequest) -> Response:
    """Show a level, or an empty form."""
    editable = await fetch_editable(context)
    levels = list_levels(editable.content)
    number = read_item_number(context, len(levels))
    blank: Json = {"title": "", "level": "", "all_of": [], "any_of": [], "includes": []}
    return await _render(context, editable, number, levels[number - 1] if number else blank)


async def save(context: PageRequest) -> Response:
    """Add, change or remove a level in the draft."""
    editable = await fetch_editable(context)
    levels = list_levels(editable.content)
    number = read_item_number(context, len(levels))
    level: Json = {
        "title": " ".join(form_field(context, "title", 120).split()),
        "level": form_field(context, "level") or "1",
        "all_of": read_ticked(context, "all_of"),
        "any_of": read_ticked(context, "any_of"),
        "includes": [name.strip() for name in form_field(context, "includes").split(",") if name.strip()],
    }
    try:
        if number and form_field(context, "action") == "remove":
            change = f"Removed a level of {levels.pop(number - 1)['title']}"
        else:
            _validate(level)
            change = _put_level(levels, number, level, editable.content.base_framework.titles)
        _require_unused(editable.content, levels)
        return await save_draft(
            context, Edited(editable.to_json() | {"subjects": _group_levels(levels)}, editable.seen), change, "title"
        )
    except FormError as error:
        context.error = error
        return await _render(context, editable, number, level)


def _validate(level: Json) -> None:
    if not level["title"]:
        raise FormError("title", "Enter the subject's name")
    for field, names in (("level", [level["level"]]), ("includes", level["includes"])):
        if any(len(name) > 20 for name in names):
            raise FormError(field, "A level's name must be 20 characters or fewer")
    if not level["all_of"] and not level["any_of"]:
        raise FormError("all_of", "Tick at least one competence")


def _put_level(levels: list[Json], number: int, level: Json, framework_titles: dict[str, str]) -> str:
    """Replace the level with this number, or without one add it, and retitle its subject. Return what was done."""
    title = level["title"]
    if number:
        key = _find_key(title, levels, levels[number - 1]["key"], framework_titles)
        levels[number - 1] = level | {"key": key}
        change = f"Changed a level of {title}"
    else:
        key = _find_key(title, levels, "", framework_titles)
        levels.append(level | {"key": key})
        change = f"Added a level of {title}"
    for index, entry in enumerate(levels):
        if entry["key"] == key:
            levels[index] = entry | {"title": title}
    return change


def _find_key(title: str, levels: list[Json], current: str, framework_titles: dict[str, str]) -> str:
    """Return the key of the subject with this title. A new title renames the current subject, or starts one."""
    titles: dict[str, str] = framework_titles | {level["key"]: level["title"] for level in levels}
    for key, other in titles.items():
        if other.casefold() == title.casefold():
            return key
    if current and current not in framework_titles:
        return current
    key = re.sub(r"[^a-z0-9]+", "_", title.casefold()).lstrip("_0123456789").rstrip("_")[:50] or "subject"
    numbered = [f"{key}_{number}" for number in range(2, len(titles) + 3)]
    return next(name for name in (key, *numbered) if name not in titles)


def _require_unused(content: RequirementSet, levels: list[Json]) -> None:
    keys = {"", *content.base_framework.titles, *(level["key"] for level in levels)}
    for number, rule in enumerate(content.rules, start=1):
        if rule.subject not in keys:
            raise FormError("title", f"Rule {number} requires this subject. Change or remove that rule first")


def _group_levels(levels: list[Json]) -> list[Json]:
    subjects: dict[str, Json] = {}
    for level in levels:
        title = "" if level["title"] == level["key"] else level["title"]
        subject = subjects.setdefault(level["key"], {"key": level["key"], "title": title, "levels": []})
        subject["levels"].append({name: level[name] for name in ("level", "all_of", "any_of", "includes")})
    return list(subjects.values())


def _list_options(competences: dict[str, str], ticked: list[str]) -> list[Json]:
    """Return the checkboxes. One ticked by name stays so, because a name covers every competence that has it."""
    kept = [{"value": value, "label": value, "ticked": True} for value in ticked if value not in competences]
    offered = [
        {"value": key, "label": name, "ticked": key in ticked}
        for key, name in competences.items()
        if key in ticked or name not in ticked
    ]
    return [*kept, *offered]


async def _render(context: PageRequest, editable: EditableRequirements, number: int, level: Json) -> Response:
    choices = await fetch(context, contract.LIST_CHOICES.at(context.vpd))
    return context.page(
        "requirements/level.html",
        number=number,
        item=str(number or NEW),
        level=level,
        titles=[(title, "") for title in sorted(choices.subjects.values())],
        all_of=_list_options(choices.competences, level["all_of"]),
        any_of=_list_options(choices.competences, level["any_of"]),
        seen=editable.seen,
    )
