"""Lists every operation that the contracts declare."""

import pkgutil
from functools import cache
from importlib import import_module

from shared import contracts
from shared.contracts.operation import AnyOperation, Operation


@cache
def list_operations() -> tuple[AnyOperation, ...]:
    """Return the operations, each module's in the order of their declaration. This imports every contract."""
    modules = (
        import_module(f"{contracts.__name__}.{found.name}") for found in pkgutil.iter_modules(contracts.__path__)
    )
    values = (value for module in modules for value in vars(module).values())
    return tuple(dict.fromkeys(value for value in values if isinstance(value, Operation)))
