"""Responses for stand-in services."""

from typing import get_origin


def fill(model, values):
    """Return ``values`` with an empty value for each required field of the model that it lacks."""
    missing = {name: field for name, field in model.model_fields.items() if field.is_required() and name not in values}
    return {name: (get_origin(field.annotation) or field.annotation)() for name, field in missing.items()} | values
