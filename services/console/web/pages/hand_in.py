"""The page for uploading a file manually, such as one e-mailed by ESR's service desk."""

from typing import Any, Final

from starlette.responses import RedirectResponse, Response

from services.console.web import uploads
from services.console.web.doing import (
    SAY_WHY,
    record_action,
    told,
    why_of,
)
from services.console.web.site import Page, PageError, Visit
from shared.contracts import ingest
from shared.network.service_client import RefusedError, ServiceError

ORIGINS: Final = (
    ("esr", "From ESR"),
    ("lms", "From the LMS: completions or certifications"),
    ("trust", "People who are not in ESR"),
)
FORM: Final = "multipart/form-data"


async def show(visit: Visit) -> Response:
    """Show the form."""
    return _page(visit)


async def take(visit: Visit) -> Response:
    """Pass the uploaded file to ``ingest`` unchanged."""
    upload = visit.files.get("file", uploads.Upload())
    name, content = upload.name, upload.content
    origin, why = told(visit, "origin"), why_of(visit)
    if not content:
        return _page(visit, 422, ("file", "Choose a file that is not empty"))
    if origin not in dict(ORIGINS):
        return _page(visit, 422, ("origin", "Choose where the file comes from"))
    if not why:
        return _page(visit, 422, ("why", SAY_WHY))
    operation = ingest.UPLOAD_FILE.at(visit.vpd)
    query: dict[str, Any] = {"name": name, "origin": origin}
    entry = {"name": name, "why": why}
    try:
        await visit.site.client.upload(operation, content, **query)
    except RefusedError as error:
        await record_action(visit, operation, entry, "refused")
        return _page(visit, 409, ("file", error.sentence))
    except ServiceError:
        await record_action(visit, operation, entry, "no answer")
        raise PageError(503, "The service that keeps files does not answer. Try again in a moment.") from None
    await record_action(visit, operation, entry, "done")
    return RedirectResponse(visit.path("files", name, done="hand-in"), 303)


def _page(visit: Visit, status: int = 200, problem: tuple[str, str] | None = None) -> Response:
    return visit.page("hand_in.html", status, trust=visit.trust, origins=ORIGINS, problem=problem)


_HERE: Final = "/trusts/{vpd}/hand-in"
PAGES: Final[dict[tuple[str, str], Page]] = {("GET", _HERE): show, ("POST", _HERE): take}
