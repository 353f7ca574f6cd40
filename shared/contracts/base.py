"""Base classes and field types that all contracts use."""

from datetime import datetime
from typing import Annotated, Any, Final, Self

from pydantic import (
    BaseModel,
    ConfigDict,
    Field,
    ModelWrapValidatorHandler,
    PlainSerializer,
    ValidationError,
    WithJsonSchema,
    field_validator,
    model_validator,
)
from pydantic_core import PydanticCustomError

from shared.common.control_characters import clean_text
from shared.contracts.choices import MAX_ROWS
from shared.contracts.personal import PERSONAL

TRUST: Final = "/v1/trusts/{vpd}"
"""The path prefix of all per-trust routes."""

STORABLE: Final = r"^[^\x00]*$"
"""Matches text without NUL characters, which PostgreSQL cannot store."""

MAX_BIGINT: Final = 2**63 - 1
MAX_TEXT_CHARACTERS: Final = 65_536
"""For a request's field that has no limit of its own."""
MAX_ERRORS: Final = 100

Limit = Annotated[int, Field(ge=1, le=MAX_ROWS)]
SampleLimit = Annotated[int, Field(ge=0, le=MAX_ROWS)]
"""The number of examples to return with a count."""

Identifier = Annotated[str, Field(max_length=255, pattern=STORABLE)]
Cursor = Annotated[
    str, Field(max_length=600, pattern=STORABLE, description="The cursor returned with the previous page.")
]

Timestamp = Annotated[
    datetime,
    PlainSerializer(datetime.isoformat, when_used="json"),  # pydantic would write "Z" for "+00:00"
    WithJsonSchema({"type": "string", "format": "date-time"}),
]

DayOrEmpty = Annotated[str, Field(description="An ISO date, or empty.")]

Counts = dict[str, int]


Confirmed = Annotated[bool, Field(description="Link although details suggest two people. A refusal names them.")]


class RequestModel(BaseModel):
    """The query parameters of a GET, or the JSON body of a POST."""

    model_config = ConfigDict(str_max_length=MAX_TEXT_CHARACTERS)

    @model_validator(mode="wrap")
    @classmethod
    def _limit_errors(cls, data: object, handler: ModelWrapValidatorHandler[Self]) -> Self:
        """A list of errors takes hundreds of times the memory of the values that caused them."""
        try:
            return handler(data)
        except ValidationError as error:
            if error.error_count() <= MAX_ERRORS:
                raise
        raise ValueError(f"more than {MAX_ERRORS} values are not valid")


class NoParameters(RequestModel):
    """The request model for operations that have only path parameters."""


class Reason(RequestModel):
    """The actor and reason for an action."""

    who: str = Field(min_length=1, max_length=100)
    why: str = Field(min_length=1, max_length=1000)

    @field_validator("why")
    @classmethod
    def _require_words(cls, why: str) -> str:
        why = clean_text(why)
        if why.isspace():
            raise PydanticCustomError("blank", "give a reason, so that others can understand this later")
        return why


class StrictReason(Reason):
    """The actor and reason for an action. Unknown keys are rejected."""

    model_config = ConfigDict(extra="forbid")


class RevealQuery(RequestModel):
    """Personal values are masked unless ``reveal`` is set. Revealing them is audited."""

    reveal: bool = False


class ResponseModel(BaseModel):
    """Base class for JSON objects in responses.

    A field with a default may be missing from the JSON, and is then omitted on serialisation too.
    """

    model_config = ConfigDict(defer_build=True, serialize_by_alias=True, hide_input_in_errors=True)

    def to_json(self) -> dict[str, Any]:
        """Return the object as the service sent it."""
        return self.model_dump(mode="json", exclude_unset=True)


class PersonLabel(ResponseModel):
    """Who a row is about. ``name`` is empty unless personal values were revealed."""

    name: Annotated[str, PERSONAL] = ""
    ward: Annotated[str, PERSONAL] = ""


class Attributed(ResponseModel):
    """A stored decision's actor, credential and reason."""

    who: str
    credential: str = ""
    self_declared: bool = False
    why: str


class ErrorResponse(ResponseModel):
    """Why a request was not carried out."""

    detail: str


ERROR_RESPONSES: Final[dict[int | str, dict[str, Any]]] = {
    401: {"model": ErrorResponse, "description": "The token is missing or not valid"},
    404: {"model": ErrorResponse, "description": "The trust or the item was not found"},
    409: {"model": ErrorResponse, "description": "Not possible in the current state"},
    503: {"model": ErrorResponse, "description": "A dependency is unavailable; try again later"},
}
"""The errors that routes have in common."""
