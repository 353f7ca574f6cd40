"""Sign-in and sign-out pages."""

import string
from typing import Final
from urllib.parse import quote, urlsplit

import structlog
from starlette.responses import RedirectResponse, Response

from services.console.web.access.oidc import (
    ClientSecretError,
    GroupsOmittedError,
    ProviderUnavailableError,
    SignInError,
)
from services.console.web.access.rights import Caller, OpenAccess
from services.console.web.context import Page, PageError, PageRequest

MAX_ATTEMPTS_PER_ACCOUNT: Final = 5
MAX_ATTEMPTS_PER_IP: Final = 100
"""The limit on failed or unfinished attempts per window. Many users may share one IP address."""

GROUPS_OMITTED_MESSAGE: Final = (
    "You are in too many groups for your organisation's sign-in service to list them. Ask your ESR Bridge "
    "administrator to give you an app role instead."
)

CLIENT_SECRET_MESSAGE: Final = (
    "Nobody can sign in at the moment. Ask your ESR Bridge administrator to check the console's client secret."  # noqa: S105
)

TOO_MANY_ATTEMPTS_MESSAGE: Final = "There have been too many sign-in attempts. Try again in 15 minutes."

log = structlog.get_logger(__name__)


async def sign_in(context: PageRequest) -> Response:
    """Show the sign-in page or redeem a one-time link, unless the user is already signed in."""
    if context.session is not None:
        return RedirectResponse(safe_path(context.query_param("next")), 303)
    links, code = context.site.links, context.query_param("code")
    if links is None or not code:
        return _render_form(context, 200, "")
    caller = links.redeem(code, [trust.vpd for trust in context.site.config.trusts])
    if caller is None:
        return _render_form(context, 403, "This link has been used already, or is from an earlier start.")
    return await _start_session(context, caller, "/")


async def sign_in_locally(context: PageRequest) -> Response:
    """Sign in with a demo account."""
    demo = context.site.demo
    if demo is None:
        raise PageError(404, "Local accounts are not enabled.")
    account = context.form.get("account", "")[:60]
    allowed = await context.site.sessions.count_attempt(f"account {account}", MAX_ATTEMPTS_PER_ACCOUNT)
    if not allowed or not await _count_ip_attempt(context):
        return _render_form(context, 429, TOO_MANY_ATTEMPTS_MESSAGE)
    caller = demo.authenticate(account, context.form.get("password", ""))
    if caller is None:
        return _render_form(context, 403, "The account name or password is incorrect.")
    await context.site.sessions.reset_attempts(f"account {account}")
    return await _start_session(context, caller, context.form.get("next", ""))


async def start(context: PageRequest) -> Response:
    """Redirect the user to the identity provider."""
    site = context.site
    if site.provider is None:
        raise PageError(404, "No identity provider is configured.")
    if not await _count_ip_attempt(context):
        return _render_form(context, 429, TOO_MANY_ATTEMPTS_MESSAGE)
    cookie, pending = await site.sessions.begin_sign_in(safe_path(context.query_param("next")))
    try:
        response = RedirectResponse(await site.provider.start(pending), 303)
    except ProviderUnavailableError as error:
        log.warning("sign-in", code=error.code, error=error.sentence)
        return _render_form(context, 503, "The identity provider did not respond. Try again in a moment.")
    site.set_cookie(response, "sign-in", cookie, seconds=600)
    return response


async def callback(context: PageRequest) -> Response:
    """Complete the sign-in when the user returns from the identity provider."""
    site = context.site
    pending = await site.sessions.consume_sign_in(context.request.cookies.get(site.cookie_name("sign-in"), ""))
    if site.provider is None or pending is None:
        return _render_form(context, 403, "This sign-in has expired or was started in another browser. Sign in again.")
    try:
        caller = await site.provider.finish(pending, dict(context.request.query_params))
    except ClientSecretError as error:
        log.error("sign-in", code=error.code, error=error.sentence)  # noqa: TRY400 - keeps the advice
        return _render_form(context, 503, CLIENT_SECRET_MESSAGE)
    except SignInError as error:
        log.warning("sign-in", code=error.code, error=error.sentence)
        await site.sessions.record_refusal("", error.sentence)
        message = "You could not be signed in. Try again, or contact your ESR Bridge administrator."
        return _render_form(context, 403, GROUPS_OMITTED_MESSAGE if isinstance(error, GroupsOmittedError) else message)
    except ProviderUnavailableError as error:
        log.warning("sign-in", code=error.code, error=error.sentence)
        return _render_form(context, 503, "The identity provider did not respond. Try again in a moment.")
    if not caller.trusts:
        await site.sessions.record_refusal(caller.who, "no role at any trust")
        return _render_form(
            context, 403, "You do not have a role at any trust. Ask your ESR Bridge administrator for one."
        )
    response = await _start_session(context, caller, pending.next)
    site.delete_cookie(response, "sign-in")
    return response


async def sign_out(context: PageRequest) -> Response:
    """End the local session, and the identity provider's session if it supports sign-out."""
    site = context.site
    if context.session is not None:
        await site.sessions.close(context.session)
    target = ""
    if site.provider is not None:
        try:
            target = await site.provider.sign_out(context.caller.identity)
        except ProviderUnavailableError as error:
            log.warning("sign-out", code=error.code, error=error.sentence)
    response = _continue_to_provider(context, target) if target else RedirectResponse("/signed-out", 303)
    site.delete_cookie(response, "session")
    return response


def _continue_to_provider(context: PageRequest, url: str) -> Response:
    """Browsers apply ``form-action`` to every redirect after a form, and a provider's may lead to any origin."""
    url = quote(url, safe=string.punctuation)
    response = context.page("frame/signing_out.html", provider_url=url, signed_in=None, trusts=[])
    response.headers["Refresh"] = f"0; url={url}"
    return response


async def signed_out(context: PageRequest) -> Response:
    """Show the signed-out page."""
    return context.page("frame/signed_out.html")


def safe_path(path: str) -> str:
    """Return the path if it is local to this site, otherwise ``/``, to prevent open redirects."""
    parts = urlsplit(path)
    is_local = path.startswith("/") and not path.startswith(("//", "/\\")) and not parts.scheme and not parts.netloc
    return path if is_local and "\\" not in path and path.isprintable() else "/"


async def _start_session(context: PageRequest, caller: Caller, path: str) -> Response:
    if context.session is not None:
        await context.site.sessions.close(context.session)
    await context.site.sessions.discount_attempt(_name_address(context))
    response = RedirectResponse(safe_path(path), 303)
    context.site.set_cookie(response, "session", await context.site.sessions.open(caller))
    context.site.delete_cookie(response, "form")
    return response


async def _count_ip_attempt(context: PageRequest) -> bool:
    return await context.site.sessions.count_attempt(_name_address(context), MAX_ATTEMPTS_PER_IP)


def _name_address(context: PageRequest) -> str:
    client = context.request.client
    return f"address {client.host if client else ''}"


def _render_form(context: PageRequest, status: int, problem: str) -> Response:
    path = context.form.get("next") or context.query_param("next")
    method = _name_method(context)
    return context.page("frame/sign_in.html", status, next=safe_path(path), problem=problem, way=method)


async def accessibility(context: PageRequest) -> Response:
    """Show the accessibility statement."""
    return context.page("frame/accessibility.html")


PAGES: Final = {
    ("GET", "/accessibility"): Page(accessibility, OpenAccess.PUBLIC),
    ("GET", "/sign-in"): Page(sign_in, OpenAccess.PUBLIC),
    ("POST", "/sign-in"): Page(sign_in_locally, OpenAccess.PUBLIC),
    ("GET", "/sign-in/start"): Page(start, OpenAccess.PUBLIC),
    ("GET", "/sign-in/callback"): Page(callback, OpenAccess.PUBLIC),
    ("GET", "/signed-out"): Page(signed_out, OpenAccess.PUBLIC),
    ("POST", "/sign-out"): Page(sign_out, OpenAccess.SIGNED_IN),
}


def _name_method(context: PageRequest) -> str:
    """Return how people sign in to this console, or nothing if they cannot."""
    if context.site.demo:
        return "local"
    if context.site.links:
        return "link"
    if context.site.provider:
        return "provider"
    return ""
