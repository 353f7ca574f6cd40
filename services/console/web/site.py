"""Shared page infrastructure: the request context, authorisation, form parsing and rendering."""

import secrets
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from http import HTTPStatus
from pathlib import Path
from typing import Any, Final
from urllib.parse import parse_qsl, quote, urlencode, urlsplit

from jinja2 import Environment, FileSystemLoader, StrictUndefined
from starlette.requests import Request
from starlette.responses import HTMLResponse, RedirectResponse, Response

from services.console.attention import Faults, matters_with
from services.console.needs.asking import Needs, ask
from services.console.web import uploads, words
from services.console.web.access.demo import DemoAccounts
from services.console.web.access.oidc import Provider
from services.console.web.access.rights import PAGES, Caller, Open, Right
from services.console.web.access.sessions import Session, Sessions, hashed
from shared.clock import Clock
from shared.config import BridgeConfig, TrustConfig
from shared.db.engine import Reader
from shared.db.unit import Work
from shared.network.service_client import ServiceClient
from shared.saved.text import NotTextError
from shared.service.credentials import SIGN_IN, use_credential
from shared.service.request_context import use_request

LONGEST_FORM: Final = 64 * 1024
MOST_FIELDS: Final = 1000
HERE: Final = Path(__file__).parent


class PageError(Exception):
    """Raised to respond with an error page."""

    def __init__(self, status: int, sentence: str) -> None:
        super().__init__(sentence)
        self.status = status
        self.sentence = sentence


@dataclass(frozen=True, slots=True)
class Site:
    """The dependencies shared by all pages."""

    config: BridgeConfig
    work: Work
    reader: Reader
    clock: Clock
    client: ServiceClient
    sessions: Sessions
    provider: Provider | None = None
    demo: DemoAccounts | None = None
    """Local accounts, used only in the demo."""
    faults: Faults = dict
    """Settings errors by trust; the key ``files`` holds those that belong to no trust."""
    templates: Environment = field(init=False)

    def __post_init__(self) -> None:
        """Load the templates. An undefined name in a template raises an error instead of rendering empty."""
        loader = FileSystemLoader(HERE / "templates")
        made = Environment(loader=loader, autoescape=True, undefined=StrictUndefined, trim_blocks=True)
        made.lstrip_blocks = True
        made.filters |= words.FILTERS
        made.globals |= {"Right": Right}
        object.__setattr__(self, "templates", made)

    async def needs(self, trusts: Sequence[TrustConfig]) -> Needs:
        """Query every service for the issues that currently need attention at these trusts."""
        async with self.work.reading() as connection:
            return await ask(self.client, matters_with(self.faults), connection, trusts, self.clock.now())

    @property
    def secure(self) -> bool:
        """Whether cookies are HTTPS-only. The demo runs on localhost, where some browsers need plain HTTP."""
        return self.demo is None

    def cookie(self, name: str) -> str:
        """Return a cookie's full name. The prefix makes browsers reject a cookie set by another host."""
        return f"{'__Host-' if self.secure else ''}esrbridge-{name}"

    def keep(self, answer: Response, name: str, value: str, seconds: int | None = None) -> None:
        """Set an HttpOnly, SameSite cookie."""
        answer.set_cookie(
            self.cookie(name), value, max_age=seconds, path="/", secure=self.secure, httponly=True, samesite="lax"
        )

    def drop(self, answer: Response, name: str) -> None:
        """Remove a cookie."""
        answer.delete_cookie(self.cookie(name), path="/", secure=self.secure, httponly=True, samesite="lax")


@dataclass(slots=True)
class Visit:
    """One request, with its session and form data."""

    site: Site
    request: Request
    session: Session | None
    form: Mapping[str, str] = field(default_factory=dict)
    files: Mapping[str, uploads.Upload] = field(default_factory=dict)
    """The uploaded files, by field name."""
    fresh: str = ""
    """A new value for the sign-in form's CSRF cookie, if the browser has none yet."""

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
        found = self.site.config.trust(self.vpd)
        if found is None:
            raise PageError(404, "There is no such trust here.")
        return found

    @property
    def settings_faults(self) -> Sequence[str]:
        """Settings errors for this trust, plus those that belong to no trust."""
        faults = self.site.faults()
        return tuple(dict.fromkeys((*faults.get(self.vpd, ()), *faults.get("files", ()))))

    def may(self, right: Right) -> bool:
        """Whether the user has this right at the trust in the URL."""
        return self.session is not None and self.caller.may(self.vpd, right)

    def path(self, *parts: str, **params: str) -> str:
        """Return the URL of one of this trust's pages."""
        said = {name: value for name, value in params.items() if value}
        url = "/".join(("/trusts", self.vpd, *(quote(part, safe="") for part in parts)))
        return f"{url}?{urlencode(said)}" if said else url

    def asked(self, name: str) -> str:
        """Return a query parameter, truncated and without NUL characters, which the database cannot store."""
        return self.request.query_params.get(name, "").replace("\0", "").strip()[:300]

    @property
    def csrf(self) -> str:
        """The CSRF token for this user's forms."""
        if self.session is not None:
            return self.session.csrf
        cookie = self.request.cookies.get(self.site.cookie("form"), "")
        if not cookie and not self.fresh:
            self.fresh = secrets.token_urlsafe(24)
        return hashed(f"form {cookie or self.fresh}")

    def page(self, template: str, status: int = 200, **said: Any) -> Response:  # noqa: ANN401 - for a template
        """Render a page."""
        frame = {
            "visit": self,
            "signed_in": self.session.caller if self.session else None,
            "csrf": self.csrf,
            "trusts": self._trusts(),
            "here": self.request.url.path,
            "demo": self.site.demo is not None,
        }
        answer = HTMLResponse(self.site.templates.get_template(template).render(**frame | said), status)
        if self.fresh:
            self.site.keep(answer, "form", self.fresh)
        return answer

    def _trusts(self) -> list[TrustConfig]:
        mine = self.session.caller.trusts if self.session else []
        return [trust for trust in self.site.config.trusts if trust.vpd in mine]


Page = Callable[[Visit], Awaitable[Response]]


def endpoint(site: Site, method: str, path: str, page: Page) -> Callable[[Request], Awaitable[Response]]:
    """Wrap a page as a route that authenticates and authorises the user first.

    Raises KeyError if the page is missing from the permissions table.
    """
    wanted = PAGES[method, path]

    async def answer(request: Request) -> Response:
        # htmx polls automatically, which does not count as user activity.
        by_hand = "HX-Request" not in request.headers
        session = await site.sessions.find(request.cookies.get(site.cookie("session"), ""), by_hand=by_hand)
        visit = Visit(site, request, session)
        try:
            if session is None and wanted is not Open.PUBLIC:
                return _to_sign_in(request)
            _check_right(visit, wanted)
            if method == "POST":
                visit.form, visit.files = await _form(request)
                _check_form(visit)
            who, display_name = (session.caller.who, session.caller.name) if session else ("", "")
            with use_credential(SIGN_IN), use_request(who, display_name):
                return await page(visit)
        except PageError as error:
            return error_page(visit, error.status, error.sentence)

    return answer


def _check_right(visit: Visit, wanted: Right | Open) -> None:
    if isinstance(wanted, Open):
        return
    if visit.vpd not in visit.caller.trusts or visit.site.config.trust(visit.vpd) is None:
        raise PageError(404, "There is no such page, or it is about a trust you have no role at.")
    if not visit.may(wanted):
        raise PageError(403, "Your roles at this trust do not include this.")


def _to_sign_in(request: Request) -> Response:
    if request.method != "GET":
        # Return to the form's page, where our script restores what the user typed.
        page = urlsplit(request.headers.get("referer", ""))
        if page.netloc != request.headers.get("host", "") or not page.path.startswith("/trusts/"):
            return RedirectResponse("/sign-in", 303)
        path = page.path + (f"?{page.query}" if page.query else "") + "#typed"
        return RedirectResponse(f"/sign-in?{urlencode({'next': path})}", 303)
    path = request.url.path + (f"?{request.url.query}" if request.url.query else "")
    if "HX-Request" in request.headers:
        return Response(status_code=401, headers={"HX-Redirect": "/sign-in"})
    return RedirectResponse(f"/sign-in?{urlencode({'next': path})}", 303)


async def _form(request: Request) -> tuple[dict[str, str], dict[str, uploads.Upload]]:
    """Return a form's fields and its files. Raises PageError."""
    kind = request.headers.get("content-type", "")
    with_file = kind.partition(";")[0] == "multipart/form-data"
    if not with_file and kind.partition(";")[0] != "application/x-www-form-urlencoded":
        raise PageError(415, "This is not a form of ours.")
    whole_file = request.url.path.endswith(("/hand-in", "/mappings/spreadsheet"))
    longest = uploads.LONGEST_FILE if whole_file else uploads.LONGEST if with_file else LONGEST_FORM
    body = bytearray()
    async for chunk in request.stream():
        body += chunk
        if len(body) > longest:
            raise PageError(413, "The form is too large.")
    files: dict[str, uploads.Upload] = {}
    try:
        if with_file:
            said, files = await uploads.parse_form(kind, bytes(body), decode_files=not whole_file)
        else:
            said = dict(parse_qsl(body.decode("utf-8"), keep_blank_values=True, max_num_fields=MOST_FIELDS))
    except NotTextError:
        sentence = (
            "The file is neither text nor an Excel workbook (.xlsx). Save it as one of them, and choose it again."
        )
        raise PageError(400, sentence) from None
    except ValueError:
        raise PageError(400, "The form cannot be read.") from None
    if any("\0" in value for value in said.values()):
        raise PageError(400, "The form holds something that cannot be stored.")
    return said, files


def _check_form(visit: Visit) -> None:
    """Reject cross-site forms, using the browser's origin headers and the CSRF token."""
    headers = visit.request.headers
    address = visit.site.config.console.address or ""
    mine = {headers.get("host", ""), urlsplit(address).netloc}
    origin = headers.get("origin", "")
    strange = headers.get("sec-fetch-site", "same-origin") not in ("same-origin", "none")
    if strange or (origin and urlsplit(origin).netloc not in mine):
        raise PageError(403, "The form comes from another site.")
    if not secrets.compare_digest(visit.form.get("csrf", "").encode(), visit.csrf.encode()):
        raise PageError(403, "The form is out of date. Go back, load the page again and send it once more.")


def error_page(visit: Visit, status: int, sentence: str) -> Response:
    """Render an error page."""
    title = {403: "You cannot do this", 404: "Page not found", 429: "Too many attempts", 503: "Sorry, there is a fault"}
    return visit.page("frame/error.html", status, title=title.get(status, HTTPStatus(status).phrase), sentence=sentence)
