"""The changes of the LMS's catalogue that need an answer, as ``competency`` shows them with the mappings."""

from enum import StrEnum

from pydantic import Field

from shared.contracts.base import ResponseModel


class EntryAnswer(StrEnum):
    """What an entry of the catalogue is. docs/reference/catalogue.md has the mappings that each answer makes."""

    REPLACES = "replaces"
    REPLACES_RETRAIN = "replaces-retrain"
    NEW = "new"
    NOT_FOR_ESR = "not-for-esr"
    ENDED = "ended"
    COUNTS = "counts"
    DOES_NOT_COUNT = "does-not-count"


class ChangedEntry(ResponseModel):
    """A certification or course, or a competence in ESR, that needs an answer."""

    key: str = Field(description="Its ID number, or else its kind and ID, such as course:12 or competence:3100001.")
    name: str
    text: str
    mapped: list[str] = Field(description="The mapped certifications that it seems to replace, or may count for.")
    competence_ids: list[str] = Field(description="What it seems to teach.")
    passed: int = Field(description="People who have a pass in it that ESR lacks.")
    repeating: int = Field(description="People who would repeat training that they have.")
    answers: list[EntryAnswer]


class CatalogueChange(ResponseModel):
    """One change, which is one task."""

    text: str
    entries: list[ChangedEntry]
