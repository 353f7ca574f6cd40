"""The form for one rule, with pick lists of the trust's training and people."""

import json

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
from shared.config.compliance import AUDIENCE_FIELDS, TRAINING_FIELDS
from shared.config.requirements import AUDIENCE_LABELS
from shared.contracts.reporting import requirements as contract


async def show(context: PageRequest) -> Response:
    """Show a rule, or an empty form."""
    editable = await fetch_editable(context)
    rules = editable.to_json()["rules"]
    number = read_item_number(context, len(rules))
    rule = rules[number - 1] if number else {}
    applies_to = "everyone" if number else ""
    if any(rule.get(field) for field in AUDIENCE_FIELDS):
        applies_to = "all" if rule.get("match") == "all" else "some"
    return await _render(context, editable, number, rule, applies_to)


async def save(context: PageRequest) -> Response:
    """Add, change or remove a rule in the draft."""
    editable = await fetch_editable(context)
    document = editable.to_json()
    rules = document["rules"]
    number = read_item_number(context, len(rules))
    ticked = {field: read_ticked(context, field) for field in AUDIENCE_FIELDS}
    audience = {field: values for field, values in ticked.items() if values}
    training = _parse_training(form_field(context, "training", 2000))
    applies_to = form_field(context, "applies_to")
    try:
        if number and form_field(context, "action") == "remove":
            _remove(rules, number, uses_lms=editable.content.uses_lms)
            return await save_draft(context, Edited(document, editable.seen), f"Removed rule {number}", "training")
        _validate(training, applies_to, audience)
        match = "all" if applies_to == "all" else "any"
        rule = training | audience | {"match": match}
        if number:
            rules[number - 1] = rule
            change = f"Changed rule {number}"
        else:
            rules.append(rule)
            change = f"Added rule {len(rules)}"
        return await save_draft(
            context, Edited(document, editable.seen), change, "training", rule=str(number or len(rules))
        )
    except FormError as error:
        context.error = error
        return await _render(context, editable, number, training | audience, applies_to)


def _remove(rules: list[Json], number: int, *, uses_lms: bool) -> None:
    if len(rules) == 1 and not uses_lms:  # without rules, the eleven CSTF subjects would return
        raise FormError("training", "Keep one rule, or choose in the draft to use only ESR's requirements")
    del rules[number - 1]


def _validate(training: Json, applies_to: str, audience: Json) -> None:
    if not training:
        raise FormError("training", "Choose the training that is required")
    if applies_to == "everyone" and audience:
        raise FormError("applies_to", "Clear the ticks in the lists, or choose another option than 'Every employee'")
    if applies_to == "all" and "non_staff" in audience:
        raise FormError("applies_to", "Give people who are not staff a rule of their own")
    if applies_to != "everyone" and not audience:
        raise FormError("applies_to", "Choose 'Every employee', or tick at least one entry in the lists")


def _encode_training(rule: Json) -> str:
    fields = {name: rule[name] for name in TRAINING_FIELDS if rule.get(name)}
    return json.dumps({name: text.casefold() if name in ("level", "topic") else text for name, text in fields.items()})


def _parse_training(value: str) -> Json:
    try:
        fields = json.loads(value)
    except (ValueError, RecursionError):
        return {}
    items = fields.items() if isinstance(fields, dict) else ()
    return {name: text for name, text in items if name in TRAINING_FIELDS and isinstance(text, str)}


def _list_options(choices: list[contract.AudienceChoice], ticked: list[str]) -> list[Json]:
    """Return a list's checkboxes. A value that was written another way stays, so that saving does not lose it."""
    offered = {choice.value.casefold() for choice in choices}
    chosen = {value.casefold() for value in ticked}
    kept = [{"value": value, "label": value, "ticked": True} for value in ticked if value.casefold() not in offered]
    return [*kept, *(choice.to_json() | {"ticked": choice.value.casefold() in chosen} for choice in choices)]


async def _render(
    context: PageRequest, editable: EditableRequirements, number: int, rule: Json, applies_to: str
) -> Response:
    choices = await fetch(context, contract.LIST_CHOICES.at(context.vpd))
    training = {_encode_training(choice.rule): choice.label for choice in choices.training}
    chosen = _encode_training(rule) if any(rule.get(name) for name in TRAINING_FIELDS) else ""
    if chosen and chosen not in training:
        name = choices.competences.get(rule.get("competence_id", ""))
        training = {chosen: name or ", ".join(json.loads(chosen).values())} | training
    return context.page(
        "requirements/rule.html",
        number=number,
        item=str(number or NEW),
        training=list(training.items()),
        chosen=chosen,
        applies_to=applies_to,
        lists=[
            (field, label, _list_options(choices.audiences[field], rule.get(field, [])))
            for field, label in AUDIENCE_LABELS.items()
        ],
        seen=editable.seen,
    )
