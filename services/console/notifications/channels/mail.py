"""Sends e-mail notifications and reports the result for each recipient."""

import asyncio
import re
import smtplib
from collections.abc import Callable, Sequence
from contextlib import closing, nullcontext, suppress
from datetime import UTC, datetime
from email.message import EmailMessage
from email.policy import SMTP
from functools import partial
from typing import Any, Final

from services.console.notifications.channels.failures import TIMEOUT_SECONDS, DeliveryError, DeliveryFailure, LoginError
from services.console.notifications.channels.login_backoff import LoginBackoff
from services.console.notifications.channels.oauth import AccessTokenCache
from services.console.notifications.channels.threads import run_in_own_thread
from services.console.notifications.failure_codes import LOGIN_REFUSED, REFUSED
from services.console.notifications.messages import NotificationText
from shared.common.fencing import check_fences
from shared.config.notifications import MailServer
from shared.errors import ConfigurationError
from shared.formats.parsing.secrets import read_secret
from shared.network.tls import get_shared_ssl_context

MAX_CONNECTIONS: Final = 3
"""Microsoft 365's limit on concurrent connections per mailbox."""

Results = dict[str, DeliveryFailure | None]
"""Delivery results keyed by e-mail address, with None for success."""

_PLAIN_ADDRESS: Final = re.compile(r"[\w.+'-]+@[\w.-]+", re.ASCII)
_WRONG_PASSWORD: Final = 535


class Mailer:
    """SMTP client for the mail server shared by all trusts."""

    def __init__(self, server: MailServer, backoff: LoginBackoff) -> None:
        self._server = server
        self._backoff = backoff
        self._is_accepted = False
        self._first_login = asyncio.Lock()
        self._tokens = AccessTokenCache(server.oauth) if server.oauth else None
        self._connections = asyncio.Semaphore(MAX_CONNECTIONS)

    async def send(
        self, all_recipients: Sequence[str], recipients: Sequence[str], message_id: str, text: NotificationText
    ) -> Results:
        """Send a message to ``recipients``, listing ``all_recipients`` in the To header.

        ``recipients`` contains only the addresses that have not received the message yet.
        """
        content = _compose(self._server.sender, all_recipients, message_id, text)
        refused: Results = {}
        failure = await self._try_submit(recipients, content, refused)
        return {address: refused.get(address, failure) for address in recipients}

    async def check(self) -> DeliveryFailure | None:
        """Connect, log in and name the sender. Without recipients, no message is sent."""
        return await self._try_submit((), b"", {})

    async def _try_submit(self, recipients: Sequence[str], content: bytes, refused: Results) -> DeliveryFailure | None:
        try:
            async with self._connections, self._choose_turn():
                await self._submit_unless_refused(recipients, content, refused)
        except (OSError, DeliveryError, ConfigurationError) as error:  # smtplib errors subclass OSError
            return DeliveryFailure.from_error(error, f"the mail server {self._server.host}")
        return None

    def _choose_turn(self) -> asyncio.Lock | nullcontext[None]:
        """Until the server has accepted the login, try it on one connection at a time."""
        has_login = self._server.password_file or self._server.oauth
        return self._first_login if has_login and not self._is_accepted else nullcontext()

    async def _submit_unless_refused(self, recipients: Sequence[str], content: bytes, refused: Results) -> None:
        secret_file = self._server.oauth.client_secret_file if self._server.oauth else self._server.password_file
        secret = read_secret(secret_file) if secret_file else ""
        if failure := self._backoff.get_refusal(secret):
            raise DeliveryError(failure)
        try:
            await self._submit(recipients, content, refused, secret)
        except LoginError as error:
            self._is_accepted = False
            self._backoff.record_refusal(secret, error.failure)
            raise
        self._is_accepted = True
        self._backoff.reset()

    async def _submit(self, recipients: Sequence[str], content: bytes, refused: Results, password: str) -> None:
        session = partial(_run_session, self._server, recipients, content, refused)
        if self._tokens is None:
            return await run_in_own_thread(partial(session, password))
        # A cached token may have been revoked, so retry with a fresh one before giving up.
        for is_cached in (True, False) if self._tokens.has_token else (False,):
            try:
                return await run_in_own_thread(partial(session, await self._tokens.get_token()))
            except LoginError:
                self._tokens.discard_token()
                if not is_cached:
                    raise
        return None


def _compose(sender: str, all_recipients: Sequence[str], message_id: str, text: NotificationText) -> bytes:
    message = EmailMessage(SMTP.clone(cte_type="7bit"))
    message["Subject"], message["From"] = " ".join(text.title.split()), sender
    # Omit unusual addresses so that they cannot invalidate the header. They still receive the message.
    message["To"] = ", ".join(filter(_PLAIN_ADDRESS.fullmatch, all_recipients)) or "undisclosed-recipients:;"
    message["Date"] = datetime.now(UTC)
    message["Message-ID"] = f"<{message_id}@{sender.partition('@')[2]}>"
    message["Auto-Submitted"] = "auto-generated"  # suppresses out-of-office replies
    message.set_content(text.body + "\n")
    # With a 78-column limit, Python may fold before the subject's first word, adding a leading space.
    return message.as_bytes(policy=SMTP.clone(max_line_length=998 if text.title.isascii() else 78))


def _run_session(server: MailServer, recipients: Sequence[str], content: bytes, refused: Results, secret: str) -> None:
    """Send a message over a blocking SMTP session, recording rejected recipients in ``refused``."""
    try:
        with closing(_connect(server)) as connection:
            if server.security == "starttls":
                connection.starttls(context=get_shared_ssl_context())
            connection.ehlo_or_helo_if_needed()
            _log_in(connection, server, secret)
            _transfer(connection, server.sender, recipients, content, refused)
            with suppress(OSError):  # already accepted, so a retry would send a duplicate
                connection.quit()
    except smtplib.SMTPAuthenticationError as error:
        reason = f"the mail server returned {error.smtp_code} for the login"  # a locked account can get a 4xx
        raise LoginError(DeliveryFailure(LOGIN_REFUSED, reason)) from None
    except smtplib.SMTPDataError as error:
        reply = error.smtp_error if isinstance(error.smtp_error, bytes) else b""
        raise DeliveryError(DeliveryFailure.from_smtp_transfer(error.smtp_code, reply, "the message")) from None
    except smtplib.SMTPResponseException as error:
        raise DeliveryError(DeliveryFailure.from_smtp_session(error.smtp_code, "the connection")) from None
    except smtplib.SMTPNotSupportedError:
        raise ConfigurationError(
            "the mail server does not support STARTTLS or authentication. Check 'console.mail'"
        ) from None


def _connect(server: MailServer) -> smtplib.SMTP:
    if server.security == "tls":
        return smtplib.SMTP_SSL(server.host, server.port, timeout=TIMEOUT_SECONDS, context=get_shared_ssl_context())
    return smtplib.SMTP(server.host, server.port, timeout=TIMEOUT_SECONDS)


def _log_in(connection: smtplib.SMTP, server: MailServer, secret: str) -> None:
    """Log in with an access token or a password, whichever the server is set to use."""
    if server.oauth:
        credentials = f"user={server.user or server.sender}\x01auth=Bearer {secret}\x01\x01"
        # A non-empty challenge describes an error. The server sends its status once we reply with an empty response.
        connection.auth("XOAUTH2", lambda challenge=None: "" if challenge else credentials)
    elif server.password_file:
        _log_in_with_password(connection, server.user, secret)


def _log_in_with_password(connection: smtplib.SMTP, user: str, password: str) -> None:
    """``SMTP.login`` would repeat a wrong password with each mechanism, and each counts towards locking the account."""
    if not (user + password).isascii():
        raise ConfigurationError("the mail server's user and password must have only ASCII characters")
    connection.user, connection.password = user, password
    offered = connection.esmtp_features.get("auth", "").upper().split()
    known: dict[str, Callable[..., Any]] = {
        "CRAM-MD5": connection.auth_cram_md5,
        "PLAIN": connection.auth_plain,
        "LOGIN": connection.auth_login,
    }
    failure: smtplib.SMTPException = smtplib.SMTPNotSupportedError()
    for mechanism in (name for name in known if name in offered):
        try:
            connection.auth(mechanism, known[mechanism])
        except smtplib.SMTPAuthenticationError as error:
            failure = error
            # A server that stores only a hash of the password may offer CRAM-MD5, and refuse the right one with it.
            if mechanism != "CRAM-MD5" and (error.smtp_code == _WRONG_PASSWORD or error.smtp_code < 500):
                break
        else:
            return
    raise failure


def _transfer(
    connection: smtplib.SMTP, sender: str, recipients: Sequence[str], content: bytes, refused: Results
) -> None:
    """Send the SMTP commands individually.

    ``sendmail`` is not used because it discards per-recipient replies if a later step fails.
    """
    use_utf8 = connection.has_extn("smtputf8") and not all(address.isascii() for address in recipients)
    status, _ = connection.mail(sender, ["SMTPUTF8"] if use_utf8 else [])
    if status != 250:
        raise DeliveryError(DeliveryFailure.from_smtp_session(status, "the sender's address"))
    for address in recipients:
        if not (use_utf8 or address.isascii()):
            refused[address] = DeliveryFailure(REFUSED, "the mail server only accepts ASCII addresses")
            continue
        status, reply = connection.rcpt(address)
        if status not in (250, 251):
            refused[address] = DeliveryFailure.from_smtp_transfer(status, reply, "the address")
    check_fences()
    if len(refused) >= len(recipients):
        return
    status, reply = connection.data(content)
    if status != 250:
        raise DeliveryError(DeliveryFailure.from_smtp_transfer(status, reply, "the message"))
