"""Finds full files from ESR that have no requirements, although an earlier one had some that are still in force."""

from datetime import date
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.config import TrustConfig
from shared.config.trust_profiles import load_trust_profile
from shared.errors import FileRefusedError
from shared.esr.profile import Profile


async def find_empty_files(connection: AsyncConnection, trust: TrustConfig, day: date) -> dict[str, str]:
    """Return the name of each kind's latest full file if it has none, by the name of the last that had."""
    rows = await connection.execute(_FILES, {"vpd": trust.vpd, "day": day.isoformat()})
    profile = load_trust_profile(trust.profile, trust.vpd)
    latest, last_with_requirements = {}, {}
    for row in rows:
        kind = _find_kind(profile, row.file)  # requirements and achievements may come in separate files
        latest[kind] = row.file
        if row.is_in_force is not None:
            last_with_requirements[kind] = row
    return {
        row.file: latest[kind]
        for kind, row in last_with_requirements.items()
        if kind and row.is_in_force and row.file != latest[kind]
    }


def _find_kind(profile: Profile, file: str) -> str:
    try:
        kind = profile.kinds[profile.parse_file_name(file).kind]
    except FileRefusedError:  # it was loaded under another profile
        return ""
    return kind.seed or kind.code


_FILES: Final = text("""
SELECT file_no, file, NULL AS is_in_force FROM competency.full_files WHERE vpd = :vpd
UNION ALL
SELECT f.file_no, f.file, bool_or(coalesce(f.data ->> 'date_to' >= :day, true)
    AND (d.vpd IS NULL OR (d.file_no, d.line) < (f.file_no, f.line)))
FROM competency.facts f LEFT JOIN competency.deletions d USING (vpd, entity, key)
WHERE f.vpd = :vpd AND f.entity = 'competency_element' AND f.data ->> 'competency_type' = 'REQUIREMENT'
GROUP BY f.file_no, f.file ORDER BY file_no
""")
"""The full files, and the files with requirements. A fact has the last file that had it, even unchanged."""
