"""Chooses how a trust's folder ``from-posts`` is read."""

from services.ingest.posts.second_feed import SecondFeedSource
from services.ingest.posts.staff_lists import StaffListSource
from services.ingest.source import FileSource
from shared.config import TrustConfig
from shared.config.trust_profiles import find_post_gaps, load_trust_profile
from shared.esr.profile import Profile
from shared.esr.translation.posts import divide_facts


def build_post_source(trust: TrustConfig, feed: Profile) -> FileSource:
    """Return the trust's source. Without usable settings, it quarantines each file with the reason."""
    share = divide_facts(feed.dialect)
    if not trust.posts.source:
        return StaffListSource(trust.vpd, share, "the trust has no posts.source in bridge.yaml, such as staff-list")
    if gaps := find_post_gaps(trust):
        return StaffListSource(trust.vpd, share, gaps[0].text)
    if trust.posts.is_staff_list:
        return StaffListSource(trust.vpd, share, encoding=trust.csv_encoding)
    return SecondFeedSource(load_trust_profile(trust.posts.profile, trust.vpd), share)
