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
    send_form,
)
from services.console.web.pages.drafts.forms import Edited, is_undo
from services.console.web.pages.requirements import levels, rules
from services.console.web.pages.requirements.draft import FORMS, fetch_editable, save_draft
from shared.common.json_types import Json
from shared.config.compliance import EsrRequirements, RequirementSet
from shared.config.requirements import ESR_MODES, SOURCES, describe_audience, requirements_from_json
from shared.contracts.reporting import requirements as contract
from shared.contracts.rights import Right
from shared.network.service_client import RefusedError


async def show_active(context: PageRequest) -> Response:
    """Show the active requirements with their effect, the draft and the history."""
    state = await fetch(context, contract.GET_REQUIREMENTS.at(context.vpd))
    history = await fetch_optional(context, contract.LIST_HISTORY.at(context.vpd))
    variables = await _describe(context, state.version, state.in_force)
    return context.page("requirements/active.html", state=state, history=history, **variables)


async def show_draft(context: PageRequest) -> Response:
    """Show the draft with its effect. Without one, show the active version as the starting point for edits."""
    state = await fetch(context, contract.GET_REQUIREMENTS.at(context.vpd))
    variables = await _describe(context, (state.draft or state).version, state.editable)
    saved = parse_number(context.query_param("rule"))
    return context.page("requirements/draft.html", state=state, seen=state.checksum, saved=saved, **variables)


async def show_version(context: PageRequest) -> Response:
    """Show any version, with the effect it would have today."""
    number, document = await _fetch_version(context)
    state = await fetch(context, contract.GET_REQUIREMENTS.at(context.vpd))
    variables = await _describe(context, number, document)
    return context.page("requirements/version.html", state=state, seen=state.checksum, **variables)


async def copy_version(context: PageRequest) -> Response:
    """Make a version's content the draft."""
    number, document = await _fetch_version(context)
    edited = Edited(document, (await fetch_editable(context)).seen)
    return await save_draft(context, edited, f"Copied version {number}", "copy")


async def _fetch_version(context: PageRequest) -> tuple[int, Json]:
    number = str(context.request.path_params["version"])
    try:
        return parse_number(number), await fetch(context, contract.GET_VERSION.at(context.vpd, number))
    except RefusedError:
        raise PageError(404, "This version of the requirements does not exist.") from None


async def show_preview(context: PageRequest) -> Response:
    """Show what applying the draft, or rolling back, would change, with the form that does it."""
    try:
        preview = await fetch(context, contract.PREVIEW_DRAFT.at(context.vpd), undo=is_undo(context))
    except RefusedError as error:
        raise PageError(409 if context.form else 404, error.sentence) from None
    check = await fetch(context, contract.CHECK.at(context.vpd), version=preview.version)
    return context.page("requirements/preview.html", preview=preview, check=check)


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
    return await save_draft(context, Edited(document, editable.seen), f"Chose the source: {SOURCES[choice]}", "source")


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
    return await save_draft(
        context, Edited(editable.to_json() | options, editable.seen), "Changed the options", "esr_requirements"
    )


async def accept(context: PageRequest) -> Response:
    """Accept the changes that had been found when the page was shown."""
    await send_form(context, contract.ACCEPT_CHANGES, "accept-why", latest=form_field(context, "latest"))
    return context.done("The changes have been accepted.", "requirements")


async def _show_discard_form(context: PageRequest) -> Response:
    return await (show_preview if form_field(context, "conflicts") else show_draft)(context)


async def _show_undo_form(context: PageRequest) -> Response:
    return await (show_preview if is_undo(context) else show_active)(context)


async def _describe(context: PageRequest, number: int, document: Json) -> Json:
    """Return the template variables that show a version's rules, subjects and warnings."""
    content = context.trust.compliance.with_requirements(requirements_from_json(document))
    check, choices = await asyncio.gather(
        fetch(context, contract.CHECK.at(context.vpd), version=number),
        fetch(context, contract.LIST_CHOICES.at(context.vpd)),
    )
    organisations = {choice.value: choice.label for choice in choices.audiences["organisations"]}
    audiences = [describe_audience(rule, organisations) for rule in content.effective_rules]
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
    ("POST", f"{_PATH}/apply"): Page(FORMS.apply, Right.APPLY, form_page=show_preview),
    ("POST", f"{_PATH}/discard"): Page(FORMS.discard, Right.DRAFT, form_page=_show_discard_form),
    ("POST", f"{_PATH}/accept"): Page(accept, contract.ACCEPT_CHANGES.right, form_page=show_active),
    ("POST", f"{_PATH}/undo"): Page(FORMS.undo, Right.APPLY, form_page=_show_undo_form),
}
