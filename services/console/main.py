"""Entry point of the ``console`` service (``python -m services.console.main``)."""

from dataclasses import replace
from functools import partial

from services.console.attention import build_issue_check
from shared.platform.features.assembly import build_service
from shared.platform.service.component import Component, Context

NAME = "console"


def build(context: Context) -> Component:
    """Build the service from its features, with its own issues and access control."""
    console = replace(build_service(context), attention=build_issue_check(context))
    if context.embedded:  # a folder's console builds its own pages, and has no API
        return console
    return _add_web_access(console, context)


def _add_web_access(console: Component, context: Context) -> Component:
    from services.console.web.access.guard import find_access_faults
    from services.console.web.wiring import build_api_guard, build_pages

    guard, tokens = build_api_guard(context)
    find_faults = partial(find_access_faults, context.config.console)
    return replace(console, guard=guard, public_tokens=tokens, pages=build_pages(context), find_faults=find_faults)


if __name__ == "__main__":
    from shared.platform.service.runtime import serve

    serve(NAME, build)
