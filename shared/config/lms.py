"""The section ``lms`` of a trust in ``bridge.yaml``: how its LMS is reached, and which driver does what.

The driver names and the products' own sections come from ``shared.lms.registry``.
"""

from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, Self, TypeVar

from pydantic import BaseModel, Field, create_model, model_validator

from shared.common.config_types.connections import Connection
from shared.lms.product import Capability, Driver
from shared.lms.registry import DEFAULT_DRIVER, PRODUCTS, get_driver, list_drivers, list_feeds
from shared.lms.settings import Routing, Section, SiteSettings

ModelT = TypeVar("ModelT", bound=BaseModel)

if TYPE_CHECKING:
    DriverName = str
    _ProductSettings = SiteSettings  # so that only a product's own code can use its sections
else:
    DriverName = Literal[tuple(driver.name for driver in list_drivers())]
    _ProductSettings = create_model(
        "ProductSettings",
        # Reversed, because pydantic lists the fields of the last base first.
        __base__=tuple(product.settings for product in reversed(PRODUCTS) if product.settings is not SiteSettings),
    )


class Routes(Section):
    """Which driver does what, where it is not ``lms.driver``."""

    accounts: DriverName | None = None
    jobs: DriverName | None = None
    """Job assignments, organisations and positions."""
    learning: DriverName | None = None


class _DriverChoice(Section):
    driver: DriverName = DEFAULT_DRIVER
    routes: Routes = Routes()


class LmsSettings(_ProductSettings, _DriverChoice):
    """Which learning management system a trust has, and how to reach it."""

    connection: Connection = Connection()
    """Where completion files are collected from, and files for the LMS delivered to."""
    completions_profile: str = "esrbridge-completions"
    """The form of its completion files: a built-in profile, or the path of one relative to ``bridge.yaml``."""
    file_profiles: dict[str, str] = Field(default={})
    """Profiles of files whose name is like a pattern (``*`` for anything); the first that fits."""

    @model_validator(mode="after")
    def _validate_drivers(self) -> Self:
        drivers = self._list_drivers()
        for driver in drivers:
            if Capability.NEEDS_URL in driver.capabilities and not self.url:
                raise ValueError(f"driver '{driver.name}' needs 'url'")
        if any(Capability.NEEDS_TLS in driver.capabilities for driver in drivers) and not self.has_private_url:
            raise ValueError("'url' must start with https, because personal data is sent to it")
        for driver in drivers:
            driver.validate(self)
        return self

    @model_validator(mode="after")
    def _validate_routes(self) -> Self:
        if not _can(self.accounts_driver, Capability.ACCOUNTS):
            raise ValueError(
                f"driver '{self.accounts_driver}' does not manage accounts. Set it in 'routes.learning' instead"
            )
        if self.routes.jobs is not None and not _can(self.routes.jobs, Capability.JOBS):
            raise ValueError(f"driver '{self.routes.jobs}' does not support job assignments")
        if self.routes.learning is not None and not _can(self.routes.learning, Capability.LEARNING):
            raise ValueError(f"driver '{self.routes.learning}' does not support completions")
        for product in PRODUCTS:
            product.validate(self, self.routing)
        return self

    @property
    def accounts_driver(self) -> str:
        """The driver of accounts."""
        return self.routes.accounts or get_driver(self.driver).companion or self.driver

    @property
    def jobs_driver(self) -> str | None:
        """The driver of job assignments and hierarchies, or None where the LMS has none."""
        default = self.accounts_driver if get_driver(self.driver).companion else self.driver
        return self.routes.jobs or (default if _can(default, Capability.JOBS) else None)

    @property
    def learning_driver(self) -> str:
        """The driver of completions and evidence. They go to files where ``driver`` does not take them."""
        is_set_up = get_driver(self.driver).is_set_up_for_learning(self)
        return self.routes.learning or (self.driver if is_set_up else DEFAULT_DRIVER)

    @property
    def routing(self) -> Routing:
        """The driver of each part of the work."""
        return Routing(self.accounts_driver, self.jobs_driver, self.learning_driver)

    @property
    def drivers(self) -> set[str]:
        """The names of all drivers in use."""
        return self.routing.drivers

    @property
    def accounts_capabilities(self) -> Capability:
        """The capabilities of the driver of accounts."""
        return get_driver(self.accounts_driver).capabilities

    @property
    def learning_capabilities(self) -> Capability:
        """The capabilities of the driver of completions and evidence."""
        return get_driver(self.learning_driver).capabilities

    @property
    def imports_accounts(self) -> bool:
        """Whether accounts are created by an import whose log reports when they exist."""
        return get_driver(self.accounts_driver).reports_accounts_later(self)

    @property
    def rows(self) -> int:
        """Accounts or jobs in one sync pass."""
        return self.batch or get_driver(self.accounts_driver).get_batch_size(self)

    @property
    def learning_rows(self) -> int:
        """Completions and evidence in one sync pass."""
        return self.batch or get_driver(self.learning_driver).get_batch_size(self)

    @property
    def named_secret_files(self) -> list[Path]:
        """The secret files that the settings name for the site's API, whether or not a driver uses them."""
        return list(_find_paths(self))

    def list_secret_files(self) -> dict[str, Path | None]:
        """Return the secret files that the trust's drivers and feeds read, by their key under ``lms``."""
        files = [driver.list_secret_files(self) for driver in self._list_drivers()]
        files += [feed.list_secret_files(self) for feed in list_feeds() if feed.is_enabled(self, self.routing)]
        return {key: path for by_key in files for key, path in by_key.items()}

    def list_connections(self) -> dict[str, Connection]:
        """Return the file connections in use, by their key under ``lms``."""
        connections = {"connection": self.connection}
        for driver in self._list_drivers():
            connections |= driver.list_connections(self)
        return connections

    def resolve_paths(self, folder: Path) -> Self:
        """Return the settings with relative paths resolved against ``folder``."""
        return _resolve_paths(self, folder).model_copy(
            update={
                "completions_profile": _resolve_profile(folder, self.completions_profile),
                "file_profiles": {name: _resolve_profile(folder, path) for name, path in self.file_profiles.items()},
            }
        )

    def _list_drivers(self) -> list[Driver[Any]]:
        return [get_driver(name) for name in sorted(self.drivers)]


def _can(driver: str, capability: Capability) -> bool:
    return capability in get_driver(driver).capabilities


def _find_paths(section: BaseModel) -> Iterator[Path]:
    for _, value in section:
        if isinstance(value, Path):
            yield value
        elif isinstance(value, Section):
            yield from _find_paths(value)


def _resolve_paths(section: ModelT, folder: Path) -> ModelT:
    """Return a section with every path in it, at any depth, read from ``folder``."""
    resolved: dict[str, object] = {}
    for name, value in section:
        if isinstance(value, Path):
            resolved[name] = folder / value
        elif isinstance(value, BaseModel):
            resolved[name] = _resolve_paths(value, folder)
    return section.model_copy(update=resolved)


def _resolve_profile(folder: Path, profile: str) -> str:
    """Return a built-in profile's name unchanged, and a path as one from ``folder``."""
    return str(folder / profile) if profile.endswith((".yaml", ".yml")) else profile
