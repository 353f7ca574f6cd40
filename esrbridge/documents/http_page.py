"""Generates ``docs/reference/http.md`` from the OpenAPI documents and the access rules."""

from collections.abc import Mapping
from typing import Final

from esrbridge.documents.markdown import format_codes, render_page, render_table
from services.console.web.access import rights
from shared.catalogue import list_operations
from shared.common.json_types import Json
from shared.contracts.rights import Right
from shared.platform.features.declaration import load_service

_CALLERS: Final = (
    ("anyone", "No token is needed."),
    ("shared token", "`ESRBRIDGE_API_TOKEN`, which is for the services themselves and opens every trust."),
    ("sender token", "A token under the trust's `senders`."),
    (
        "a role",
        "A token under `console.tokens` with this role at the trust, at the console's address for every service.",
    ),
)


def render_http(documents: Mapping[str, Json]) -> str:
    """Return the page, given each service's OpenAPI document."""
    blocks = [
        "Send tokens as `Authorization: Bearer TOKEN`. [access.md](access.md) explains them.",
        "A route without a VPD needs the role for the trust `*`, but `GET /v1/needs` lists any token's own trusts.",
        render_table(("Caller", "Meaning"), _CALLERS),
    ]
    for service, document in documents.items():
        rows = [
            (
                f"`{method.upper()} {path}`",
                _describe_callers(service, method.upper(), path) if operation.get("security") else "anyone",
                operation.get("description", operation["summary"]).partition("\n\n")[0],
            )
            for path, methods in document["paths"].items()
            for method, operation in methods.items()
        ]
        blocks += [
            f"## {service}",
            f"[openapi/{service}.json](../openapi/{service}.json) has the parameters and responses.",
            render_table(("Route", "Caller", "Purpose"), rows),
        ]
    return render_page("HTTP routes", "the OpenAPI documents and the access rules", blocks)


def _describe_callers(service: str, method: str, path: str) -> str:
    if (method, path) in load_service(service).sender_routes:
        return "shared token, sender token"
    found = [
        operation
        for operation in list_operations()
        if (operation.method, operation.path.replace(":path", "")) == (method, path)
    ]
    operation = next(operation for name in (service, "") for operation in found if operation.service == name)
    is_offered = service in (operation.service, "console")
    roles = _list_roles(operation.right) if is_offered else []
    callers = [format_codes(roles)] if roles else []
    if not operation.is_decision and (service != "console" or operation.right in rights.SHARED_TOKEN_RIGHTS):
        callers.insert(0, "shared token")
    revealing = _list_roles(operation.reveal_right)
    return ", ".join(callers) + (f"; with `reveal`, {format_codes(revealing)}" if revealing not in ([], roles) else "")


def _list_roles(right: Right) -> list[str]:
    return [role for role, granted in rights.ROLES.items() if right in granted]
