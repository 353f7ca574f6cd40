"""Finds the stored people whom the record of erasures lists, as happens after a database has been restored."""

from typing import Final

from shared.platform.erasure.history import build_digest

LISTED: Final = f"""
SELECT p.vpd, p.person_id, h.state, h.erased_on FROM settings.erasures h
JOIN people.people p ON (p.vpd, {build_digest("p")}) = (h.vpd, h.digest)
WHERE h.vpd = ANY(CAST(:vpds AS text[])) AND h.state IN ('restored', 'rejected')
    AND EXISTS (SELECT FROM settings.erasures WHERE state IN ('restored', 'rejected'))
    AND COALESCE(p.person->>'termination_date', '') < to_char(h.erased_on, 'YYYY-MM-DD')
    AND (p.state <> 'employee' OR COALESCE(p.person->>'hire_date', '') < to_char(h.erased_on, 'YYYY-MM-DD'))
"""  # noqa: S608 - made of constants
"""Someone who has worked for the trust since their erasure has come back, even if the record is too old to say so.

The EXISTS is evaluated first, and saves hashing every person ID at each check for issues.
"""
