"""Channel checks for ``esrbridge check``. Nothing is sent.

Services do not reject a trust's settings for these errors: a broken channel must not block its records.
"""

from collections.abc import Callable, Iterator, Sequence
from functools import partial

from services.console.notifications.channels.chat import load_chat_services
from services.console.notifications.channels.webhook import check_url, read_signing_key
from services.console.notifications.sending import NO_MAIL_SERVER
from shared.config.console import ConsoleSettings
from shared.config.notifications import MailServer, NotificationChannel
from shared.errors import ConfigurationError
from shared.formats.parsing.secrets import read_secret

SettingError = tuple[str, str]
"""A setting key, such as ``notify.0.webhook``, and its error message."""


def check_channels(
    channels: Sequence[NotificationChannel], console: ConsoleSettings | None, *, secrets: bool
) -> Iterator[SettingError]:
    """Yield validation errors for a ``notify`` list. ``console`` is None if that section is itself invalid."""
    for index, channel in enumerate(channels):
        key = f"notify.{index}"
        if channel.mail and console is not None and console.mail is None:
            yield f"{key}.mail", NO_MAIL_SERVER
        if channel.webhook:
            yield from _run_check(f"{key}.webhook", partial(check_url, channel.webhook))
        if secrets and channel.secret_file:
            yield from _run_check(f"{key}.secret_file", partial(read_signing_key, channel.secret_file))
        if secrets and channel.address_file:
            yield from _run_check(f"{key}.address_file", partial(load_chat_services, channel.address_file))


def check_mail_server(server: MailServer, *, secrets: bool) -> Iterator[SettingError]:
    """Yield validation errors for the mail server settings."""
    if server.oauth:
        yield from _run_check("mail.oauth.token_url", partial(check_url, server.oauth.token_url))
    if secrets and server.password_file:
        yield from _run_check("mail.password_file", partial(read_secret, server.password_file))
    if secrets and server.oauth:
        yield from _run_check("mail.oauth.client_secret_file", partial(read_secret, server.oauth.client_secret_file))


def _run_check(key: str, check: Callable[[], object]) -> Iterator[SettingError]:
    try:
        check()
    except ConfigurationError as error:
        yield key, error.sentence
