"""Finds full files from ESR that have no requirements, although an earlier one had some that are still in force."""

from datetime import date

from services.competency.reporting.requirement_changes.store import list_requirement_files
from shared.config import TrustConfig
from shared.config.trust_profiles import load_trust_profile
from shared.db.engine import Connection
from shared.errors import FileRefusedError
from shared.esr.profile import Profile


async def find_empty_files(connection: Connection, trust: TrustConfig, day: date) -> dict[str, str]:
    """Return the name of each kind's latest full file if it has none, by the name of the last that had."""
    rows = await list_requirement_files(connection, trust.vpd, day)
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
