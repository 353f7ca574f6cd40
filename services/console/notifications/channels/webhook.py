"""Posts JSON webhooks, signed according to the Standard Webhooks spec (https://www.standardwebhooks.com)."""

import asyncio
import base64
import json
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

import httpx2
from standardwebhooks.webhooks import Webhook

from services.console.notifications.channels.failures import TIMEOUT_SECONDS, DeliveryFailure
from services.console.notifications.messages import NotificationText
from shared.errors import ConfigurationError
from shared.formats.parsing.secrets import read_secret
from shared.network.http_client import create_external_client

SECRET_PREFIX: Final = "whsec_"  # noqa: S105 - marks a base64 key


def check_url(url: str) -> None:
    """Raise ConfigurationError if the URL lacks a valid host or port."""
    try:
        parsed = httpx2.URL(url)
        is_valid = bool(parsed.host) and 0 < (443 if parsed.port is None else parsed.port) < 65536
    except (httpx2.InvalidURL, ValueError):
        is_valid = False
    if not is_valid:
        raise ConfigurationError("the URL does not have a valid host and port")


def read_signing_key(secret_file: Path) -> bytes:
    """Read the signing key, decoding it from base64 if it has the ``whsec_`` prefix.

    Raises ConfigurationError.
    """
    secret = read_secret(secret_file)
    if not secret.startswith(SECRET_PREFIX):
        return secret.encode()
    encoded = secret.removeprefix(SECRET_PREFIX).rstrip("=")
    try:
        key = base64.b64decode(encoded + "=" * (-len(encoded) % 4), validate=True)
    except ValueError:
        key = b""
    if not key:
        raise ConfigurationError(f"{secret_file}: '{SECRET_PREFIX}' must be followed by a base64 key")
    return key


async def post_webhook(url: str, secret_file: Path, message_id: str, text: NotificationText) -> DeliveryFailure | None:
    """Post a message and return None on success, otherwise the failure."""
    body = json.dumps({"id": message_id, "title": text.title, "lines": text.lines}, ensure_ascii=False).encode()
    sent_at = datetime.now(UTC)  # use real time, as receivers reject timestamps 5 minutes off
    try:
        check_url(url)
        headers = {
            "Content-Type": "application/json",
            "webhook-id": message_id,
            "webhook-timestamp": str(int(sent_at.timestamp())),
            "webhook-signature": Webhook(read_signing_key(secret_file)).sign(message_id, sent_at, body),
        }
        async with (
            asyncio.timeout(TIMEOUT_SECONDS),
            create_external_client(timeout=TIMEOUT_SECONDS) as client,
            client.stream("POST", url, content=body, headers=headers) as response,  # the body is never read
        ):
            return (
                None if response.is_success else DeliveryFailure.from_http_status(response.status_code, "the webhook")
            )
    except (httpx2.HTTPError, OSError, ConfigurationError) as error:
        return DeliveryFailure.from_error(error, "the webhook")
