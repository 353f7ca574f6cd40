"""Routes that test a trust's connections without changing anything."""

from typing import Final, Literal

from shared.contracts.base import TRUST, NoParameters, ResponseModel
from shared.contracts.operation import Operation
from shared.contracts.rights import Right

CONNECTED_SERVICES: Final = ("ingest", "outbound")
"""The services, besides the console, that hold the secrets of connections."""


class ConnectionCheck(ResponseModel):
    """The result of testing one connection. ``name`` is its key in ``bridge.yaml``."""

    name: str
    status: Literal["ok", "warning", "failed"]
    detail: str
    code: str
    remedy: str


CHECK_CONNECTIONS: Final = Operation("", "GET", f"{TRUST}/connections", NoParameters, list[ConnectionCheck], slow=True)
CHECK_DATABASE: Final = Operation("", "GET", "/v1/database", NoParameters, ConnectionCheck, slow=True)
CHECK_ALL_CONNECTIONS: Final = Operation(
    "console", "GET", f"{TRUST}/connections", NoParameters, list[ConnectionCheck], slow=True, right=Right.RESOLVE
)
