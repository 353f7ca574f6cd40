"""The ID of an achievement that ESR identifies by several columns."""

import hashlib
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from shared.esr.translation.dialect import Dialect
from shared.esr.translation.rules import Rule
from shared.esr.translation.vocabulary import ELEMENT, ID_WITHOUT_NAME

_ID: Final = "competency_element_id"
_DIGEST_LENGTH: Final = 20


def digest_id(element_id: str) -> str:
    """Return a form that fits into the LMS's keys, which limit its length and its characters."""
    return hashlib.sha256(element_id.encode()).hexdigest()[:_DIGEST_LENGTH]


@dataclass(frozen=True, slots=True)
class NamedId:
    """An ID that includes the competence's name, and so changes when ESR renames that."""

    addition: Rule
    own_columns: tuple[str, ...]
    """The joined columns. A deletion may name them differently from ``addition``, but has the same order."""

    def read_facts(self, columns: Mapping[str, str]) -> dict[str, str]:
        """Return the facts by which the achievement is recognised under another name. Raises UnknownWordError."""
        sources = self.addition.sources
        values = [columns.get(name, "").strip() for name in self.own_columns]
        parts = dict(zip(sources[_ID].names, values, strict=True))
        lasting_parts = [value for name, value in parts.items() if name not in sources["competency_name"].names]
        return {
            "person_id": sources["person_id"].evaluate(parts),
            "competency_name": sources["competency_name"].evaluate(parts),
            ID_WITHOUT_NAME: digest_id("\n".join(lasting_parts)),
        }


def find_named_id(rule: Rule, dialect: Dialect) -> NamedId | None:
    """Return the ID of a rule's achievement or deletion, if it joins the person and the competence's name."""
    own = rule.sources.get(_ID)
    if own is None or own.joiner is None:
        return None
    for addition in [rule] if rule.record == ELEMENT else dialect.list_incoming(ELEMENT):
        joined = addition.sources[_ID].names if _ID in addition.sources else ()
        needed = [addition.list_columns("person_id"), addition.list_columns("competency_name")]
        if len(joined) == len(own.names) and all(columns and columns.issubset(joined) for columns in needed):
            return NamedId(addition, own.names)
    return None
