"""Lists every operation and command that the contracts and sheets declare. This imports every contract."""

import pkgutil
from functools import cache
from importlib import import_module
from types import ModuleType

from shared import contracts, sheets
from shared.common.feature_lists import import_feature_contracts
from shared.contracts.command import Command
from shared.contracts.operation import AnyOperation, Operation


@cache
def list_operations() -> tuple[AnyOperation, ...]:
    """Return the operations, each module's in the order of their declaration."""
    values = (value for module in _import_modules(contracts) for value in vars(module).values())
    return tuple(dict.fromkeys(value for value in values if isinstance(value, Operation)))


@cache
def list_commands() -> tuple[Command, ...]:
    """Return the commands in the ``COMMANDS`` of the contracts and sheets."""
    modules = _import_modules(contracts, sheets)
    return tuple(command for module in modules for command in getattr(module, "COMMANDS", ()))


def _import_modules(*packages: ModuleType) -> list[ModuleType]:
    """Import the packages' modules by file name, which orders help and the reference, and then features' contracts."""
    names: list[str] = []
    for package in packages:
        names += [found.name for found in pkgutil.walk_packages(package.__path__, f"{package.__name__}.")]
    names.sort(key=lambda name: name.rpartition(".")[2])
    return [import_module(name) for name in names] + import_feature_contracts()
