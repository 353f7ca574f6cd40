"""Lists the files of the reference."""

import json

from esrbridge.settings.schema import render_schema
from tools.reference import event_pages
from tools.reference.asyncapi import asyncapi
from tools.reference.cli_page import render_cli
from tools.reference.codes import as_markdown
from tools.reference.file_formats import as_document
from tools.reference.http_page import render_http
from tools.reference.metrics_page import render_metrics
from tools.reference.openapi import build_documents
from tools.reference.queues_page import render_queues
from tools.reference.settings_page import render_settings
from tools.reference.warehouse_pages import render_feed, render_tables


def render_all() -> dict[str, str]:
    """Return the content of each generated file, keyed by its path relative to ``docs/``."""
    openapi = build_documents()
    return {
        "reference/cli.md": render_cli(),
        "reference/settings.md": render_settings(),
        "bridge.schema.json": render_schema(),
        "reference/metrics.md": render_metrics(),
        "reference/tables.md": render_tables(),
        "reference/feed.md": render_feed(),
        "reference/queues.md": render_queues(),
        "reference/http.md": render_http(openapi),
        "reference/codes.md": as_markdown(),
        "reference/file-formats.md": as_document(),
        "asyncapi.json": _to_json(asyncapi()),
        **{f"openapi/{name}.json": _to_json(document) for name, document in openapi.items()},
        **{f"reference/events/{name}": text for name, text in event_pages.render_pages().items()},
    }


def _to_json(document: object) -> str:
    return json.dumps(document, indent=2) + "\n"
