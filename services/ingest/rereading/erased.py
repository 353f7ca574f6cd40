"""Recognises the lines that an erasure has made void. The archive still has them."""

from collections.abc import Mapping
from typing import Any, Final, Self

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.platform.erasure import history, rules

_FOR_EVER: Final = 2**63 - 1


class ErasedPeople:
    """A trust's erased people, and those who came back with nothing from before."""

    def __init__(self, vpd: str, identities: Mapping[str, str], void_before: Mapping[str, int]) -> None:
        self._vpd = vpd
        self._identities = identities
        self._void_before = void_before
        self._misread_ids: set[str] = set()

    @classmethod
    async def load(cls, connection: AsyncConnection, vpd: str) -> Self:
        """Load the register and the history of erasures."""
        identities = {row.person_id: row.identity for row in await connection.execute(_REGISTER, {"vpd": vpd})}
        rows = await connection.execute(_HISTORY, {"vpd": vpd, "for_ever": _FOR_EVER})
        return cls(vpd, identities, {row.digest: row.void_before for row in rows})

    def __contains__(self, person_id: object) -> bool:
        """Return whether someone is erased now."""
        return person_id in self._identities or person_id in self._misread_ids

    def screen(self, routing: str, fields: Mapping[str, Any], file_no: int) -> Mapping[str, Any] | None:
        """Return a record of this file without data about erased people, or None if it is void."""
        if not (self._identities or self._void_before):
            return fields
        return None if self.is_void(fields, file_no) else rules.screen(self._vpd, routing, fields, self)

    def is_void(self, fields: Mapping[str, Any], file_no: int) -> bool:
        """Return whether a record of this file is about someone whose data from then was erased."""
        person_id = fields.get("person_id", "")
        if not person_id:
            return False
        digest = history.make_digest(self._vpd, person_id)
        return person_id in self or file_no < self._void_before.get(digest, 0)

    def notice_person(self, fields: Mapping[str, str]) -> None:
        """Recognise someone who was erased while the profile took another of their numbers for their ID."""
        for name in ("employee_number", "applicant_number"):
            erased_as = fields.get(name, "")
            identity = self._identities.get(erased_as)
            if identity and rules.is_same_identity(identity, rules.describe_identity(erased_as, fields)):
                self._misread_ids.add(fields["person_id"])


_REGISTER: Final = text("SELECT person_id, identity FROM settings.erased_people WHERE vpd = :vpd")
_HISTORY: Final = text("""
SELECT digest, CASE WHEN state = 'returned' THEN COALESCE(returned_in, 0) ELSE CAST(:for_ever AS bigint) END
    AS void_before FROM settings.erasures WHERE vpd = :vpd
""")
