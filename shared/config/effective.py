"""Lists the values that apply to a trust and where each comes from. Secrets are in files, which are not read."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Final

from shared.config.bridge import TrustConfig
from shared.config.hiding import SECRET_KEY, URL_SECRET
from shared.config.keys import Key, Origin, flatten
from shared.config.lms import list_other_products_keys

HIDDEN: Final = "hidden"
NOT_SET: Final = "not set"


@dataclass(frozen=True, slots=True)
class EffectiveSetting:
    """One value of a trust, as JSON that may be shown."""

    key: Key
    value: Any
    origin: Origin

    @property
    def has_value(self) -> bool:
        """Whether it is neither null nor empty."""
        return self.value not in (None, "", [])

    @property
    def has_sections(self) -> bool:
        """Whether it is a list of sections, such as rules."""
        return isinstance(self.value, list) and any(isinstance(entry, dict) for entry in self.value)

    def list_rows(self) -> Iterator[tuple[str, str]]:
        """Yield its name and its value in words. A list of sections has a row for each value of each entry."""
        name = ".".join(self.key)
        if not self.has_sections:
            yield name, format_value(self.value)
            return
        for number, entry in enumerate(self.value, start=1):
            for inner_name, value in entry.items():
                yield from EffectiveSetting((name, str(number), inner_name), value, self.origin).list_rows()


def list_effective_settings(trust: TrustConfig) -> list[EffectiveSetting]:
    """Return a trust's settings, without those of LMS products that it does not use."""
    origins = trust.origins
    written = [key[1] for key in origins if key[0] == "lms"]
    excluded = {"lms": list_other_products_keys(trust.lms.drivers, written), "compliance": {"loaded_framework"}}
    values = flatten(TrustConfig, trust.model_dump(mode="json", by_alias=True, exclude=excluded))
    # Within a list's entries, the defaults would bury what was written.
    values |= flatten(TrustConfig, trust.model_dump(mode="json", by_alias=True, exclude=excluded, exclude_unset=True))
    return [
        EffectiveSetting(key, hide_secrets(key[-1], value), origins.get(key, Origin.BUILT_IN))
        for key, value in values.items()
    ]


def hide_secrets(name: str, value: Any) -> Any:  # noqa: ANN401 - JSON
    """Return a value without any secret that was typed into it."""
    if isinstance(value, dict):
        return {inner_name: hide_secrets(inner_name, inner) for inner_name, inner in value.items()}
    if isinstance(value, list):
        return [hide_secrets(name, item) for item in value]
    if isinstance(value, str) and value:
        return HIDDEN if SECRET_KEY.search(name) else URL_SECRET.sub("", value)
    return value


def format_value(value: object) -> str:
    """Return a value in words."""
    if value in (None, ""):
        return NOT_SET
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, list):
        return ", ".join(map(format_value, value)) or "none"
    if isinstance(value, dict):
        return ", ".join(f"{name}: {format_value(inner)}" for name, inner in value.items())
    return str(value)
