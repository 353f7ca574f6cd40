"""What the features of ``ingest`` share, through ``Context.share``."""

from __future__ import annotations

from typing import TYPE_CHECKING

from shared.config import TrustConfig
from shared.config.shared_sites import list_neighbours
from shared.config.trust_profiles import load_profiles
from shared.esr.profile import Profile
from shared.platform.service.component import Context

if TYPE_CHECKING:
    from services.ingest import reingest
    from services.ingest.arrival.archive import Archive
    from services.ingest.domain import AdmissionPolicy
    from services.ingest.fair_share import FileSlots
    from services.ingest.source import FileSource


def build_archive(context: Context) -> Archive:
    """Build the archive of incoming files."""
    from services.ingest.arrival.archive import Archive

    return Archive(context.archive)


def load_usable_profiles(context: Context) -> dict[str, Profile]:
    """Return the profiles by VPD. A trust without a usable one is left out, and its files wait."""
    profiles = load_profiles(context.config.trusts)
    return {vpd: profile for vpd, profile in profiles.items() if profile.is_usable}


def list_profile_digests(context: Context) -> dict[str, str]:
    """Return the digest of how each trust's feed is read, by VPD."""
    return {vpd: profile.feed_digest for vpd, profile in context.share(load_usable_profiles).items()}


def list_readable_trusts(context: Context) -> list[TrustConfig]:
    """Return the trusts whose files can be read."""
    profiles = context.share(load_usable_profiles)
    return [trust for trust in context.config.trusts if trust.vpd in profiles]


def build_policies(context: Context) -> dict[str, AdmissionPolicy]:
    """Return the rules for admitting each trust's ESR files, by VPD."""
    from services.ingest.checking.admission import build_policy

    profiles = context.share(load_usable_profiles)
    return {trust.vpd: build_policy(trust.calendar, profiles[trust.vpd]) for trust in list_readable_trusts(context)}


def build_sources(context: Context) -> dict[tuple[str, str], FileSource]:
    """Return the reader of each inbox, by VPD and origin."""
    from services.ingest.esr.files import EsrFileSource
    from services.ingest.lms.files import LmsFileSource
    from services.ingest.non_staff.files import NonStaffFileSource
    from services.ingest.posts.sources import build_post_source
    from shared.lms.files.profile import completions_profile

    profiles = context.share(load_usable_profiles)
    sources: dict[tuple[str, str], FileSource] = {}
    for trust in list_readable_trusts(context):
        encoding = trust.csv_encoding
        default_profile = completions_profile(trust.lms.completions_profile).with_encoding(encoding)
        file_profiles = {
            name: completions_profile(profile).with_encoding(encoding)
            for name, profile in trust.lms.file_profiles.items()
        }
        neighbours = list_neighbours(context.config, trust)
        sources[trust.vpd, "esr"] = EsrFileSource(profiles[trust.vpd])
        sources[trust.vpd, "lms"] = LmsFileSource(default_profile, trust.vpd, file_profiles, neighbours)
        sources[trust.vpd, "trust"] = NonStaffFileSource(context.work.clock, encoding)
        sources[trust.vpd, "posts"] = build_post_source(trust, profiles[trust.vpd])
    return sources


def build_post_policies(context: Context) -> dict[str, AdmissionPolicy]:
    """Build each trust's rules for the files of its source of posts."""
    from services.ingest.checking.admission import build_post_policy

    return {trust.vpd: build_post_policy(trust) for trust in list_readable_trusts(context)}


def build_slots(_: Context) -> FileSlots:
    """Build the limit on the files that are read at once."""
    from services.ingest.fair_share import FileSlots

    return FileSlots()


def build_reingester(context: Context) -> reingest.ArchiveReingester:
    """Build what reads the archive again after a restore. Tasks that depend on the stored files let it go first."""
    from services.ingest import reingest

    vpds = [trust.vpd for trust in context.config.trusts]
    return reingest.ArchiveReingester(context.work, vpds, context.files, context.share(build_archive))
