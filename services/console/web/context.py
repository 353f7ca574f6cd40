"""Shared page infrastructure: the request context, authorisation, form parsing and rendering."""

import asyncio
import re
import secrets
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import AsyncExitStack
from dataclasses import dataclass, field, replace
from datetime import datetime
from functools import cache, partial
from http import HTTPStatus
from typing import Any, Final
from urllib.parse import parse_qsl, quote, urlencode, urlsplit

from jinja2 import Environment
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import HTMLResponse, RedirectResponse, Response

from services.console.attention import SettingsErrors, create_issue_check
from services.console.issues.collection import AttentionReport, collect_issues
from services.console.web import navigation, sealing, uploads
from services.console.web.access.demo import DemoAccounts
from services.console.web.access.local_link import SignInLinks
from services.console.web.access.oidc import IdentityProvider
from services.console.web.access.rights import Caller, OpenAccess
from services.console.web.access.sessions import Session, SessionStore, hash_secret
from services.console.web.auditing import audit_page
from services.console.web.refill import refill_form
from services.console.web.templates import create_environment
from shared.audit.scope import AuditScope, declare_view, get_scope, name_route
from shared.common.clock import Clock
from shared.common.credentials import SIGN_IN, Actor, use_actor
from shared.config import BridgeConfig, TrustConfig
from shared.contracts.attention.tasks import TaskTotals
from shared.contracts.personal import use_counts_only
from shared.contracts.rights import Right
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.formats.parsing.text import NotTextError
from shared.network.service_client import ServiceClient
from shared.platform.service.request_limits import limit_request

MAX_FORM_BYTES: Final = 64 * 1024
MAX_FORM_FIELDS: Final = 1000
SEARCH_PARAMETER: Final = "search"
MAX_TOKEN_LENGTH: Final = 2000
"""A proxy may refuse a longer address."""
DONE_SECONDS: Final = 60
"""How long the news of an action waits for the page that it leads to."""

_HREF: Final = re.compile(r' href="(?P<path>/trusts/[^"?#]*)[^"]*"')

LinkRights = Sequence[tuple[re.Pattern[str], Right | OpenAccess]]
"""The path and the right of each page that a link can lead to."""


class PageError(Exception):
    """Raised to respond with an error page."""

    def __init__(self, status: int, sentence: str) -> None:
        super().__init__(sentence)
        self.status = status
        self.sentence = sentence


class FormError(PageError):
    """Raised to show a form again, with a problem at the field that has this ID."""

    def __init__(self, field_id: str, sentence: str, status: int = 422) -> None:
        super().__init__(status, sentence)
        self.field_id = field_id


@dataclass(frozen=True, slots=True)
class CountedTasks:
    """A trust's tasks, as they were last counted."""

    at: datetime
    totals: TaskTotals


@dataclass(frozen=True, slots=True)
class ConsoleContext:
    """The dependencies shared by all pages."""

    config: BridgeConfig
    work: UnitOfWorkFactory
    reader: TrustReader
    clock: Clock
    client: ServiceClient
    sessions: SessionStore
    provider: IdentityProvider | None = None
    demo: DemoAccounts | None = None
    """Local accounts, used only in the demo."""
    links: SignInLinks | None = None
    """One-time links, used only by a folder's console."""
    is_fictional: bool = False
    """Whether every page says that the data is invented."""
    faults: SettingsErrors = dict
    """Settings errors by trust; the key ``files`` holds those that belong to no trust."""
    counted_tasks: dict[str, CountedTasks] = field(default_factory=dict)
    """A cache by VPD, for the page that lists all trusts."""
    large_upload: asyncio.Lock = field(init=False, default_factory=asyncio.Lock)
    """Memory has room for one at a time."""
    templates: Environment = field(init=False, default_factory=create_environment)

    async def find_session(self, cookie: str, *, by_hand: bool) -> Session | None:
        """Return a session with the roles that the settings grant now; None if it has ended or has no role left."""
        session = await self.sessions.find(cookie, by_hand=by_hand)
        if session is None or session.caller.identity is None:
            return session
        if self.provider is None:
            return None
        caller = self.provider.grant_roles(session.caller.who, session.caller.name, session.caller.identity)
        return replace(session, caller=caller) if caller.trusts else None

    async def fetch_issues(self, trusts: Sequence[TrustConfig]) -> AttentionReport:
        """Query every service for the issues that currently need attention at these trusts."""
        async with self.work.reading() as connection:
            own_issues = await create_issue_check(self.faults)(connection, trusts, self.clock.now())
            return await collect_issues(self.client, own_issues, connection, trusts, in_folder=self.is_embedded)

    @property
    def is_embedded(self) -> bool:
        """Whether this is a folder's console."""
        return self.demo is not None or self.links is not None

    @property
    def secure(self) -> bool:
        """Whether cookies are HTTPS-only. A folder's console runs on localhost, where some browsers need plain HTTP."""
        return not self.is_embedded

    def cookie_name(self, name: str) -> str:
        """Return a cookie's full name. The prefix makes browsers reject a cookie set by another host."""
        return f"{'__Host-' if self.secure else ''}esrbridge-{name}"

    def set_cookie(self, response: Response, name: str, value: str, seconds: int | None = None) -> None:
        """Set an HttpOnly, SameSite cookie."""
        response.set_cookie(
            self.cookie_name(name), value, max_age=seconds, path="/", secure=self.secure, httponly=True, samesite="lax"
        )

    def delete_cookie(self, response: Response, name: str) -> None:
        """Remove a cookie."""
        response.delete_cookie(self.cookie_name(name), path="/", secure=self.secure, httponly=True, samesite="lax")


@dataclass(slots=True)
class PageRequest:
    """One request, with its session and form data."""

    site: ConsoleContext
    request: Request
    session: Session | None
    form: Mapping[str, str] = field(default_factory=dict)
    files: Mapping[str, uploads.Upload] = field(default_factory=dict)
    """The uploaded files, by field name."""
    fresh: str = ""
    """A new value for the sign-in form's CSRF cookie, if the browser has none yet."""
    right: Right | OpenAccess = OpenAccess.PUBLIC
    """The right that this page requires."""
    link_rights: LinkRights = ()
    name: str = ""
    """The page's name in the audit trail."""
    error: FormError | None = None
    """What is wrong with the form. It gives the page its ``problem`` and its status."""

    @property
    def caller(self) -> Caller:
        """The signed-in user. Public pages must not use this."""
        if self.session is None:
            raise PageError(401, "You need to sign in.")
        return self.session.caller

    @property
    def vpd(self) -> str:
        """The VPD in the URL."""
        return str(self.request.path_params.get("vpd", ""))

    @property
    def trust(self) -> TrustConfig:
        """The configuration of the trust in the URL."""
        trust = self.site.config.trust(self.vpd)
        if trust is None:
            raise PageError(404, "This trust was not found.")
        return trust

    @property
    def settings_faults(self) -> Sequence[str]:
        """Settings errors for this trust, plus those that belong to no trust."""
        faults = self.site.faults()
        return tuple(dict.fromkeys((*faults.get(self.vpd, ()), *faults.get("files", ()))))

    def may(self, right: Right | OpenAccess) -> bool:
        """Whether the user has this right at the trust in the URL."""
        return self.session is not None and (isinstance(right, OpenAccess) or self.caller.may(self.vpd, right))

    def require(self, right: Right) -> None:
        """Raise PageError unless the user has this right at the trust in the URL."""
        if not self.may(right):
            raise PageError(403, "You do not have permission to do this at this trust.")

    @property
    def organisations(self) -> tuple[str, ...] | None:
        """The organisations, with those beneath them, that this page is limited to; None for the whole trust.

        A page that shows more to a user with a further right must use ``organisations_for`` with that right.
        """
        if isinstance(self.right, OpenAccess):
            raise PageError(403, "You do not have permission to do this at this trust.")
        return self.organisations_for(self.right)

    def organisations_for(self, right: Right) -> tuple[str, ...] | None:
        """Return the organisations that one of the user's rights is limited to; None for the whole trust."""
        organisations = self.caller.organisations_for(self.vpd, right)
        # Services read an empty filter as the whole trust, so it must never reach them.
        if organisations == ():
            raise PageError(403, "You do not have permission to do this at this trust.")
        return organisations

    @property
    def is_counts_only(self) -> bool:
        """Whether this page must leave out its rows about single people."""
        if isinstance(self.right, OpenAccess):
            return True
        # A report asks for its people separately, within the organisations of that right.
        if self.right is Right.REPORTS:
            return not self.may(Right.NAMED_LISTS)
        return not self.caller.sees_people(self.vpd, self.right)

    def may_open(self, url: str) -> bool:
        """Whether the user can follow a link to a page of the console."""
        path = urlsplit(url).path
        if not self.session:
            return False
        for pattern, right in self.link_rights:
            if match := pattern.match(path):
                return isinstance(right, OpenAccess) or self.caller.may(match["vpd"], right)
        return False

    def _remove_closed_links(self, html: str) -> str:
        """Turn each link to a page that the user may not open into plain words, by removing its address."""
        may_open = cache(self.may_open)
        return _HREF.sub(lambda href: href[0] if may_open(href["path"]) else "", html)

    @property
    def menu(self) -> list[navigation.MenuEntry]:
        """The entries of the user's menu at the trust in the URL."""
        return navigation.list_main_entries(self, self.trust)

    def path(self, *parts: str, **params: str) -> str:
        """Return the URL of one of this trust's pages."""
        query = {name: value for name, value in params.items() if value}
        url = "/".join(("/trusts", self.vpd, *(quote(part, safe="") for part in parts)))
        return f"{url}?{urlencode(query)}" if query else url

    def own_url(self, **changes: str) -> str:
        """Return this page's URL with some query parameters changed. An empty value removes its parameter."""
        params = [(name, value) for name, value in self.request.query_params.multi_items() if name not in changes]
        params += [(name, value) for name, value in changes.items() if value]
        return _add_query(quote(self.request.scope["path"]), urlencode(params))

    def query_param(self, name: str) -> str:
        """Return a query parameter, truncated and without NUL characters, which the database cannot store."""
        return self.request.query_params.get(name, "").replace("\0", "").strip()[:300]

    @property
    def csrf(self) -> str:
        """The CSRF token for this user's forms."""
        if self.session is not None:
            return self.session.csrf
        cookie = self.request.cookies.get(self.site.cookie_name("form"), "")
        if not cookie and not self.fresh:
            self.fresh = secrets.token_urlsafe(24)
        return hash_secret(f"form {cookie or self.fresh}")

    @property
    def session_cookie(self) -> str:
        """The secret by which the browser proves its session."""
        return self.request.cookies.get(self.site.cookie_name("session"), "")

    @property
    def is_poll(self) -> bool:
        """Whether a page is updating itself, without any action of the user's."""
        return "HX-Request" in self.request.headers

    @property
    def form_url(self) -> str:
        """The address of the trust's page from which a form was posted, or an empty string."""
        page = urlsplit(self.request.headers.get("referer", ""))
        is_own = page.netloc == self.request.headers.get("host", "") and page.path.startswith("/trusts/")
        return _add_query(page.path, page.query) if is_own and self.request.method == "POST" else ""

    def done(self, sentence: str, *parts: str, **params: str) -> Response:
        """Redirect to one of this trust's pages, which says once that an action has succeeded.

        The sentence is not in the address, which can be opened again when it is no longer true.
        """
        response = RedirectResponse(self.path(*parts, **params), 303)
        token = sealing.seal(self.session_cookie, f"done {self.path(*parts)}", {"sentence": sentence})
        self.site.set_cookie(response, "done", token, DONE_SECONDS)
        return response

    def _read_done(self) -> str:
        token = self.request.cookies.get(self.site.cookie_name("done"), "")
        if not token or self.is_poll or self.form:
            return ""
        purpose = f"done {quote(self.request.scope['path'])}"
        return sealing.unseal(self.session_cookie, purpose, token).get("sentence", "")

    def page(self, template: str, status: int = 200, **variables: Any) -> Response:  # noqa: ANN401 - for a template
        """Render a page."""
        if self.error and status == HTTPStatus.OK:
            status = self.error.status
        done = self._read_done()
        frame = {
            "context": self,
            "signed_in": self.session.caller if self.session else None,
            "csrf": self.csrf,
            "trust": self.site.config.trust(self.vpd),
            "trusts": self._trusts(),
            "problem": (self.error.field_id, self.error.sentence) if self.error else None,
            "here": self.request.url.path,
            "demo": self.site.is_fictional,
            "done": done if status == HTTPStatus.OK else "",
        }
        html = self.site.templates.get_template(template).render(**frame | variables)
        if status >= HTTPStatus.BAD_REQUEST:
            entered = self.form or self.request.query_params
            html = refill_form(html, "post" if self.form else "get", self.request.scope["path"], entered)
        response = HTMLResponse(self._remove_closed_links(html), status)
        if done:
            self.site.delete_cookie(response, "done")
        if self.fresh:
            self.site.set_cookie(response, "form", self.fresh)
        return response

    def _trusts(self) -> list[TrustConfig]:
        allowed_vpds = self.session.caller.trusts if self.session else []
        return [trust for trust in self.site.config.trusts if trust.vpd in allowed_vpds]


PageHandler = Callable[[PageRequest], Awaitable[Response]]


@dataclass(frozen=True, slots=True)
class Page:
    """A page's handler and the right that it requires. Each action that it sends needs its own right too."""

    handler: PageHandler
    right: Right | OpenAccess
    is_search: bool = False
    """Whether the form only finds something. Its results then get an address, so that Back returns to them."""
    form_page: PageHandler | None = None
    """Shows the form again if the handler raises FormError."""
    max_file_bytes: int = 0
    """The size limit of a form whose file the handler gets unchanged. Other forms' files are decoded as text."""


def endpoint(
    site: ConsoleContext, path: str, page: Page, link_rights: LinkRights
) -> Callable[[Request], Awaitable[Response]]:
    """Wrap a page as a route that authenticates and authorises the user first, and audits the request."""

    async def handle_request(request: Request) -> Response:
        # htmx polls automatically, which does not count as user activity.
        is_user_activity = "HX-Request" not in request.headers
        session = await site.find_session(
            request.cookies.get(site.cookie_name("session"), ""), by_hand=is_user_activity
        )
        context = PageRequest(site, request, session, right=page.right, link_rights=link_rights, name=name_route(path))
        if session is None and page.right is not OpenAccess.PUBLIC:
            return _redirect_to_sign_in(context)
        who, display_name = (session.caller.who, session.caller.name) if session else ("", "")
        scope = AuditScope(context.vpd, who, f"viewed {context.name}")
        with use_actor(Actor(SIGN_IN, who, display_name)):
            return await audit_page(site.work.engine, scope, partial(_render, context, page))

    return handle_request


async def _render(context: PageRequest, page: Page) -> Response:
    try:
        _check_right(context, page.right)
        async with AsyncExitStack() as held:
            size = int(context.request.headers.get("content-length", page.max_file_bytes))
            if min(size, page.max_file_bytes) > uploads.MAX_SPREADSHEET_BYTES:
                await held.enter_async_context(context.site.large_upload)
            if context.request.method == "POST":
                context.form, context.files = await _read_form(context.request, page)
                for upload in context.files.values():
                    held.push_async_callback(upload.file.close)
                _check_csrf(context)
            if page.is_search and (redirect := _carry_search(context)):
                return redirect
            with use_counts_only(context.is_counts_only):
                return await _run_handler(context, page)
    except PageError as error:
        get_scope().responses.clear()
        return error_page(context, error.status, error.sentence)


async def _run_handler(context: PageRequest, page: Page) -> Response:
    try:
        return await page.handler(context)
    except FormError as error:
        if page.form_page is None:
            raise
        context.error = error
        return await page.form_page(context)


def _carry_search(context: PageRequest) -> Response | None:
    """Redirect a posted search to an address that has it sealed, or read the search from such an address."""
    path = quote(context.request.scope["path"])
    if context.request.method == "POST":
        search = {name: value for name, value in context.form.items() if name != "csrf"}
        token = sealing.seal(context.session_cookie, path, search)
        return RedirectResponse(f"{path}?{SEARCH_PARAMETER}={token}", 303) if len(token) < MAX_TOKEN_LENGTH else None
    search = sealing.unseal(context.session_cookie, path, context.request.query_params[SEARCH_PARAMETER])
    context.form = search | {"csrf": context.csrf}
    return None if search else RedirectResponse(path, 303)


def _check_right(context: PageRequest, required_right: Right | OpenAccess) -> None:
    if isinstance(required_right, OpenAccess):
        return
    if context.vpd not in context.caller.trusts or context.site.config.trust(context.vpd) is None:
        raise PageError(404, "This page does not exist, or it belongs to a trust where you do not have a role.")
    if context.request.method == "POST" and not context.may(required_right):
        declare_view(context.name)
    context.require(required_right)


def _redirect_to_sign_in(context: PageRequest) -> Response:
    if context.is_poll:
        return Response(status_code=401, headers={"HX-Redirect": "/sign-in"})
    if context.form_url:  # there, our script restores what the user typed
        path = f"{context.form_url}#typed"
    elif context.request.method == "GET":
        path = _add_query(quote(context.request.scope["path"]), context.request.scope["query_string"].decode("latin-1"))
    else:
        return RedirectResponse("/sign-in", 303)
    return RedirectResponse(f"/sign-in?{urlencode({'next': path})}", 303)


async def _read_form(request: Request, page: Page) -> tuple[dict[str, str], dict[str, uploads.Upload]]:
    """Return a form's fields and its files. Raises PageError."""
    content_type = request.headers.get("content-type", "")
    is_multipart = content_type.partition(";")[0] == "multipart/form-data"
    if not is_multipart and content_type.partition(";")[0] != "application/x-www-form-urlencoded":
        raise PageError(415, "The form was sent in a format that is not supported.")
    max_bytes = (page.max_file_bytes or uploads.MAX_TEXT_FORM_BYTES) if is_multipart else MAX_FORM_BYTES
    files: dict[str, uploads.Upload] = {}
    try:
        if is_multipart:
            fields, files = await uploads.parse_form(
                limit_request(request, max_bytes), decode_files=not page.max_file_bytes
            )
        else:
            body = await limit_request(request, max_bytes).body()
            fields = dict(parse_qsl(body.decode("utf-8"), keep_blank_values=True, max_num_fields=MAX_FORM_FIELDS))
    except HTTPException as error:
        raise PageError(error.status_code, f"The form is too large: {error.detail}.") from None
    except TimeoutError:
        raise PageError(408, f"The upload took more than {uploads.MAX_UPLOAD_SECONDS // 60} minutes.") from None
    except NotTextError:
        message = (
            "The file must be a text file or an Excel workbook (.xlsx). Save it in one of these formats and upload it "
            "again."
        )
        raise PageError(400, message) from None
    except ValueError:
        max_fields = uploads.MAX_FIELDS if is_multipart else MAX_FORM_FIELDS
        raise PageError(400, f"The form could not be read, or has more than {max_fields:,} fields.") from None
    if any("\0" in value for value in fields.values()):
        raise PageError(400, "The form contains a character that cannot be saved.")
    return fields, files


def _check_csrf(context: PageRequest) -> None:
    """Reject cross-site forms, using the browser's origin headers and the CSRF token."""
    headers = context.request.headers
    address = context.site.config.console.address or ""
    own_hosts = {headers.get("host", ""), urlsplit(address).netloc}
    origin = headers.get("origin", "")
    is_cross_site = headers.get("sec-fetch-site", "same-origin") not in ("same-origin", "none")
    if is_cross_site or (origin and urlsplit(origin).netloc not in own_hosts):
        raise PageError(403, "The form was rejected because it was sent from another website.")
    if not secrets.compare_digest(context.form.get("csrf", "").encode(), context.csrf.encode()):
        raise PageError(403, "The form has expired. Go back, refresh the page and submit it again.")


def error_page(context: PageRequest, status: int, sentence: str) -> Response:
    """Render an error page. It names no trust, because the user may have no role at the one in the URL."""
    title = {403: "Access denied", 404: "Page not found", 429: "Too many attempts", 503: "Service unavailable"}
    return context.page(
        "frame/error.html", status, trust=None, title=title.get(status, HTTPStatus(status).phrase), sentence=sentence
    )


def _add_query(path: str, query: str) -> str:
    return f"{path}?{query}" if query else path
