"""What the console asks other services, and has them do, by their APIs: over HTTP or within one process.

What a page does is what the command line does with the same route: the service itself checks it and writes it down.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Any, Final
from urllib.parse import quote

import httpx2

from shared.config.console import ServiceAddresses
from shared.errors import BridgeError
from shared.network.http_client import create_internal_client
from shared.network.service_client import ServiceClient
from shared.network.tls import describe_failure
from shared.service.credentials import get_relay_headers

SECONDS: Final = 10.0
PATIENCE: Final = 120.0
"""Seconds for what takes its time: a preview decides for everybody anew, a file is written and delivered."""

SAYS_NO: Final = frozenset({400, 409, 413, 422})
"""Statuses by which a service refuses what it was asked, with a reason that a person can act on."""

_CODE: Final = re.compile(r"[A-Z_]+: ")

STEPS: Final = ("ingest", "people", "competency", "outbound", "confirmations")
"""Services that have steps of the night."""


class ReadError(BridgeError):
    """Another service could not be asked."""

    code = "READ"
    retryable = True


class RefusedError(ReadError):
    """Another service said no; the sentence is its own."""

    code = "REFUSED"
    retryable = False


class Reads:
    """Asks the services."""

    def __init__(self, clients: Mapping[str, httpx2.AsyncClient]) -> None:
        self._clients = clients
        self.client = ServiceClient(clients.__getitem__)

    async def get(self, service: str, vpd: str, *path: str, **params: str | int) -> Any:  # noqa: ANN401 - JSON
        """Return what a service says of a trust at ``path``; None when it says there is no such thing.

        Raises RefusedError when it says no, ReadError when it does not answer, or not as it should.
        """
        answer = await self._ask(
            "GET", service, vpd, path, params=params, timeout=PATIENCE if path[-1:] == ("preview",) else SECONDS
        )
        return None if answer.status_code == 404 else _said(service, answer)

    async def matters(self, service: str, vpd: str = "") -> list[dict[str, Any]]:
        """Return what of a service needs somebody, in one trust or in all. Raises ReadError when it does not answer."""
        url = f"/v1/trusts/{vpd}/attention" if vpd else "/v1/attention"
        return list(_said(service, await self._call("GET", service, url, timeout=SECONDS)))

    async def feed_days(self, vpd: str, days: int) -> list[dict[str, Any]]:
        """Return what became of the last days' files, in one trust or in all. Raises ReadError."""
        url = f"/v1/trusts/{vpd}/feed-days" if vpd else "/v1/feed-days"
        return list(_said("ingest", await self._call("GET", "ingest", url, params={"days": days}, timeout=SECONDS)))

    async def act(self, service: str, vpd: str, *path: str, who: str, said: Mapping[str, Any]) -> Any:  # noqa: ANN401 - JSON
        """Have a service do something in the name of ``who``; return what it says of it.

        Raises RefusedError when it says no, ReadError when it is not known whether it was done.
        """
        answer = await self._ask("POST", service, vpd, path, json={"who": who, **said}, timeout=PATIENCE)
        if answer.status_code == 404:
            raise RefusedError(_reason(answer))
        return _said(service, answer)

    async def hand_in(self, vpd: str, name: str, origin: str, content: bytes) -> None:
        """Give a file to the service that keeps files. Raises RefusedError when it is not taken, ReadError."""
        params = {"name": name, "origin": origin}
        answer = await self._ask("POST", "ingest", vpd, ("files",), params=params, content=content, timeout=PATIENCE)
        _said("ingest", answer)

    async def _ask(self, method: str, service: str, vpd: str, path: Sequence[str], **more: Any) -> httpx2.Response:  # noqa: ANN401 - JSON
        return await self._call(
            method, service, "/".join(("/v1/trusts", vpd, *(quote(part, safe="") for part in path))), **more
        )

    async def _call(self, method: str, service: str, url: str, **more: Any) -> httpx2.Response:  # noqa: ANN401 - JSON
        try:
            return await self._clients[service].request(method, url, headers=get_relay_headers(), **more)
        except (httpx2.HTTPError, OSError) as error:
            raise ReadError(f"{service} does not answer ({describe_failure(error)})") from None


def _said(service: str, answer: httpx2.Response) -> Any:  # noqa: ANN401 - JSON
    if answer.status_code in SAYS_NO:
        raise RefusedError(_reason(answer))
    if not answer.is_success:
        raise ReadError(f"{service} answered {answer.status_code}")
    try:
        return answer.json()
    except ValueError:
        raise ReadError(f"{service} did not answer with JSON") from None


def _reason(answer: httpx2.Response) -> str:
    """Return a refusal in the service's own sentence; of a field that is wrong the name, never the value."""
    try:
        detail = answer.json()["detail"]
    except (ValueError, KeyError, TypeError):
        return "The service gives no reason."
    if isinstance(detail, str):
        said = detail.partition(": ")[2] if _CODE.match(detail) else detail
        return said[:1].upper() + said[1:] if said else "The service gives no reason."
    names = [str(one["loc"][-1]) for one in detail if isinstance(one, dict) and one.get("loc")]
    return f"What was entered is not as it should be: {', '.join(names) or 'a field'}."


def over_http(addresses: ServiceAddresses, token: str) -> Reads:
    """Return a way to ask services at their addresses, with the token they share."""
    headers = {"Authorization": f"Bearer {token}"}
    return Reads(
        {
            service: create_internal_client(base_url=url, headers=headers, timeout=SECONDS)
            for service, url in addresses.model_dump().items()
        }
    )
