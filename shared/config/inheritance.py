"""Adds the settings for all trusts to one trust's own. It works on plain YAML, which is validated afterwards."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from pydantic import ValidationError

from shared.common.config_types.connections import TRANSPORTS_BY_SETTING, Connection
from shared.config.accounts import AccountPolicy
from shared.config.bridge import TrustConfig
from shared.config.keys import Key, Origin, find_section, flatten, with_value, without_value
from shared.config.lms import LmsSettings, list_other_products_keys
from shared.config.unsupported import find_unsupported_settings
from shared.lms.registry import DEFAULT_DRIVER

FRAMEWORK_KEY: Final = ("framework",)
HOLIDAYS_KEY: Final = ("calendar", "extra_holidays")
DRIVER_KEY: Final = ("lms", "driver")

_SERVER: Final = ("transport", "host", "port", "host_key", "host_key_file", "ca_file")
"""The keys of a connection that describe one server."""

_ALTERNATIVES: Final = {
    "leavers_days": "keep_leavers",
    "keep_leavers": "leavers_days",
    "host_key": "host_key_file",
    "host_key_file": "host_key",
}
"""Keys of one section that answer the same question, so that a trust's answer in either replaces the shared one."""

Values = Mapping[Key, Any]


@dataclass(frozen=True, slots=True)
class Inherited:
    """A trust's section with the shared values that it takes. Any other is overridden, or does not suit it."""

    section: Any = None
    origins: Mapping[Key, Origin] = field(default_factory=dict)
    """For the values that it takes."""
    overridden: frozenset[Key] = frozenset()


def inherit(shared: Values, written: object) -> Inherited:
    """Return a trust's section with each shared value that it does not set itself and that suits it.

    A trust that writes null for a shared value gets the built-in one.
    """
    if not shared or not isinstance(written, dict):
        return Inherited(written)
    own = flatten(TrustConfig, written)
    section = written
    origins: dict[Key, Origin] = {}
    overridden: set[Key] = set()
    for key, value in shared.items():
        if key in own and own[key] is None:
            section = without_value(section, key)
            overridden.add(key)
        elif key == FRAMEWORK_KEY and own.get(key):  # the trust's file extends the shared one
            origins[key] = Origin.BOTH
        elif key == HOLIDAYS_KEY and own.get(key) and isinstance(own[key], list):
            section = with_value(section, key, [*own[key], *value])
            origins[key] = Origin.BOTH
        elif _is_overridden(key, own):
            overridden.add(key)
        elif _suits(key, shared, own):
            section = with_value(section, key, value)
            origins[key] = Origin.ALL_TRUSTS
    if any(key[0] == "accounts" for key in origins):
        for key in origins.keys() & set(list_unsupported(section)):
            section = without_value(section, key)
            del origins[key]
    return Inherited(section, origins, frozenset(overridden))


def _is_overridden(key: Key, own: Values) -> bool:
    if key in (FRAMEWORK_KEY, HOLIDAYS_KEY) and own.get(key) in ("", []):  # these are added to, never replaced
        return False
    if any(key[:depth] in own for depth in range(1, len(key) + 1)):  # also by a value in place of its section
        return True
    alternative = _ALTERNATIVES.get(key[-1])
    return alternative is not None and own.get((*key[:-1], alternative)) is not None


def _suits(key: Key, shared: Values, own: Values) -> bool:
    if key[0] == "lms" and not _suits_lms(key, shared, own):
        return False
    if find_section(TrustConfig, key[:-1]) is Connection:
        return _suits_connection(key[-1], _select(shared, key[:-1]), _select(own, key[:-1]))
    return True


def _suits_lms(key: Key, shared: Values, own: Values) -> bool:
    shared_driver = shared.get(DRIVER_KEY, DEFAULT_DRIVER)
    driver = own.get(DRIVER_KEY, shared_driver) or DEFAULT_DRIVER
    if key[1] == "routes":  # they are exceptions to one driver
        return bool(driver == shared_driver)
    routes = _select(shared, ("lms", "routes")) if driver == shared_driver else {}
    routes |= _select(own, ("lms", "routes"))
    return key[1] not in list_other_products_keys([driver, *routes.values()], _select(own, ("lms",)))


def _suits_connection(name: str, shared: Mapping[str, Any], own: Mapping[str, Any]) -> bool:
    """A trust has a connection if it has a login or a folder. The shared server is for those that name no other."""
    if not own.get("user"):
        return bool(own.get("path")) and name not in _SERVER
    has_other_server = "host" in own and "host" in shared and own["host"] != shared["host"]
    has_other_transport = "transport" in own and "transport" in shared and own["transport"] != shared["transport"]
    if name in _SERVER and name != "transport" and has_other_server:
        return False
    if name == "port" and has_other_transport:
        return False
    transport = own.get("transport", shared.get("transport"))
    return name not in TRANSPORTS_BY_SETTING or transport in TRANSPORTS_BY_SETTING[name]


def _select(values: Values, section: Key) -> dict[str, Any]:
    """Return the values in a section, by the name that follows it."""
    depth = len(section)
    return {key[depth]: value for key, value in values.items() if key[:depth] == section and key[depth:]}


def list_unsupported(section: Mapping[str, Any]) -> Iterator[Key]:
    """Yield the settings that the trust's drivers cannot honour."""
    try:
        lms = LmsSettings.model_validate(section.get("lms", {}))
        accounts = AccountPolicy.model_validate(section.get("accounts", {}))
    except ValidationError:
        return  # validating the trust reports why
    if lms.jobs_driver is None:
        yield ("accounts", "hierarchies")
    for setting in find_unsupported_settings(TrustConfig.model_construct(vpd="", lms=lms, accounts=accounts)):
        yield tuple(setting.key.split("."))
