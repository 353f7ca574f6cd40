"""Reads each service's list of features. The lists hold only names, so any process may read all of them."""

from functools import cache
from importlib import import_module
from importlib.util import find_spec
from types import ModuleType
from typing import Final, NamedTuple

SERVICE_NAMES: Final = ("ingest", "people", "competency", "outbound", "confirmations", "console")


class FeatureList(NamedTuple):
    """The names of a service's modules: the one with its tables, and those that declare a feature."""

    schema: str
    features: tuple[str, ...]


def read_feature_list(service: str) -> FeatureList:
    """Return what a service's ``features`` package lists."""
    package = import_module(f"services.{service}.features")
    return FeatureList(package.SCHEMA, package.FEATURES)


def import_feature_contracts() -> list[ModuleType]:
    """Import the ``contract`` of each feature whose package has one, and nothing else of any service."""
    names = []
    for service in SERVICE_NAMES:
        for feature in read_feature_list(service).features:
            package, _, _ = feature.rpartition(".")
            names.append(f"{package}.contract")
    return [import_module(name) for name in dict.fromkeys(names) if _has_module(name)]


@cache
def _has_module(name: str) -> bool:
    return find_spec(name) is not None
