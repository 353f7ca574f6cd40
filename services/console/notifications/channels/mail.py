"""Sends e-mail notifications and reports the result for each recipient."""

import asyncio
import re
import smtplib
from collections.abc import Sequence
from contextlib import closing, suppress
from datetime import UTC, datetime
from email.message import EmailMessage
from email.policy import SMTP
from functools import partial
from typing import Final

from services.console.notifications.channels.failures import REFUSED, TIMEOUT_SECONDS, DeliveryError, DeliveryFailure
from services.console.notifications.channels.oauth import AccessTokenCache
from services.console.notifications.channels.threads import run_in_own_thread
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


class _LoginError(DeliveryError):
    """Raised when the server rejects the password or token."""


class Mailer:
    """SMTP client for the mail server shared by all trusts."""

    def __init__(self, server: MailServer) -> None:
        self._server = server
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
            async with self._connections:
                await self._submit(recipients, content, refused)
        except (OSError, DeliveryError, ConfigurationError) as error:  # smtplib errors subclass OSError
            return DeliveryFailure.from_error(error, f"the mail server {self._server.host}")
        return None

    async def _submit(self, recipients: Sequence[str], content: bytes, refused: Results) -> None:
        session = partial(_run_session, self._server, recipients, content, refused)
        if self._tokens is None:
            return await run_in_own_thread(partial(session, ""))
        # A cached token may have been revoked, so retry with a fresh one before giving up.
        for is_cached in (True, False) if self._tokens.has_token else (False,):
            try:
                return await run_in_own_thread(partial(session, await self._tokens.get_token()))
            except _LoginError:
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


def _run_session(server: MailServer, recipients: Sequence[str], content: bytes, refused: Results, token: str) -> None:
    """Send a message over a blocking SMTP session, recording rejected recipients in ``refused``."""
    try:
        with closing(_connect(server)) as connection:
            if server.security == "starttls":
                connection.starttls(context=get_shared_ssl_context())
            connection.ehlo_or_helo_if_needed()
            _log_in(connection, server, token)
            _transfer(connection, server.sender, recipients, content, refused)
            with suppress(OSError):  # already accepted, so a retry would send a duplicate
                connection.quit()
    except smtplib.SMTPAuthenticationError as error:
        raise _LoginError(DeliveryFailure.from_smtp_status(error.smtp_code, "the login")) from None
    except smtplib.SMTPResponseException as error:
        subject = "the message" if isinstance(error, smtplib.SMTPDataError) else "the connection"
        raise DeliveryError(DeliveryFailure.from_smtp_status(error.smtp_code, subject)) from None
    except smtplib.SMTPNotSupportedError:
        raise ConfigurationError(
            "the mail server does not support STARTTLS or authentication. Check 'console.mail'"
        ) from None


def _connect(server: MailServer) -> smtplib.SMTP:
    if server.security == "tls":
        return smtplib.SMTP_SSL(server.host, server.port, timeout=TIMEOUT_SECONDS, context=get_shared_ssl_context())
    return smtplib.SMTP(server.host, server.port, timeout=TIMEOUT_SECONDS)


def _log_in(connection: smtplib.SMTP, server: MailServer, token: str) -> None:
    if token:
        credentials = f"user={server.user or server.sender}\x01auth=Bearer {token}\x01\x01"
        # A non-empty challenge describes an error. The server sends its status once we reply with an empty response.
        connection.auth("XOAUTH2", lambda challenge=None: "" if challenge else credentials)
    elif server.password_file:
        connection.login(server.user, read_secret(server.password_file))


def _transfer(
    connection: smtplib.SMTP, sender: str, recipients: Sequence[str], content: bytes, refused: Results
) -> None:
    """Send the SMTP commands individually.

    ``sendmail`` is not used because it discards per-recipient replies if a later step fails.
    """
    use_utf8 = connection.has_extn("smtputf8") and not all(address.isascii() for address in recipients)
    status, _ = connection.mail(sender, ["SMTPUTF8"] if use_utf8 else [])
    if status != 250:
        raise DeliveryError(DeliveryFailure.from_smtp_status(status, "the sender's address"))
    for address in recipients:
        if not (use_utf8 or address.isascii()):
            refused[address] = DeliveryFailure(REFUSED, "the mail server only accepts ASCII addresses")
            continue
        status, _ = connection.rcpt(address)
        if status not in (250, 251):
            refused[address] = DeliveryFailure.from_smtp_status(status, "the address")
    check_fences()
    if len(refused) >= len(recipients):
        return
    status, _ = connection.data(content)
    if status != 250:
        raise DeliveryError(DeliveryFailure.from_smtp_status(status, "the message"))
