"""An HTTP client that bounds what another organisation's server can make it hold."""

from contextlib import aclosing
from typing import Any, Final

import httpx2
import structlog

from shared.common.counts import format_size
from shared.errors import ConfigurationError

MAX_RESPONSE_BYTES: Final = 32 * 1024 * 1024
"""After decompression. Everything that grows with a trust is read in pages, which are far smaller."""

log = structlog.get_logger(__name__)


class _Response(httpx2.Response):
    def json(self, **options: Any) -> Any:  # noqa: ANN401 - JSON
        try:
            return super().json(**options)
        except RecursionError:
            raise ValueError("the JSON is nested too deeply") from None


class LimitedClient(httpx2.AsyncClient):
    """Treats a response that is too large like one that broke off."""

    async def send(self, request: httpx2.Request, *, stream: bool = False, **options: Any) -> httpx2.Response:  # noqa: ANN401 - httpx2's own
        """Send a request. ``describe_failure`` names the limit in the ReadError that is raised past it."""
        response = await super().send(request, stream=True, **options)
        if stream:
            return response
        content = bytearray()
        async with aclosing(response), aclosing(response.aiter_bytes()) as parts:
            async for part in parts:
                content += part
                if len(content) > MAX_RESPONSE_BYTES:
                    cause = ConfigurationError(f"the response is larger than {format_size(MAX_RESPONSE_BYTES)}")
                    log.warning("response refused", error=cause.sentence)
                    raise httpx2.ReadError(cause.sentence, request=request) from cause
        response.headers.pop("content-encoding", None)
        return _Response(response.status_code, headers=response.headers, content=bytes(content), request=request)
