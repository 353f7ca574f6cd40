"""Checks that each trust's ESR profile can carry the whole loop."""

from collections.abc import Iterator
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

from esrbridge.rehearsal.features import list_limits
from esrbridge.rehearsal.sample_files import SampleFile
from esrbridge.rehearsal.story import StepResult, rehearse
from shared.config import TrustConfig
from shared.config.loading import LoadedSettings
from shared.config.people import AssignmentFilter
from shared.config.trust_profiles import load_trust_profile
from shared.config.trust_section import TrustSection
from shared.config.validation_errors import SettingsError
from shared.errors import ConfigurationError
from shared.esr.profile import Profile, list_profiles
from shared.esr.translation.mistakes import find_unused_columns
from shared.esr.translation.needs import Gap
from shared.esr.translation.vocabulary import ASSIGNMENT


@dataclass(slots=True)
class ProfileReport:
    """What one trust's profile can and cannot do."""

    vpd: str
    profile: str
    errors: list[SettingsError] = field(default_factory=list)
    warnings: list[SettingsError] = field(default_factory=list)
    limits: list[str] = field(default_factory=list)
    steps: list[StepResult] = field(default_factory=list)
    files: list[SampleFile] = field(default_factory=list)

    def to_json(self) -> dict[str, Any]:
        """Return it without its errors and warnings, which are listed with the others."""
        return {
            "vpd": self.vpd,
            "profile": self.profile,
            "limits": self.limits,
            "rehearsal": [*map(asdict, self.steps)],
        }

    def __str__(self) -> str:
        lines = [f"Trust {self.vpd}, profile {self.profile}"]
        if self.limits:
            lines += ["  What it cannot offer:", *(f"    - {limit}" for limit in self.limits)]
        lines.append("  Rehearsal:" if self.steps else "  It is rehearsed once its errors are corrected.")
        lines += [f"    {step.step:<11} {step.status.replace('_', ' ')}: {step.text}" for step in self.steps]
        return "\n".join(lines) + "\n"


def check_profiles(reading: LoadedSettings, *, with_built_in: bool) -> Iterator[ProfileReport]:
    """Yield a report for each trust with a usable profile. Any other is already an error in the settings."""
    for section in reading.sections:
        trust = section.trust
        if trust and (with_built_in or trust.profile not in list_profiles()):
            profile = load_trust_profile(trust.beside(reading.path.parent).profile, trust.vpd)
            if profile.is_usable:
                yield _check_profile(section, trust, profile)


def write_samples(reports: list[ProfileReport], folder: Path) -> int:
    """Write each trust's sample files, and return their number. Raises ConfigurationError.

    They have the names of real files, so they go into folders of their own that nothing collects from.
    """
    try:
        for report in reports:
            for file in report.files:
                direction = "samples-from-esr" if file.kind.flow == "esr_to_lms" else "samples-to-esr"
                path = folder / report.vpd / direction / file.name
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_bytes(file.content)
    except OSError as error:
        raise ConfigurationError(f"The samples cannot be written to {folder}: {error.strerror}.") from error
    return sum(len(report.files) for report in reports)


def _check_profile(section: TrustSection, trust: TrustConfig, profile: Profile) -> ProfileReport:
    limits = list_limits(profile, has_post_source=bool(trust.posts.source))
    report = ProfileReport(trust.vpd, trust.profile, limits=list(dict.fromkeys(limits)))
    errors = [*profile.gaps, *_check_restriction(trust, profile)]
    warnings = list(find_unused_columns(profile, routed=True))
    if not profile.gaps:
        rehearsal = rehearse(profile, trust.vpd)
        report.steps, report.files = rehearsal.steps, rehearsal.files
    for step in report.steps:
        if step.status == "failed":
            errors.append(Gap(None, f"the {step.step} fails: {step.text}", ""))
        elif step.status == "not_rehearsed":
            warnings.append(Gap(None, f"the {step.step} was not rehearsed, because {step.text}", ""))

    def describe(gap: Gap) -> SettingsError:
        return section.describe_problem(("profile",), f"in {trust.profile}, {gap.text}", gap.remedy)

    report.errors, report.warnings = [*map(describe, errors)], [*map(describe, warnings)]
    return report


def _check_restriction(trust: TrustConfig, profile: Profile) -> Iterator[Gap]:
    is_restricted = {trust.people.include, trust.people.exclude} != {AssignmentFilter()}
    if is_restricted and not profile.dialect.list_incoming(ASSIGNMENT):
        text = "people.include and people.exclude choose by assignment, and the profile has none"
        yield Gap(None, text, "Remove them, and ask ESR to restrict its feed.")
