"""The page for uploading a file manually, such as one e-mailed by ESR's service desk."""

from typing import Any, Final

from starlette.responses import Response

from services.console.web import uploads
from services.console.web.context import FormError, Page, PageError, PageRequest
from services.console.web.page_helpers import form_field, require_reason
from shared.contracts.feeds import ingest
from shared.contracts.rights import Right
from shared.network.service_client import RefusedError, ServiceError

ORIGINS: Final = (
    ("esr", "From ESR"),
    ("lms", "From the LMS: completions or certifications"),
    ("trust", "People who are not in ESR"),
)
POSTS_ORIGIN: Final = ("posts", "A staff list, or a file of the feed that supplies wards and managers")
SUCCESS_MESSAGE: Final = "The file has been uploaded. This page shows the result."


async def show(context: PageRequest) -> Response:
    """Show the form."""
    return context.page("files/upload.html", origins=_list_origins(context))


async def upload_file(context: PageRequest) -> Response:
    """Pass the uploaded file to ``ingest`` unchanged."""
    upload = context.files.get("file", uploads.Upload())
    origin = form_field(context, "origin")
    if not upload.file.size:
        raise FormError("file", "Select a file that is not empty")
    if origin not in dict(_list_origins(context)):
        raise FormError("origin", "Select where the file is from")
    operation = ingest.UPLOAD_FILE.at(context.vpd)
    query: dict[str, Any] = {"name": upload.name, "origin": origin, "why": require_reason(context)}
    try:
        stored = await context.site.client.upload(operation, upload.stream(), **query)
    except RefusedError as error:
        raise FormError("file", error.sentence, 409) from None
    except ServiceError:
        raise PageError(503, "The ingest service did not respond. Try again in a moment.") from None
    if origin == "posts":
        return context.done(SUCCESS_MESSAGE, "staff-list")
    # A corrected file may be stored as the next version of its name.
    return context.done(SUCCESS_MESSAGE, "files", stored.name)


def _list_origins(context: PageRequest) -> tuple[tuple[str, str], ...]:
    return (*ORIGINS, POSTS_ORIGIN) if context.trust.posts.source else ORIGINS


_BASE_PATH: Final = "/trusts/{vpd}/hand-in"
PAGES: Final = {
    ("GET", _BASE_PATH): Page(show, Right.RESOLVE),
    ("POST", _BASE_PATH): Page(upload_file, Right.RESOLVE, form_page=show, max_file_bytes=ingest.MAX_UPLOAD_BYTES),
}
