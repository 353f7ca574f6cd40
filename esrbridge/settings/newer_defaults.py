"""Says what raising their ``defaults`` would change for trusts."""

from dataclasses import dataclass

from shared.config.defaults import CHANGED_DEFAULTS, ChangedDefault, list_missed_defaults
from shared.config.loading import LoadedSettings


@dataclass(frozen=True, slots=True)
class NewerDefault:
    """A behaviour, with the trusts that it would concern and that do not have it."""

    change: ChangedDefault
    vpds: list[str]

    def __str__(self) -> str:
        """Format it as a sentence."""
        trusts = "trusts" if len(self.vpds) > 1 else "trust"
        vpds = ", ".join(self.vpds)
        return f'If you raise {trusts} {vpds} to defaults: "{self.change.since}", {self.change.text}.'

    def to_json(self) -> dict[str, object]:
        """Return it as ``esrbridge check --json`` prints it."""
        return {"code": self.change.code, "since": self.change.since, "text": self.change.text, "trusts": self.vpds}


def find_newer_defaults(reading: LoadedSettings) -> list[NewerDefault]:
    """Return each behaviour once, however many trusts lack it."""
    newer = {change: NewerDefault(change, []) for change in CHANGED_DEFAULTS}
    for trust in (section.trust for section in reading.sections if section.trust):
        for change in list_missed_defaults(trust):
            newer[change].vpds.append(trust.vpd)
    return [item for item in newer.values() if item.vpds]
