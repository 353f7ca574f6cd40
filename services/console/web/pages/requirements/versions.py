"""Pages for versions of the requirements: view with their effect, preview, apply, discard and roll back."""

import asyncio
from typing import Final, get_args

from starlette.responses import Response

from services.console.web.context import FormError, Page, PageError, PageRequest
from services.console.web.page_helpers import (
    fetch,
    fetch_optional,
    form_field,
    parse_number,
    read_optional_day,
    send_form,
)
from services.console.web.pages.requirements import levels, rules
from services.console.web.pages.requirements.draft import fetch_editable, save_draft
from shared.common.json_types import Json
from shared.config.compliance import AUDIENCE_FIELDS, ComplianceRule, EsrRequirements, RequirementSet
from shared.config.requirements import requirements_from_json
from shared.contracts.operation import AnyOperation
from shared.contracts.reporting import requirements as contract
from shared.contracts.rights import Right
from shared.network.service_client import RefusedError

SUCCESS_MESSAGES: Final = {
    "discard": "The draft has been discarded.",
    "apply": "The draft has been applied.",
    "accept": "The changes have been accepted.",
    "undo": "The previous version is active again, or the scheduled version has been cancelled.",
}
SOURCES: Final = {
    "lms": "The LMS's assignments",
    "esr": "ESR's requirements",
    "rules": "Your own rules, with or without ESR's requirements",
    "all": "The LMS's assignments and your own rules, with or without ESR's requirements",
}
"""``esr`` is not a source of its own, but stands for ``rules`` with ``esr_requirements: only``."""
ESR_MODES: Final = {
    "added": "The rules are added to what ESR requires",
    "first": "The rules apply only to people of whom ESR requires nothing",
    "ignored": "Only the rules apply",
    "only": "Only what ESR requires applies",
}


async def show_active(context: PageRequest) -> Response:
    """Show the active requirements with their effect, the draft and the history."""
    state = await fetch(context, contract.GET_REQUIREMENTS.at(context.vpd))
    history = await fetch_optional(context, contract.LIST_HISTORY.at(context.vpd))
    variables = await _describe(context, state.version, state.in_force)
    return context.page("requirements/active.html", state=state, history=history, **variables)


async def show_draft(context: PageRequest) -> Response:
    """Show the draft with its effect. Without one, show the active version as the starting point for edits."""
    editable = await fetch_editable(context)
    state = editable.state
    variables = await _describe(context, editable.version, editable.content.to_json())
    saved = parse_number(context.query_param("rule"))
    return context.page("requirements/draft.html", state=state, seen=editable.state.checksum, saved=saved, **variables)


async def show_version(context: PageRequest) -> Response:
    """Show any version, with the effect it would have today."""
    number, document = await _fetch_version(context)
    editable = await fetch_editable(context)
    variables = await _describe(context, number, document)
    return context.page("requirements/version.html", state=editable.state, seen=editable.state.checksum, **variables)


async def copy_version(context: PageRequest) -> Response:
    """Make a version's content the draft."""
    number, document = await _fetch_version(context)
    return await save_draft(context, document, f"Copied version {number}", "copy")


async def _fetch_version(context: PageRequest) -> tuple[int, Json]:
    number = str(context.request.path_params["version"])
    try:
        return parse_number(number), await fetch(context, contract.GET_VERSION.at(context.vpd, number))
    except RefusedError:
        raise PageError(404, "This version of the requirements does not exist.") from None


async def show_preview(context: PageRequest) -> Response:
    """Show what applying the draft would change."""
    try:
        preview = await fetch(context, contract.PREVIEW_DRAFT.at(context.vpd))
    except RefusedError:
        raise PageError(404, "There is no draft. It may have been applied or discarded.") from None
    check = await fetch(context, contract.CHECK.at(context.vpd), version=preview.version)
    return context.page("requirements/preview.html", preview=preview, check=check, seen=preview.checksum)


async def save_source(context: PageRequest) -> Response:
    """Set where requirements come from. The rules are kept, and the assumed subjects do not become rules."""
    editable = await fetch_editable(context)
    choice = form_field(context, "source")
    if choice not in SOURCES:
        raise FormError("source", "Choose where requirements come from")
    document = editable.content.to_json() | {"source": choice}
    if choice == "esr":
        document |= {"source": "rules", "esr_requirements": "only"}
    elif editable.content.esr_requirements == "only":
        document["esr_requirements"] = "added"
    return await save_draft(context, document, f"Chose the source: {SOURCES[choice]}", "source")


def _find_source(content: RequirementSet) -> str:
    if content.is_assumed:
        return ""
    if content.esr_requirements == "only" and not content.uses_lms:
        return "esr"
    return content.source or "rules"


async def save_options(context: PageRequest) -> Response:
    """Set how the rules combine with ESR's requirements, and whether higher levels count."""
    editable = await fetch_editable(context)
    mode = form_field(context, "esr_requirements")
    if mode not in get_args(EsrRequirements):
        raise FormError("esr_requirements", "Choose how the rules combine with ESR's requirements")
    options = {"esr_requirements": mode, "higher_levels": form_field(context, "higher_levels") == "yes"}
    return await save_draft(context, editable.to_json() | options, "Changed the options", "esr_requirements")


async def apply(context: PageRequest) -> Response:
    """Activate the draft today or on a later date, only if it is unchanged since the user saw it."""
    day = read_optional_day(context, "apply-day")
    if day and day < context.site.clock.today():
        raise FormError("apply-day", "The start date must be today or later")
    return await _run_action(context, "apply", contract.APPLY_DRAFT, checksum=form_field(context, "seen"), day=day)


async def discard(context: PageRequest) -> Response:
    """Discard the draft, only if it is unchanged since the user saw it."""
    return await _run_action(context, "discard", contract.DISCARD_DRAFT, checksum=form_field(context, "seen"))


async def undo(context: PageRequest) -> Response:
    """Roll back to the previous version or cancel a scheduled one, only from the version the user saw."""
    return await _run_action(context, "undo", contract.UNDO_VERSION, checksum=form_field(context, "seen"))


async def accept(context: PageRequest) -> Response:
    """Accept the changes that had been found when the page was shown."""
    return await _run_action(context, "accept", contract.ACCEPT_CHANGES, latest=form_field(context, "latest"))


async def _run_action(context: PageRequest, action: str, operation: AnyOperation, **fields: object) -> Response:
    await send_form(context, operation, f"{action}-why", **fields)
    return context.done(SUCCESS_MESSAGES[action], "requirements")


async def _describe(context: PageRequest, number: int, document: Json) -> Json:
    """Return the template variables that show a version's rules, subjects and warnings."""
    content = context.trust.compliance.with_requirements(requirements_from_json(document))
    check, choices = await asyncio.gather(
        fetch(context, contract.CHECK.at(context.vpd), version=number),
        fetch(context, contract.LIST_CHOICES.at(context.vpd)),
    )
    organisations = {choice.value: choice.label for choice in choices.audiences["organisations"]}
    audiences = [_describe_audience(rule, organisations) for rule in content.effective_rules]
    return {
        "content": content,
        "check": check,
        "rules": list(zip(check.rules, audiences, strict=False)),  # the draft may have changed between the calls
        "levels": levels.list_levels(content),
        "competences": choices.competences,
        "esr_modes": ESR_MODES,
        "sources": SOURCES,
        "source": _find_source(content),
    }


def _describe_audience(rule: ComplianceRule, organisations: dict[str, str]) -> list[str]:
    lists = {field: getattr(rule, field) for field in AUDIENCE_FIELDS}
    lists["organisations"] = [organisations.get(key, key) for key in rule.organisations]
    described = [f"{rules.AUDIENCE_LABELS[field]}: {', '.join(values)}" for field, values in lists.items() if values]
    return described or ["Every employee"]


_PATH: Final = "/trusts/{vpd}/requirements"
PAGES: Final = {
    ("GET", _PATH): Page(show_active, Right.SEE),
    ("GET", f"{_PATH}/draft"): Page(show_draft, Right.SEE),
    ("POST", f"{_PATH}/draft"): Page(save_options, Right.DRAFT, form_page=show_draft),
    ("POST", f"{_PATH}/draft/source"): Page(save_source, Right.DRAFT, form_page=show_draft),
    ("GET", f"{_PATH}/draft/rules/{{number}}"): Page(rules.show, Right.DRAFT),
    ("POST", f"{_PATH}/draft/rules/{{number}}"): Page(rules.save, Right.DRAFT),
    ("GET", f"{_PATH}/draft/levels/{{number}}"): Page(levels.show, Right.DRAFT),
    ("POST", f"{_PATH}/draft/levels/{{number}}"): Page(levels.save, Right.DRAFT),
    ("GET", f"{_PATH}/preview"): Page(show_preview, Right.SEE),
    ("GET", f"{_PATH}/versions/{{version}}"): Page(show_version, Right.SEE),
    ("POST", f"{_PATH}/versions/{{version}}"): Page(copy_version, Right.DRAFT, form_page=show_version),
    ("POST", f"{_PATH}/apply"): Page(apply, Right.APPLY, form_page=show_preview),
    ("POST", f"{_PATH}/discard"): Page(discard, Right.DRAFT, form_page=show_draft),
    ("POST", f"{_PATH}/accept"): Page(accept, contract.ACCEPT_CHANGES.right, form_page=show_active),
    ("POST", f"{_PATH}/undo"): Page(undo, Right.APPLY, form_page=show_active),
}
