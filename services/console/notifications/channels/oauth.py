"""Obtains SMTP access tokens using the OAuth2 client credentials grant."""

import asyncio
import time
from typing import Final

import httpx2
from pydantic import BaseModel, Field, ValidationError

from services.console.notifications.channels.failures import TIMEOUT_SECONDS, DeliveryError, DeliveryFailure, LoginError
from services.console.notifications.failure_codes import LOGIN_REFUSED, NOT_SENT
from shared.config.notifications import MailOAuth
from shared.formats.parsing.secrets import read_secret
from shared.network.http_client import create_external_client

RENEWAL_MARGIN_SECONDS: Final = 120

_SERVER: Final = "the OAuth2 token endpoint"
_REFUSALS: Final = frozenset({400, 401, 403})


class _TokenResponse(BaseModel):
    access_token: str = Field(pattern=r"^[ -~]+$")
    expires_in: float = 0


class AccessTokenCache:
    """Caches an access token until shortly before it expires."""

    def __init__(self, settings: MailOAuth) -> None:
        self._settings = settings
        self._token = ""
        self._renew_at = 0.0

    @property
    def has_token(self) -> bool:
        """Whether ``get_token`` would return a cached token."""
        return time.monotonic() < self._renew_at

    def discard_token(self) -> None:
        """Invalidate the cached token."""
        self._renew_at = 0.0

    async def get_token(self) -> str:
        """Return a cached or new token.

        Raises DeliveryError if the request fails, or ConfigurationError if the secret cannot be read.
        """
        if not self.has_token:
            token = await self._fetch_token()
            self._token = token.access_token
            self._renew_at = time.monotonic() + token.expires_in - RENEWAL_MARGIN_SECONDS
        return self._token

    async def _fetch_token(self) -> _TokenResponse:
        form = {
            "grant_type": "client_credentials",
            "client_id": self._settings.client_id,
            "client_secret": read_secret(self._settings.client_secret_file),
            "scope": self._settings.scope,
        }
        try:
            async with asyncio.timeout(TIMEOUT_SECONDS), create_external_client(timeout=TIMEOUT_SECONDS) as client:
                response = await client.post(self._settings.token_url, data=form)
        except (httpx2.HTTPError, OSError) as error:
            raise DeliveryError(DeliveryFailure.from_error(error, _SERVER)) from None
        # Always temporary, since the message itself was not rejected and can be sent once an expired secret is
        # replaced.
        reason = f"{_SERVER} returned {response.status_code}"
        if response.status_code in _REFUSALS:
            raise LoginError(DeliveryFailure(LOGIN_REFUSED, reason))
        if not response.is_success:
            raise DeliveryError(DeliveryFailure(NOT_SENT, reason))
        try:
            return _TokenResponse.model_validate_json(response.content)
        except ValidationError:
            raise DeliveryError(DeliveryFailure(NOT_SENT, f"{_SERVER} returned no access token")) from None
