"""HTTP contract of the tables for a trust's warehouse."""

from datetime import date
from typing import Final, Literal

from pydantic import Field

from shared.contracts.base import TRUST, NoParameters, RequestModel, ResponseModel, Timestamp
from shared.contracts.command import Command, Table
from shared.contracts.operation import Audit, Operation
from shared.contracts.rights import Right
from shared.warehouse.tables import TableName

KEPT_DAYS: Final = 35
LATEST: Final = "latest"


class TableSet(ResponseModel):
    """A trust's tables as they stood after a night, or at the end of a closed month."""

    id: str = Field(description="The night, such as 2026-03-31, or the month, such as 2026-03.")
    kind: Literal["night", "month"]
    day: date = Field(description="The value of the column day. For a month it is the last day.")
    made_at: Timestamp
    version: str = Field(description="It changes if the set is made again, or the month is restated.")
    verified: bool = Field(description="Whether all outcomes were verified, or for a month that the systems agreed.")
    notes: list[str] = Field(description="What was not verified, or was missing.")
    tables: list[TableName]


class TableQuery(RequestModel):
    """Query parameters for a table."""

    version: str = Field(default="", description="Refuse the request if the set no longer has this version.")


LIST_TABLE_SETS: Final = Operation(
    "console", "GET", f"{TRUST}/tables", NoParameters, list[TableSet], right=Right.TABLES
)
GET_TABLE_SET: Final = Operation(
    "console", "GET", f"{TRUST}/tables/{{set_id}}", NoParameters, TableSet, right=Right.TABLES
)
GET_NAMES: Final = Operation(
    "console",
    "GET",
    f"{TRUST}/tables/{{set_id}}/names.csv",
    TableQuery,
    str,
    Audit("tables: fetch names", "{set_id}"),
    slow=True,
    right=Right.TABLE_NAMES,
)
GET_TABLE: Final = Operation(
    "console",
    "GET",
    f"{TRUST}/tables/{{set_id}}/{{table}}.csv",
    TableQuery,
    str,
    Audit("tables: fetch", "{set_id} {table}"),
    slow=True,
    right=Right.TABLES,
)

COMMANDS: Final = (
    Command(
        "reports tables list",
        LIST_TABLE_SETS,
        "List the nights and closed months whose tables can be fetched, the newest first.",
        text=Table(
            {"Set": "{id}", "Made": "{made_at}", "Verified": "{verified}", "Tables": "{tables}", "Notes": "{notes}"},
            empty="There are no tables yet. A folder makes them each night once its trust has 'warehouse: true'.",
        ),
    ),
)
