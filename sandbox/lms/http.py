"""The HTTP API of the simulated LMS."""

import secrets
from collections.abc import Awaitable, Callable
from http import HTTPStatus
from typing import Annotated, Any, Final

from fastapi import FastAPI, HTTPException, Query, Request, Response
from fastapi.exceptions import RequestValidationError
from fastapi.responses import JSONResponse
from pydantic import BaseModel, ConfigDict

from sandbox.lms.operations import Operation
from sandbox.lms.site import MAX_OPERATIONS, SandboxLms
from sandbox.lms.validation import SandboxResult

ACCOUNTS_PER_PAGE: Final = 500

CallNext = Callable[[Request], Awaitable[Response]]


class OperationBatch(BaseModel):
    """Operations to apply in order."""

    model_config = ConfigDict(extra="forbid")
    operations: list[Operation]


class BatchResults(BaseModel):
    """One result for each operation, in the same order."""

    answers: list[SandboxResult]


def create_app(lms: SandboxLms, *, token: str) -> FastAPI:
    """Return the LMS's web application. Every path but ``/health`` needs ``Authorization: Bearer <token>``.

    Error statuses: 401 without the token, 404, 413 for more than 200 operations, 422 for an invalid body (which is not
    echoed), 429 over the rate limit and 503 during an outage.
    """
    app = FastAPI(title="Sandbox LMS", openapi_url=None)

    @app.middleware("http")
    async def guard(request: Request, call_next: CallNext) -> Response:
        error_status = _check_request(lms, request, token)
        return _error_response(error_status) if error_status else await call_next(request)

    @app.exception_handler(RequestValidationError)
    async def handle_invalid_body(_: Request, error: RequestValidationError) -> Response:
        errors = [{"where": list(detail["loc"]), "what": detail["type"]} for detail in error.errors()]
        return JSONResponse({"error": "unprocessable", "faults": errors}, HTTPStatus.UNPROCESSABLE_ENTITY)

    @app.get("/health")
    def health() -> dict[str, str]:
        return {"status": "ok"}

    @app.post("/api/operations")
    def operations(batch: OperationBatch) -> BatchResults:
        if len(batch.operations) > MAX_OPERATIONS:
            raise HTTPException(
                HTTPStatus.REQUEST_ENTITY_TOO_LARGE, f"A request can contain at most {MAX_OPERATIONS} operations"
            )
        return BatchResults(answers=lms.apply(batch.operations))

    _add_read_routes(app, lms)
    _add_listing_routes(app, lms)
    return app


def _add_read_routes(app: FastAPI, lms: SandboxLms) -> None:
    @app.get("/api/accounts")
    def accounts(
        username: str = "", email: str = "", firstname: str = "", lastname: str = ""
    ) -> dict[str, list[dict[str, Any]]]:
        if username or email or firstname or lastname:
            matches = lms.find(username=username, email=email, firstname=firstname, lastname=lastname)
            return {"accounts": matches}
        return {"accounts": lms.accounts()}

    @app.get("/api/accounts/{idnumber}")
    def account(idnumber: str) -> dict[str, Any]:
        stored = lms.account(idnumber)
        if stored is None:
            raise HTTPException(HTTPStatus.NOT_FOUND, "There is no account with this idnumber")
        return stored

    @app.get("/api/certifications")
    def certifications(idnumber: Annotated[str | None, Query()] = None) -> dict[str, list[dict[str, Any]]]:
        return lms.certifications(idnumber)

    @app.get("/api/evidence")
    def evidence(idnumber: Annotated[str | None, Query()] = None) -> dict[str, list[dict[str, Any]]]:
        return {"evidence": lms.evidence(idnumber)}


def _add_listing_routes(app: FastAPI, lms: SandboxLms) -> None:
    """Add the paged listings. ``next`` is the value of ``after`` for the next page, or empty on the last."""

    def get_cursor(accounts: list[dict[str, Any]]) -> str:
        return accounts[-1]["idnumber"] if len(accounts) == ACCOUNTS_PER_PAGE else ""

    @app.get("/api/listing/accounts")
    def list_accounts(prefix: str = "", after: str = "") -> dict[str, Any]:
        accounts = lms.list_accounts(prefix, after, ACCOUNTS_PER_PAGE)
        return {"items": accounts, "next": get_cursor(accounts)}

    @app.get("/api/listing/training")
    def list_training(prefix: str = "", after: str = "") -> dict[str, Any]:
        accounts = lms.list_accounts(prefix, after, ACCOUNTS_PER_PAGE)
        records = lms.list_training(accounts[0]["idnumber"], accounts[-1]["idnumber"]) if accounts else []
        return {"items": records, "next": get_cursor(accounts)}


def _check_request(lms: SandboxLms, request: Request, token: str) -> HTTPStatus | None:
    if lms.is_unavailable:
        return HTTPStatus.SERVICE_UNAVAILABLE
    if request.url.path == "/health":
        return None
    scheme, _, supplied = request.headers.get("authorization", "").partition(" ")
    if scheme.lower() != "bearer" or not secrets.compare_digest(supplied.encode(), token.encode()):
        return HTTPStatus.UNAUTHORIZED
    return None if lms.admit_request() else HTTPStatus.TOO_MANY_REQUESTS


def _error_response(status: HTTPStatus) -> Response:
    return JSONResponse({"error": status.phrase}, status)
