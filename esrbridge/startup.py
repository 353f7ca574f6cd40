"""Makes a command's imports cheaper. They take most of a short command's time."""

import atexit
import dataclasses
import gc
import os
import sys
from collections.abc import Callable
from functools import cached_property, partial
from importlib import import_module
from types import ModuleType
from typing import Any, Final

ALLOCATIONS_BEFORE_FIRST_COLLECTION: Final = 500_000
ALLOCATIONS_PER_COLLECTION: Final = 20_000
"""At Python's default, the garbage collector scans a batch's objects many times while they are still in use."""

UNUSED_MODULES: Final = (
    "sqlalchemy.ext.asyncio.scoping",
    "sqlalchemy.ext.asyncio.session",
    "rich.pretty",
    "rich.scope",
    "rich.traceback",
)
"""Libraries import names from these that we do not use. The first two load the whole ORM."""

Method = Callable[..., Any]


def speed_up_imports() -> None:
    """Change the interpreter's settings for a process that has not imported the bridge's modules yet."""
    _postpone_garbage_collection()
    defer_dataclass_methods()
    for name in UNUSED_MODULES:
        sys.modules.setdefault(name, DeferredModule(name))
    os.environ.setdefault("PYDANTIC_DISABLE_PLUGINS", "1")  # the search reads every installed package's metadata


def _postpone_garbage_collection() -> None:
    """Otherwise a quarter of the time goes on looking for garbage among the imported modules."""

    def freeze_imports(*_: object) -> None:
        gc.callbacks.remove(freeze_imports)
        gc.freeze()
        gc.set_threshold(ALLOCATIONS_PER_COLLECTION)

    gc.set_threshold(ALLOCATIONS_BEFORE_FIRST_COLLECTION)
    gc.callbacks.append(freeze_imports)
    atexit.register(gc.freeze)


def defer_dataclass_methods() -> None:
    """Compile each generated method of a dataclass when it is first used, instead of on import.

    A command imports thousands and calls few. This replaces a private function of Python 3.11 and 3.12. Later versions
    compile a class's methods together, and are left alone.
    """
    create: Method | None = getattr(dataclasses, "_create_fn", None)
    if create is None:
        return

    def create_later(name: str, *arguments: object, **options: object) -> "_DeferredMethod":
        return _DeferredMethod(name, partial(create, name, *arguments, **options))

    vars(dataclasses)["_create_fn"] = create_later


class _DeferredMethod:
    """Stands in for a method until it is looked up, and then replaces itself."""

    def __init__(self, name: str, compile_method: Callable[[], Method]) -> None:
        self.__name__ = name
        self._compile_method = compile_method

    @cached_property
    def _method(self) -> Method:
        return self._compile_method()

    def __call__(self, instance: object) -> object:
        """Call the method directly, as the wrapper does that ``dataclasses`` puts around ``__repr__``."""
        return self._method(instance)

    def __get__(self, instance: object, owner: type) -> object:
        for base in owner.__mro__:
            if vars(base).get(self.__name__) is self:
                self._method.__qualname__ = f"{base.__qualname__}.{self.__name__}"
                setattr(base, self.__name__, self._method)
        return self._method.__get__(instance, owner)


class DeferredModule(ModuleType):
    """Stands in for a module, which is imported only if one of its names is called or asked for an attribute."""

    def __getattr__(self, name: str) -> object:
        if name.startswith("__"):
            raise AttributeError(name)
        return _DeferredName(self.__name__, name)


class _DeferredName:
    def __init__(self, module: str, name: str) -> None:
        self._module = module
        self._name = name

    def __call__(self, *arguments: object, **options: object) -> object:
        return self._load()(*arguments, **options)

    def __getattr__(self, attribute: str) -> object:
        return getattr(self._load(), attribute)

    def _load(self) -> Any:  # noqa: ANN401 - whatever the library defines
        if isinstance(sys.modules[self._module], DeferredModule):
            del sys.modules[self._module]
        return getattr(import_module(self._module), self._name)
