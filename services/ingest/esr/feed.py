"""What a trust's profile says about the files that ESR sends, and when they are due."""

from pathlib import PurePath

from services.ingest.domain import FeedKind
from shared.config import FileCalendar, TrustConfig
from shared.config.trust_profiles import load_trust_profile
from shared.esr.profile import Profile
from shared.esr.specification.layout import RECORD_CLASSES
from shared.esr.translation.needs import is_dated


def describe_feed_kinds(profile: Profile) -> dict[str, FeedKind]:
    """Return the kinds of full and changes file, by code."""
    kinds = {}
    for code, kind in profile.kinds.items():
        if kind.is_feed:
            header = profile.records[kind.header].kept_columns if kind.header else {}
            parts = profile.for_kind(code).names.part_names
            subjects = profile.dialect.list_subjects(kind)
            is_counted = "record_count" in header and profile.for_kind(code).trailer_count != "ignore"
            kinds[code] = FeedKind(
                counter=kind.counter,
                subjects=subjects,
                is_numbered="seq" in parts or "sequence" in header,
                has_window="previous_run" in header and is_dated(kind, profile.records, parts),
                is_full=kind.role == "full",
                complete_for=frozenset(name for name in kind.complete_for if RECORD_CLASSES[name] in subjects),
                shows_its_end=bool(kind.trailer) or is_counted,
            )
    return kinds


def list_name_patterns(profile: Profile) -> set[str]:
    """Return a glob pattern for each extension that ESR's files have. A misnamed file must be collected to be seen."""
    forms = [profile.for_kind(code).names.form for code, kind in profile.kinds.items() if kind.flow == "esr_to_lms"]
    # A wrong profile has no kinds. The usual files are still collected, because ESR's server may not keep them.
    suffixes = {PurePath(form).suffix for form in forms} or {".DAT"}
    return {"*" if "<" in suffix else f"*{suffix}" for suffix in suffixes}


def build_feed_calendar(trust: TrustConfig) -> FileCalendar:
    """Return the trust's calendar for its feed. If ESR skips quiet nights, no particular day's file is due."""
    if load_trust_profile(trust.profile, trust.vpd).abilities.skips_quiet_nights:
        return trust.calendar.model_copy(update={"days": ()})
    return trust.calendar
