"""Asks a running service over HTTP, with one sentence for whatever goes wrong."""

import json
import os
from typing import Any

import httpx2

from shared.errors import BridgeError, ConfigurationError
from shared.network.http_client import create_internal_client
from shared.network.tls import describe_failure


async def ask(url: str, vpd: str, method: str, path: str, **options: Any) -> Any:  # noqa: ANN401 - JSON
    """Call ``<url>/v1/trusts/<vpd><path>`` with the token of ESRBRIDGE_API_TOKEN and return the JSON it answers.

    Raises ConfigurationError without a trust or a token, BridgeError when there is no answer or a refusal.
    """
    if not vpd:
        raise ConfigurationError("name the trust with --trust when you work on a running service")
    return await call_service(url, method, f"/v1/trusts/{vpd}{path}", **options)


async def call_service(url: str, method: str, path: str, **options: Any) -> Any:  # noqa: ANN401 - JSON
    """Like ``ask``, for a route that is not about one trust."""
    token = os.environ.get("ESRBRIDGE_API_TOKEN", "").strip()
    if not token:
        raise ConfigurationError("set ESRBRIDGE_API_TOKEN to the token that the services share")
    headers = {"Authorization": f"Bearer {token}"}
    async with create_internal_client(headers=headers, timeout=30) as client:
        try:
            response = await client.request(method, f"{url.rstrip('/')}{path}", **options)
        except httpx2.HTTPError as error:
            raise BridgeError(f"the service did not answer ({describe_failure(error)})") from error
    if not response.is_success:
        raise BridgeError(f"the service answered HTTP {response.status_code}: {_detail(response)}")
    return response.json()


def is_url(target: str) -> bool:
    """Whether a command's target is a running service, not a folder."""
    return target.startswith(("http://", "https://"))


def _detail(response: httpx2.Response) -> str:
    try:
        return str(response.json()["detail"])
    except (json.JSONDecodeError, KeyError, TypeError):
        return "no reason given"
