"""Generates ``docs/reference/http.md`` from the OpenAPI documents."""

from collections.abc import Callable, Mapping
from typing import Final

from shared.common.json_types import Json
from shared.platform.service.ports import is_api_path
from tools.reference.markdown import render_page, render_table

_CALLERS: Final = (
    ("a role", "A token under `console.tokens` with this role at the trust."),
    ("shared token", "`ESRBRIDGE_API_TOKEN`, which opens every trust, and works only on the main port."),
    ("sender token", "A token under the trust's `senders`."),
    ("anyone", "No token is needed."),
)


def render_http(documents: Mapping[str, Json]) -> str:
    """Return the page, given the documents of the console and the senders."""
    blocks = [
        (
            "These are all the routes that you may call. The services have others for each other, which may change in "
            "any release. A [folder's console](console.md) has no API: use the commands with `--json`."
        ),
        "Send tokens as `Authorization: Bearer TOKEN`. [access.md](access.md) explains them.",
        render_table(("Caller", "Meaning"), _CALLERS),
        (
            "Every error under `/v1` is JSON with the key `detail`, also for an unknown route (404) or the wrong "
            "method (405). [The public port](access.md#the-public-port) answers 404 to whatever it does not offer to "
            "the caller."
        ),
        "## At the console's address",
        (
            "[openapi/console.json](../openapi/console.json) has the parameters and responses. The console serves it "
            "as `/openapi.json`, without a token. A folder's console has no such routes, so its copy lists none."
        ),
        "A route without a VPD needs the role for the trust `*`, but `GET /v1/needs` lists any token's own trusts.",
        _render_routes(documents["console"], is_api_path),
        "## For senders",
        "These are at the address of `ingest`. [openapi/senders.json](../openapi/senders.json) describes them.",
        _render_routes(documents["senders"], is_api_path),
        "## Health and metrics",
        "Every service has these on its main port. A public port has only `/health/serving`.",
        _render_routes(documents["console"], lambda path: not is_api_path(path)),
    ]
    return render_page("HTTP routes", "the OpenAPI documents", blocks)


def _render_routes(document: Json, is_listed: Callable[[str], bool]) -> str:
    rows = []
    for path in filter(is_listed, document["paths"]):
        for method, operation in document["paths"][path].items():
            purpose = operation["description"].partition("\n\n")[0]
            rows.append((f"`{method.upper()} {path}`", operation["x-callers"], purpose))
    return render_table(("Route", "Caller", "Purpose"), rows)
