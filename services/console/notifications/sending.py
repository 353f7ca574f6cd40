"""Routes a message to the sender for its channel type."""

from collections.abc import Collection
from functools import partial

from services.console.notifications.channels.chat import post_to_chat
from services.console.notifications.channels.failures import DeliveryFailure
from services.console.notifications.channels.login_backoff import LoginBackoff
from services.console.notifications.channels.mail import Mailer
from services.console.notifications.channels.threads import run_in_own_thread
from services.console.notifications.channels.webhook import post_webhook
from services.console.notifications.messages import NotificationText
from services.console.notifications.recipients import Channel
from shared.config.console import ConsoleSettings
from shared.errors import ConfigurationError

NO_MAIL_SERVER = "'console.mail' must be set to send e-mail"

Results = dict[str, DeliveryFailure | None]
"""Delivery results by recipient key, with None for success."""


class ChannelSender:
    """Sends messages to channels of any type."""

    def __init__(self, console: ConsoleSettings, login_backoff: LoginBackoff) -> None:
        self._mailer = Mailer(console.mail, login_backoff) if console.mail else None
        self._console_url = console.address or ""

    async def send(
        self, channel: Channel, recipients: Collection[str], message_id: str, text: NotificationText, finished: set[str]
    ) -> Results:
        """Send a message to the given recipients and return the results without raising.

        Recipients that need no retry are added to ``finished``. ``message_id`` stays the same across attempts so that
        receivers can detect duplicates.
        """
        try:
            results = await self._send(channel, recipients, message_id, text, finished)
        except Exception as error:  # noqa: BLE001 - one channel's failure must not affect the others
            results = dict.fromkeys(recipients, DeliveryFailure.from_error(error, "the channel"))
        finished.update(key for key, failure in results.items() if failure is None or failure.is_final)
        return results

    async def _send(
        self, channel: Channel, recipients: Collection[str], message_id: str, text: NotificationText, finished: set[str]
    ) -> Results:
        settings, addresses = channel.settings, channel.recipients
        if settings.webhook and settings.secret_file:
            return dict.fromkeys(
                recipients, await post_webhook(settings.webhook, settings.secret_file, message_id, text)
            )
        if settings.address_file:
            post = partial(post_to_chat, settings.address_file, text, self._console_url, finished)
            return dict.fromkeys(recipients, await run_in_own_thread(post))
        if self._mailer is None:
            raise ConfigurationError(NO_MAIL_SERVER)
        results = await self._mailer.send(settings.mail, [addresses[key] for key in recipients], message_id, text)
        return {key: results[addresses[key]] for key in recipients}
