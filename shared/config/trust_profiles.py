"""Loads each trust's ESR file profile and checks that it fits the trust."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path

from shared.config import TrustConfig
from shared.errors import ConfigurationError
from shared.esr.contract import check_vpd
from shared.esr.profile import Profile, load_profile
from shared.esr.translation.dialect import Dialect
from shared.esr.translation.mistakes import find_mistakes
from shared.esr.translation.needs import Gap
from shared.esr.translation.posts import find_source_gaps


def load_trust_profile(path: str, vpd: str) -> Profile:
    """Return a trust's profile. One that cannot be used has no kinds of file, and its ``gaps`` say why.

    A profile without ``meaning`` may have been in use before its gaps were checked, so it still does what it can.
    """
    try:
        profile = load_profile(path)
        check_vpd(profile, vpd)
    except ConfigurationError as error:
        return _build_unusable_profile((Gap(None, error.sentence, ""),))
    if not profile.dialect.has_meaning:
        return profile
    gaps = [replace(gap, text=f"in {Path(path).name}, {gap.text}") for gap in (*profile.gaps, *find_mistakes(profile))]
    return _build_unusable_profile(tuple(gaps)) if gaps else profile


def load_profiles(trusts: Iterable[TrustConfig]) -> dict[str, Profile]:
    """Return the profiles by VPD. It never fails, so that one trust's profile cannot stop another trust."""
    return {trust.vpd: load_trust_profile(trust.profile, trust.vpd) for trust in trusts}


def find_post_gaps(trust: TrustConfig) -> tuple[Gap, ...]:
    """Return the reasons why the source of posts that a trust has set cannot be used."""
    feed = load_trust_profile(trust.profile, trust.vpd)
    second = load_trust_profile(trust.posts.profile, trust.vpd) if trust.posts.profile else None
    if second and not second.is_usable:
        hint = "For a spreadsheet, write staff-list."
        return tuple(Gap(gap.role, gap.text.removesuffix("."), gap.remedy or hint) for gap in second.gaps)
    return tuple(find_source_gaps(feed.dialect, second.dialect if second else None)) if feed.is_usable else ()


def require_usable_profile(trusts: Sequence[TrustConfig]) -> None:
    """Raise ConfigurationError if there are trusts, but none has a profile that can be used."""
    profiles = load_profiles(trusts)
    if profiles and not any(profile.is_usable for profile in profiles.values()):
        vpd, profile = next(iter(profiles.items()))
        raise ConfigurationError(f"trust {vpd}: {'; '.join(gap.text for gap in profile.gaps)}")


def _build_unusable_profile(gaps: tuple[Gap, ...]) -> Profile:
    return replace(load_profile("esr-cstf"), kinds={}, dialect=Dialect(), gaps=gaps)
