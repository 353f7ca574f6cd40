"""Renders the files that ``esrbridge init`` writes."""

import json
from pathlib import Path

from jinja2 import Environment, StrictUndefined


def quote(value: object) -> str:
    """Return a value as a JSON string. That is also a YAML string, so no answer can change a file's structure."""
    return json.dumps(str(value), ensure_ascii=False)


def render_template(name: str, **values: object) -> str:
    """Render a template of this package."""
    environment = Environment(undefined=StrictUndefined, trim_blocks=True, keep_trailing_newline=True)  # noqa: S701 - not HTML
    environment.filters["quote"] = quote
    source = Path(__file__).with_name(f"{name}.jinja").read_text("utf-8")
    return environment.from_string(source).render(values)
