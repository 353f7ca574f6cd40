"""Warns about local competences that are mapped in ``bridge.yaml``, and that are not sent to ESR."""

import json
from collections.abc import Iterator

from shared.config import TrustConfig
from shared.config.loading import LoadedSettings
from shared.config.validation_errors import SettingsError


def describe_for_esr(trust: TrustConfig) -> str:
    """Return the line that keeps sending every mapped competence, with the sentence that introduces it."""
    listed = json.dumps(trust.list_unlisted_competences(), ensure_ascii=False)
    return f"To send them, add this to trust {trust.vpd} (a national competence's ID does no harm): for_esr: {listed}"


def find_local_warnings(reading: LoadedSettings) -> Iterator[SettingsError]:
    """Yield a warning for each trust that names a local competence. Only ESR's data shows whose an ID is."""
    for section in reading.sections:
        trust = section.trust
        if trust is None:
            continue
        unlisted = trust.list_unlisted_competences()
        names = {row.competence for row in trust.mappings if row.competence and row.competence_reference in unlisted}
        if names:
            yield section.describe_problem(
                ("mappings",),
                f"completions are not sent to ESR as these local competences: {', '.join(sorted(names))}",
                f"If that is intended, write 'for_esr: []'. {describe_for_esr(trust)}",
            )
