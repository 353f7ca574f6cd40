"""HTTP contract of ``competency`` for what a board reads: charts of months, the monthly pack, and imported figures."""

from collections.abc import Sequence
from datetime import date
from typing import Annotated, Final, Literal

from pydantic import Field, StringConstraints

from shared.common.percentages import count_shortfall
from shared.contracts.base import (
    STORABLE,
    TRUST,
    NoParameters,
    RequestModel,
    ResponseModel,
    StrictReason,
    Timestamp,
)
from shared.contracts.operation import Audit, Operation
from shared.contracts.reporting.compliance import (
    ComplianceFilter,
    ComplianceMatrix,
    ComplianceReport,
    ComplianceRow,
    Heading,
    PeopleFilter,
)
from shared.contracts.reporting.month_ends import Verification
from shared.contracts.rights import Right
from shared.errors import DecisionError

OVERALL: Final = ""
"""The key of the figure for all subjects together."""
OVERALL_HEADINGS: Final = (
    "Overall",
    "Overall compliance",
    "All subjects",
    "All",
    "Total",
    "Trust",
    "Compliance",
    "Trust total",
    "Trust overall",
    "Trust compliance",
    "Grand total",
    "Mandatory training",
    "Statutory and mandatory training",
)
"""What a spreadsheet may call that figure."""
EARLIEST_MONTH: Final = date(2000, 1, 1)
MAX_IMPORTED_MONTHS: Final = 600
MAX_IMPORTED_COLUMNS: Final = 200
MAX_SOURCE_CHARACTERS: Final = 200
MAX_HEADING_CHARACTERS: Final = 700

Variation = Literal["unknown", "common_cause", "improvement", "concern"]
Assurance = Literal["unknown", "met", "missed", "by_chance"]


class ChartPoint(ResponseModel):
    """A month in an XmR chart. ``valid`` and ``required`` are null if it was imported."""

    day: date
    basis: Literal["stored", "imported"]
    percent: float
    valid: int | None
    required: int | None
    mean: float
    lower: float | None = Field(description="The lower process limit. Null, like `upper`, if nothing has varied yet.")
    upper: float | None
    signal: Literal["", "improvement", "concern"]
    reason: str = Field(description="The rule by which the point is a signal.")
    starts_limits: bool = Field(description="The requirements changed, so new limits start here.")

    def meets(self, target: float) -> bool:
        """Return whether the counts reach a target percentage, or else the imported figure."""
        if self.valid is None or self.required is None:
            return self.percent >= target
        return not count_shortfall(self.valid, self.required, target)


class ChartSeries(ResponseModel):
    """An XmR chart, and what its latest point and limits say. ``key`` is empty for all subjects together."""

    key: str
    name: str
    points: list[ChartPoint]
    variation: Variation
    assurance: Assurance
    is_provisional: bool
    statement: str
    target_percent: float | None = None


class ComplianceHistory(ResponseModel):
    """The stored and imported months of the last two years."""

    series: ChartSeries
    notes: list[str]


class PackQuery(PeopleFilter):
    """Whose pack to return."""

    day: date | None = Field(
        default=None, ge=EARLIEST_MONTH, description="Defaults to the last stored month end, or else to today."
    )
    format: Literal["json", "xlsx"] = "json"


class Headcount(ResponseModel):
    """Current staff and non-staff: those who are counted, and those who are left out for each reason."""

    total: int
    counted: int
    absent: int
    starters: int
    without_requirements: int | None = Field(description="Null if the stored month lacks it.")


class StarterMonth(ResponseModel):
    """Those who started in a month up to ``day``. ``hours_saved`` is null if the stored month lacks it."""

    day: date
    starters: int
    with_requirements: int
    fully_trained: int
    percent: float | None
    records_transferred: int
    repeated: int
    hours_saved: float | None
    without_duration: int = Field(description="Requirements met by transferred training that have no duration.")
    hours_assumed: float = Field(default=0, description="The part of `hours_saved` that is assumed for those.")


class BoardPack(ComplianceReport):
    """The monthly pack. ``wards`` has every organisation, lowest first, and the matrices have a column per level."""

    trust_name: str
    target_percent: float
    headcount: Headcount
    total: ComplianceRow
    caveats: list[str] = Field(description="Those of the notes that limit how far the figures can be relied on.")
    verification: Verification | None
    verification_statement: str
    overall: ChartSeries
    subjects: list[ChartSeries]
    chart_notes: list[str]
    levels: list[ComplianceRow]
    divisions: ComplianceMatrix
    staff_groups: ComplianceMatrix
    wards: list[ComplianceRow]
    starters: list[StarterMonth]

    def get_target(self, key: str) -> float:
        """Return the target of a subject or level."""
        return self.rules.targets.get(key, self.target_percent) if self.rules else self.target_percent


_Heading = Annotated[str, Field(max_length=MAX_HEADING_CHARACTERS, pattern=STORABLE)]


class ImportRow(RequestModel):
    """A row of a spreadsheet, with a percentage for each heading: ``Overall``, a subject, or a subject and level."""

    line: int = Field(ge=1, description="The row's number, for error messages.")
    place: str = Field(
        default="",
        max_length=500,
        pattern=STORABLE,
        description="Its sheet or column, if a row's number is not enough.",
    )
    month: date = Field(ge=EARLIEST_MONTH, description="Any day of the month.")
    percents: dict[_Heading, Annotated[float, Field(ge=0, le=100)]] = Field(max_length=MAX_IMPORTED_COLUMNS)
    requirements_changed: bool = False
    source: str = Field(
        default="", max_length=MAX_SOURCE_CHARACTERS, pattern=STORABLE, description="Overrides the request's."
    )


class ImportProblems(RequestModel):
    """What could not be read in a spreadsheet, and all its headings. The refusal lists these with any others."""

    problems: list[str] = Field(min_length=1)
    headings: list[_Heading] = Field(max_length=MAX_IMPORTED_COLUMNS)


class ImportRequest(StrictReason):
    """Monthly figures for the whole trust."""

    rows: list[ImportRow | ImportProblems] = Field(max_length=MAX_IMPORTED_MONTHS)
    source: Annotated[
        str, StringConstraints(strip_whitespace=True, min_length=1, max_length=MAX_SOURCE_CHARACTERS, pattern=STORABLE)
    ] = Field(default="the trust's earlier reports", description="Where the figures come from. Reports show it.")
    replace: bool = Field(
        default=False, description="Use only these figures, instead of adding to those imported before."
    )
    keep_zeros: bool = Field(default=False, description="Figures of 0% are real, and not months without data.")


class ImportResult(ResponseModel):
    """How many months an import added, changed and removed, and how many are imported now."""

    number: int
    added: int
    changed: int
    removed: int
    months: int


class ImportedMonth(ResponseModel):
    """A month's percentages by the key of a subject or level. The empty key has the overall one."""

    day: date
    source: str
    requirements_changed: bool
    percents: dict[str, float]


class FigureImport(ResponseModel):
    """All imported months, as they were after one import."""

    number: int
    at: Timestamp
    who: str
    why: str
    months: list[ImportedMonth]


class FigureImports(ResponseModel):
    """The latest imports, and the subjects and levels that a spreadsheet can have."""

    imports: list[FigureImport]
    columns: list[Heading]


def refuse_import(errors: Sequence[str]) -> DecisionError:
    """Return the error for a spreadsheet with these problems."""
    return DecisionError(f"nothing was imported: {'; '.join(errors)}")


_PATH: Final = f"{TRUST}/compliance"

GET_HISTORY: Final = Operation(
    "competency",
    "GET",
    f"{_PATH}/history",
    ComplianceFilter,
    ComplianceHistory,
    slow=True,
    right=Right.REPORTS,
)
LIST_MONTH_ENDS: Final = Operation(
    "competency", "GET", f"{_PATH}/month-ends", NoParameters, list[date], right=Right.REPORTS
)
GET_PACK: Final = Operation("competency", "GET", f"{_PATH}/pack", PackQuery, BoardPack, slow=True, right=Right.REPORTS)
LIST_IMPORTS: Final = Operation(
    "competency", "GET", f"{_PATH}/imports", NoParameters, FigureImports, right=Right.SETTINGS
)
IMPORT_FIGURES: Final = Operation(
    "competency",
    "POST",
    f"{_PATH}/imports",
    ImportRequest,
    ImportResult,
    Audit("compliance: import figures", "earlier months"),
    right=Right.DRAFT,
)
