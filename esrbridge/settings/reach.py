"""Works out which trusts a setting for all trusts reaches, and which trusts an edit changes."""

import hashlib
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from difflib import SequenceMatcher

from shared.config import TrustConfig
from shared.config.all_trusts import ALL_TRUSTS
from shared.config.effective import HIDDEN, NOT_SET, format_value, list_effective_settings
from shared.config.loading import LoadedSettings, format_errors
from shared.errors import ConfigurationError
from shared.settings.parts import Parts, split_config


@dataclass(frozen=True, slots=True)
class Reach:
    """What becomes of one setting for all trusts. Trusts with errors are left out."""

    key: str
    reaches: list[str]
    overridden: list[str]
    unsuited: list[str]

    def __str__(self) -> str:
        """Return a line of the report."""
        parts = [f"reaches {', '.join(self.reaches) or 'no trust'}"]
        if self.overridden:
            parts.append(f"overridden by {', '.join(self.overridden)}")
        if self.unsuited:
            parts.append(f"does not suit {', '.join(self.unsuited)}")
        return f"{ALL_TRUSTS}.{self.key}: {'; '.join(parts)}"


@dataclass(frozen=True, slots=True)
class Change:
    """A value that changes in the same way for some trusts. A trust that comes or goes has only that of ``vpd``."""

    key: str
    before: str
    after: str
    trusts: list[str]

    def __str__(self) -> str:
        """Return a line of the report."""
        return f"{self.key}: {self.before} -> {self.after}, for {', '.join(self.trusts)}"


def list_reaches(settings: LoadedSettings) -> list[Reach]:
    """Return the reach of each setting for all trusts."""
    if settings.shared.faults:
        return []
    valid = {entry.vpd: entry.inherited for entry in settings.sections if entry.trust and not entry.faults}
    reaches = []
    for key in settings.shared.values:
        reached = {vpd for vpd, inherited in valid.items() if key in inherited.origins}
        overridden = {vpd for vpd, inherited in valid.items() if key in inherited.overridden}
        unsuited = valid.keys() - reached - overridden
        reaches.append(Reach(".".join(key), sorted(reached), sorted(overridden), sorted(unsuited)))
    return reaches


def list_changes(earlier: LoadedSettings, later: LoadedSettings) -> list[Change]:
    """Return what the services would change. Raises ConfigurationError if the earlier settings have errors."""
    old_parts, new_parts = split_config(earlier), split_config(later)
    if errors := (*old_parts.faults, *(fault for part in old_parts.parts for fault in part.faults)):
        raise ConfigurationError(f"the earlier settings have errors: {format_errors(earlier.path, errors)}")
    old, new = _list_valid(earlier, old_parts), _list_valid(later, new_parts)
    listed = {section.vpd for section in later.sections}
    trusts_by_change = defaultdict(list)
    for vpd in sorted(new.keys() - old.keys()):
        trusts_by_change["vpd", NOT_SET, vpd].append(vpd)
    for vpd in sorted(old):
        if vpd in new:
            for change in _compare(old[vpd], new[vpd]):
                trusts_by_change[change].append(vpd)
        elif new_parts.whole and vpd not in listed:  # otherwise it keeps its settings
            trusts_by_change["vpd", vpd, NOT_SET].append(vpd)
    return [Change(*change, trusts) for change, trusts in sorted(trusts_by_change.items())]


def describe_changes(changes: Sequence[Change]) -> list[str]:
    """Return the lines of the report."""
    return [str(change) for change in changes] or ["No trust's settings change."]


@dataclass(frozen=True, slots=True)
class _ValidTrust:
    settings: TrustConfig
    profiles: dict[str, str]

    def describe(self) -> dict[str, list[str]]:
        """Return each value's entries in words, and a checksum of each profile and of the framework."""
        rows: dict[str, list[str]] = {}
        for setting in list_effective_settings(self.settings):
            entries = setting.value if setting.has_sections else [setting.value]
            rows[".".join(setting.key)] = [format_value(entry) for entry in entries]
        rows |= {f"content of {name}": [_digest(text)] for name, text in self.profiles.items()}
        if framework := self.settings.compliance.loaded_framework:
            rows["content of the framework"] = [_digest(framework.model_dump_json())]
        return rows


def _list_valid(settings: LoadedSettings, parts: Parts) -> dict[str, _ValidTrust]:
    profiles = {part.name: part.said["files"] for part in parts.parts if part.said and "files" in part.said}
    trusts = [section.trust for section in settings.sections if section.trust and section.vpd in profiles]
    return {trust.vpd: _ValidTrust(trust, profiles[trust.vpd]) for trust in trusts}


def _compare(old: _ValidTrust, new: _ValidTrust) -> Iterator[tuple[str, str, str]]:
    before, after = old.describe(), new.describe()
    for key in before.keys() | after.keys():
        was, now = before.get(key, []), after.get(key, [])
        for change, start, end, new_start, new_end in SequenceMatcher(None, was, now, autojunk=False).get_opcodes():
            if change != "equal":
                yield key, "; ".join(was[start:end]) or NOT_SET, "; ".join(now[new_start:new_end]) or NOT_SET
    if before == after and old.settings.model_dump() != new.settings.model_dump():
        yield "a value that is not shown", HIDDEN, HIDDEN


def _digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:8]
