"""Warns about training rules in ``bridge.yaml`` that ESR's requirements may replace without the trust knowing."""

from shared.config.loading import LoadedSettings
from shared.config.validation_errors import SettingsError


def find_rule_warnings(reading: LoadedSettings) -> list[SettingsError]:
    """Return a warning for each trust that has rules and has not chosen how they combine with ESR's."""
    return [
        section.describe_problem(
            ("compliance", "rules"),
            "these rules do not apply to anyone of whom ESR requires something",
            "Set 'esr_requirements: added' to apply both, or 'first' to keep this. "
            "'esrbridge requirements check' shows who each rule applies to.",
        )
        for section in reading.sections
        if section.trust
        and section.trust.compliance.rules
        and section.trust.compliance.uses_esr
        and "esr_requirements" not in section.trust.compliance.model_fields_set
    ]
