"""Converts settings without a ``format``, which releases up to 0.6 wrote.

A file may be read-only, so it is converted each time it is read. Whatever is invalid is left as it is, for validation
to report at its line.
"""

from collections.abc import Callable, Iterator
from copy import deepcopy
from dataclasses import dataclass
from typing import Any, Final

from pydantic import ValidationError

from shared.config.bridge import TrustConfig
from shared.config.unsupported import UnsupportedSetting, find_unsupported_settings
from shared.lms.product import Capability
from shared.lms.registry import DEFAULT_DRIVER, list_drivers

_VERSIONS_OF_DEFAULTS: Final = ("0.4", "0.5", "0.6")
_REMOVED_ALERTS: Final = ("upgrade-unfinished", "training-assigns")
_IMPLIED_ALERTS: Final = {"file-stuck": ("work-stopped", "records-failing"), "work-stopped": ("records-failing",)}
"""Later kinds that a channel was sent because it listed the kind from which they were split."""
_SHARED_TOKEN_KEY: Final = "shared_token_may_decide"  # noqa: S105 - the name of a setting

_NO_RATINGS: Final = UnsupportedSetting(
    "lms.moodle.framework",
    "'moodle-rest' writes no training, and the ratings that it wrote neither lapse nor follow ESR's corrections",
    "Follow 'From ratings to completions' in docs/reference/lms-moodle.md, and remove this setting.",
)

Validator = Callable[[object], TrustConfig]


@dataclass(frozen=True, slots=True)
class Converted:
    """A section in today's format."""

    section: Any
    ignored: tuple[UnsupportedSetting, ...] = ()
    """What its writer may expect and does not get."""


def convert_trust(written: object, validate: Validator = TrustConfig.model_validate) -> Converted:
    """Return a trust's section with what it left to the earlier defaults written out.

    ``validate`` returns the settings that a section results in. Only those that it has itself are converted.
    """
    if not isinstance(written, dict):
        return Converted(written)
    section = deepcopy(written)
    remarks = _remove_ratings(section)
    converted = _check_converted_by_hand(section) if "format" in section else _write_out_defaults(section, validate)
    return Converted(converted.section, (*converted.ignored, *remarks))


def _remove_ratings(section: dict[str, Any]) -> tuple[UnsupportedSetting, ...]:
    """``moodle-rest`` wrote training as competency ratings, which never lapsed and could not be withdrawn."""
    match section:
        case {"lms": {"moodle": dict() as moodle} as lms}:
            removed = {key: moodle.pop(key, None) for key in ("framework", "grade", "evidence_competency")}
            if removed["framework"]:
                _reroute_learning(lms.get("routes"))
                return (_NO_RATINGS,)
    return ()


def _reroute_learning(routes: object) -> None:
    unable = [driver.name for driver in list_drivers() if Capability.LEARNING not in driver.capabilities]
    if isinstance(routes, dict) and routes.get("learning") in unable:
        routes["learning"] = DEFAULT_DRIVER


def _write_out_defaults(written: dict[str, Any], validate: Validator) -> Converted:
    section = {"format": 2, "mode": "live"} | written
    version = str(section.get("defaults", _VERSIONS_OF_DEFAULTS[0]))
    if version in _VERSIONS_OF_DEFAULTS:
        section.pop("defaults", None)
    _convert_alerts(section)
    _name_endless_periods(section.get("mappings"))
    match section:
        case {"lms": {"plugin": {"assign": None}}}:
            _remove_key(section, "lms.plugin.assign")
    try:
        trust = validate(section)
    except ValidationError:
        return Converted(section)
    is_unlisted = version != "0.6" and "mappings" in section and "for_esr" not in section
    if is_unlisted and (local := _list_possibly_local(trust)):
        section["for_esr"] = local
    # Services used to start with these settings, which did nothing.
    ignored = tuple(find_unsupported_settings(trust))
    for setting in ignored:
        _remove_key(section, setting.key)
    return Converted(section, ignored)


def _name_endless_periods(mappings: object) -> None:
    """An own period that was left out meant that the training never expires."""
    for row in mappings if isinstance(mappings, list) else ():
        if isinstance(row, dict) and row.get("expiry") == "local" and not row.get("period"):
            row["expiry"] = "never"


def convert_console(written: object) -> Converted:
    """Return the section ``console`` without the keys and values that have gone."""
    if not isinstance(written, dict):
        return Converted(written)
    section = deepcopy(written)
    _convert_alerts(section)
    if str(section.pop(_SHARED_TOKEN_KEY, False)).lower() in ("false", "no", "off"):
        return Converted(section)
    advice = "Give each script its own token (docs/reference/access.md), and remove this setting."
    return Converted(section, (UnsupportedSetting(_SHARED_TOKEN_KEY, "the shared token makes no decisions", advice),))


def _check_converted_by_hand(written: dict[str, Any]) -> Converted:
    """Someone who adds ``format`` to a file may miss what else that needs."""
    remarks = []
    if "mode" not in written:
        advice = "Write 'mode: plan', or 'mode: live' for a trust that was live without this key."
        remarks.append(UnsupportedSetting("format", "there is no 'mode', so the trust is in plan mode", advice))
    if "defaults" in written:
        advice = "Remove it, and see 'The format' in docs/reference/configuration.md."
        remarks.append(UnsupportedSetting("defaults", "this has no effect", advice))
    return Converted({key: value for key, value in written.items() if key != "defaults"}, tuple(remarks))


def _list_possibly_local(trust: TrustConfig) -> list[str]:
    """Every mapped competence went to ESR. Only ESR's data shows whether an ID is that of a national one."""
    read_name = trust.base_framework.read_name
    rows = [row for row in trust.mappings if row.competence_id or not read_name(row.competence)]
    return list(dict.fromkeys(row.competence_reference for row in rows))


def _convert_alerts(section: dict[str, Any]) -> None:
    for channel in _list_channels(section):
        if isinstance(channel.get("alerts"), list):
            kept = [kind for kind in channel["alerts"] if kind not in _REMOVED_ALERTS]
            implied = [later for kind, kinds in _IMPLIED_ALERTS.items() if kind in kept for later in kinds]
            channel["alerts"] = kept + [kind for kind in dict.fromkeys(implied) if kind not in kept]


def _list_channels(section: dict[str, Any]) -> Iterator[dict[str, Any]]:
    channels = section.get("notify")
    if isinstance(channels, list):
        yield from (channel for channel in channels if isinstance(channel, dict))


def _remove_key(section: dict[str, Any], dotted_key: str) -> None:
    *parents, key = dotted_key.split(".")
    for name in parents:
        section = section[name]
    del section[key]
