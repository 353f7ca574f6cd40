"""Says what raising their ``defaults`` would change for trusts."""

from dataclasses import dataclass, field

from esrbridge.settings.local_competences import describe_for_esr
from shared.config.defaults import CHANGED_DEFAULTS, LISTED_LOCAL_COMPETENCES, ChangedDefault, list_missed_defaults
from shared.config.loading import LoadedSettings


@dataclass(frozen=True, slots=True)
class NewerDefault:
    """A behaviour, with the trusts that it would concern and that do not have it."""

    change: ChangedDefault
    vpds: list[str]
    advice: list[str] = field(default_factory=list)
    """What single trusts should write first."""

    def __str__(self) -> str:
        """Format it as a sentence, with a line for each piece of advice."""
        trusts = "trusts" if len(self.vpds) > 1 else "trust"
        vpds = ", ".join(self.vpds)
        sentence = f'If you raise {trusts} {vpds} to defaults: "{self.change.since}", {self.change.text}.'
        return "\n  ".join((sentence, *self.advice))

    def to_json(self) -> dict[str, object]:
        """Return it as ``esrbridge check --json`` prints it."""
        described = {"code": self.change.code, "since": self.change.since, "text": self.change.text}
        return {**described, "trusts": self.vpds, "advice": self.advice}


def find_newer_defaults(reading: LoadedSettings) -> list[NewerDefault]:
    """Return each behaviour once, however many trusts lack it."""
    newer = {change: NewerDefault(change, []) for change in CHANGED_DEFAULTS}
    for trust in (section.trust for section in reading.sections if section.trust):
        for change in list_missed_defaults(trust):
            newer[change].vpds.append(trust.vpd)
            if change is LISTED_LOCAL_COMPETENCES:
                newer[change].advice.append(describe_for_esr(trust))
    return [item for item in newer.values() if item.vpds]
