"""A site's convention for idnumbers, by which its own imports and directory find a person's account."""

from dataclasses import dataclass
from typing import Final, Literal, NamedTuple, get_args

from shared.events import Person

NumberSource = Literal["employee_number", "assignment_number", "person_id"]
NUMBER_SOURCES: Final[tuple[NumberSource, ...]] = get_args(NumberSource)
"""In order of preference, because a first assignment's number is the employee number."""


class IdnumberPattern(NamedTuple):
    """One of ESR's numbers, with any fixed text around it."""

    source: NumberSource
    prefix: str = ""
    suffix: str = ""

    def build_idnumber(self, person: Person) -> str:
        """Return a person's idnumber, or an empty text while ESR has not given them the number."""
        if self.source == "assignment_number" and person.state != "employee":
            return ""  # an application has a number of its own
        number = getattr(person, self.source)
        return f"{self.prefix}{number}{self.suffix}" if number else ""

    def describe(self) -> str:
        """Return it in words."""
        words = "the " + self.source.replace("_id", " ID").replace("_", " ")
        if self.prefix or self.suffix:
            return f"{words}, written like {self.prefix}12345678{self.suffix},"
        return words


@dataclass(frozen=True, slots=True)
class IdnumberConvention:
    """The pattern of most of the idnumbers that a trust's accounts have."""

    pattern: IdnumberPattern
    is_general: bool
    """Whether most existing accounts follow it, counting those without an idnumber. Only then is an exception odd."""
