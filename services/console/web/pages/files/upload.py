"""The page for uploading a file manually, such as one e-mailed by ESR's service desk."""

from typing import Any, Final

from starlette.responses import Response

from services.console.web import uploads
from services.console.web.context import Page, PageError, PageRequest
from services.console.web.page_helpers import (
    REASON_REQUIRED_MESSAGE,
    form_field,
    form_reason,
)
from shared.contracts.feeds import ingest
from shared.contracts.rights import Right
from shared.network.service_client import RefusedError, ServiceError

ORIGINS: Final = (
    ("esr", "From ESR"),
    ("lms", "From the LMS: completions or certifications"),
    ("trust", "People who are not in ESR"),
)
POSTS_ORIGIN: Final = ("posts", "A staff list, or a file of the feed that supplies wards and managers")
FORM: Final = "multipart/form-data"
SUCCESS_MESSAGE: Final = "The file has been uploaded. This page shows the result."


async def show(context: PageRequest) -> Response:
    """Show the form."""
    return _render(context)


async def upload_file(context: PageRequest) -> Response:
    """Pass the uploaded file to ``ingest`` unchanged."""
    upload = context.files.get("file", uploads.Upload())
    name, content = upload.name, upload.content
    origin, why = form_field(context, "origin"), form_reason(context)
    if not content:
        return _render(context, 422, ("file", "Select a file that is not empty"))
    if origin not in dict(_list_origins(context)):
        return _render(context, 422, ("origin", "Select where the file is from"))
    if not why:
        return _render(context, 422, ("why", REASON_REQUIRED_MESSAGE))
    operation = ingest.UPLOAD_FILE.at(context.vpd)
    query: dict[str, Any] = {"name": name, "origin": origin, "why": why}
    try:
        stored = await context.site.client.upload(operation, content, **query)
    except RefusedError as error:
        return _render(context, 409, ("file", error.sentence))
    except ServiceError:
        raise PageError(503, "The ingest service did not respond. Try again in a moment.") from None
    if origin == "posts":
        return context.done(SUCCESS_MESSAGE, "staff-list")
    # A corrected file may be stored as the next version of its name.
    return context.done(SUCCESS_MESSAGE, "files", stored.name)


def _list_origins(context: PageRequest) -> tuple[tuple[str, str], ...]:
    return (*ORIGINS, POSTS_ORIGIN) if context.trust.posts.source else ORIGINS


def _render(context: PageRequest, status: int = 200, problem: tuple[str, str] | None = None) -> Response:
    return context.page(
        "files/upload.html", status, trust=context.trust, origins=_list_origins(context), problem=problem
    )


_BASE_PATH: Final = "/trusts/{vpd}/hand-in"
PAGES: Final = {("GET", _BASE_PATH): Page(show, Right.RESOLVE), ("POST", _BASE_PATH): Page(upload_file, Right.RESOLVE)}
