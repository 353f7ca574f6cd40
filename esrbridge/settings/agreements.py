"""Warns about trusts' agreements, LMS sites and grants that do not fit together. The settings are still valid."""

from collections.abc import Collection, Iterator

from shared.config import BridgeConfig, TrustConfig
from shared.config.agreements import Agreement
from shared.config.console import EVERY_TRUST
from shared.config.loading import LoadedSettings
from shared.config.shared_sites import identify_site, list_same_site, list_site_partners
from shared.config.validation_errors import SettingsError


def find_warnings(reading: LoadedSettings) -> list[SettingsError]:
    """Return the warnings, by file and line. A trust whose section has errors is not compared with others."""
    sections = {section.vpd: (section, section.trust) for section in reading.sections if section.trust}
    config = BridgeConfig(trusts=tuple(trust for _, trust in sections.values()))
    known = {section.vpd for section in reading.sections}
    warnings = []
    for section, trust in sections.values():
        warnings += [section.describe_problem(("lms", "url"), *texts) for texts in _check_site(config, trust)]
        for index, agreement in enumerate(trust.agreements):
            if texts := _check_agreement(config, trust, agreement, known):
                warnings.append(section.describe_problem(("agreements", index), *texts))
    return sorted(warnings, key=lambda warning: (warning.file, warning.line))


def find_grant_warnings(reading: LoadedSettings) -> Iterator[SettingsError]:
    """Yield a warning for each trust that is granted and is not in the settings."""
    if reading.console is None:
        return
    grants = [*reading.console.grants, *(grant for token in reading.console.tokens for grant in token.grants)]
    known = {EVERY_TRUST, *(section.vpd for section in reading.sections)}
    for vpd in sorted({grant.trust for grant in grants} - known):
        text = f"a grant names trust {vpd}, which is not in the settings"
        yield SettingsError(str(reading.path), 0, "console", text, "Correct the VPD, or remove the grant.")


def _check_site(config: BridgeConfig, trust: TrustConfig) -> Iterator[tuple[str, str]]:
    """Yield one warning for all the trusts with a lower VPD that use this site without an agreement."""
    strangers = list_same_site(config, trust) - list_site_partners(config, trust.vpd)
    if others := sorted(vpd for vpd in strangers if vpd < trust.vpd):
        yield (
            (
                f"trust {trust.vpd} uses the same LMS site as trust {', '.join(others)} without an agreement, so "
                "a person who works for both cannot have one account"
            ),
            (
                "If the site is shared, give each trust an entry in 'agreements' with the other's VPD and "
                "'purpose: shared-site' (or 'purpose: merger'). If not, correct the URL."
            ),
        )


def _check_agreement(
    config: BridgeConfig, trust: TrustConfig, agreement: Agreement, known: Collection[str]
) -> tuple[str, str] | None:
    subject = f"the '{agreement.purpose}' agreement with trust {agreement.trust}"
    if agreement.trust not in known:
        return (
            f"{subject} has no effect, because that trust is not in the settings",
            "Correct the VPD, add the trust, or remove the agreement.",
        )
    other = config.trust(agreement.trust)
    if other is None:
        return None
    needed = agreement.build_counterpart(trust.vpd)
    if needed not in other.agreements:
        if needed.model_copy(update={"role": agreement.role}) in other.agreements:
            return (
                f"{subject} has no effect, because both trusts have 'role: {agreement.role}'",
                f"Give one of them 'role: {needed.role}'.",
            )
        role = f", role: {needed.role}" if needed.role else ""
        return (
            f"{subject} has no effect, because that trust does not have its half",
            (
                f"Add {{trust: \"{trust.vpd}\", purpose: {needed.purpose}{role}}} to the 'agreements' of trust "
                f"{other.vpd}, or remove this one."
            ),
        )
    sites = {identify_site(trust), identify_site(other)}
    # A trust that exchanges only files has no URL, so its site is unknown.
    if agreement.purpose != "placements" and other.vpd < trust.vpd and len(sites - {""}) > 1:
        return (
            f"{subject} is for trusts on one LMS site, but their 'lms.url' settings name different sites",
            "Give both trusts the same URL, or remove the agreement.",
        )
    return None
