"""Lists every operation and command that the contracts declare. This imports every contract."""

import pkgutil
from collections.abc import Iterator
from functools import cache
from importlib import import_module
from types import ModuleType

from shared import contracts
from shared.contracts.command import Command
from shared.contracts.operation import AnyOperation, Operation


@cache
def list_operations() -> tuple[AnyOperation, ...]:
    """Return the operations, each module's in the order of their declaration."""
    values = (value for module in _import_contracts() for value in vars(module).values())
    return tuple(dict.fromkeys(value for value in values if isinstance(value, Operation)))


@cache
def list_commands() -> tuple[Command, ...]:
    """Return the commands in the contracts' ``COMMANDS``."""
    return tuple(command for module in _import_contracts() for command in getattr(module, "COMMANDS", ()))


def _import_contracts() -> Iterator[ModuleType]:
    return (import_module(f"{contracts.__name__}.{found.name}") for found in pkgutil.iter_modules(contracts.__path__))
