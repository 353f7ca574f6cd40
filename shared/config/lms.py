"""The ``lms`` section of a trust in ``bridge.yaml``: LMS connection details and driver selection.

Driver names and product-specific sections come from ``shared.lms.registry``.
"""

from collections.abc import Collection, Iterator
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
    _ProductSettings = SiteSettings  # hides product-specific sections from generic code
else:
    DriverName = Literal[tuple(driver.name for driver in list_drivers())]
    _ProductSettings = create_model(
        "ProductSettings",
        # Reversed, because pydantic lists the fields of the last base first.
        __base__=tuple(product.settings for product in reversed(PRODUCTS) if product.settings is not SiteSettings),
    )


class Routes(Section):
    """Overrides ``lms.driver`` for individual kinds of data."""

    accounts: DriverName | None = None
    """The driver for accounts. Defaults to ``lms.driver``, or ``totara-graphql`` for ``totara-plugin``."""
    jobs: DriverName | None = None
    """The driver for job assignments, organisations and positions. It has the same default as ``accounts``."""
    learning: DriverName | None = None
    """The driver for completions and evidence. Defaults to ``lms.driver``."""


class _DriverChoice(Section):
    driver: DriverName = DEFAULT_DRIVER
    """How the bridge writes to the LMS. ``files`` writes operations into the folder ``to-lms``."""
    routes: Routes = Routes()
    """Other drivers for individual kinds of data."""


class LmsSettings(_ProductSettings, _DriverChoice):
    """A trust's learning management system and its connection details."""

    connection: Connection = Connection()
    """The connection used to collect completion files and deliver files to the LMS."""
    completions_profile: str = "esrbridge-completions"
    """The completion file format: a built-in profile name, or a profile path relative to ``bridge.yaml``.

    Built in: ``esrbridge-completions``, ``totara-certification-report`` and ``totara-certification-history``.
    """
    file_profiles: dict[str, str] = Field(default={})
    """Maps file name patterns to profiles, such as ``{"History*.csv": totara-certification-history}``.

    The first match is used.
    """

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
        """The name of the driver that handles accounts."""
        return self.routes.accounts or get_driver(self.driver).companion or self.driver

    @property
    def jobs_driver(self) -> str | None:
        """The name of the driver for job assignments and hierarchies, or None if the LMS does not support them."""
        default = self.accounts_driver if get_driver(self.driver).companion else self.driver
        return self.routes.jobs or (default if _can(default, Capability.JOBS) else None)

    @property
    def learning_driver(self) -> str:
        """The name of the driver for completions and evidence.

        Falls back to files if ``driver`` cannot write them.
        """
        return self.routes.learning or (self.driver if _can(self.driver, Capability.LEARNING) else DEFAULT_DRIVER)

    @property
    def routing(self) -> Routing:
        """The drivers selected for accounts, jobs and learning."""
        return Routing(self.accounts_driver, self.jobs_driver, self.learning_driver)

    @property
    def drivers(self) -> set[str]:
        """The names of all drivers in use."""
        return self.routing.drivers

    @property
    def accounts_capabilities(self) -> Capability:
        """The capabilities of the accounts driver."""
        return get_driver(self.accounts_driver).capabilities

    @property
    def stores_links(self) -> bool:
        """Whether the site has a plugin, which finds an account by its link whatever its idnumber."""
        return any(Capability.LINKS in get_driver(name).capabilities for name in self.drivers)

    @property
    def learning_capabilities(self) -> Capability:
        """The capabilities of the learning driver."""
        return get_driver(self.learning_driver).capabilities

    @property
    def imports_accounts(self) -> bool:
        """Whether accounts are created by an import and confirmed later by its log."""
        return get_driver(self.accounts_driver).reports_accounts_later(self)

    @property
    def rows(self) -> int:
        """The number of accounts or jobs to process per sync pass."""
        return self.batch or get_driver(self.accounts_driver).get_batch_size(self)

    @property
    def learning_rows(self) -> int:
        """The number of completions and evidence items to process per sync pass."""
        return self.batch or get_driver(self.learning_driver).get_batch_size(self)

    @property
    def named_secret_files(self) -> list[Path]:
        """All secret files configured for the site's API, including any that no driver uses."""
        return list(_find_paths(self))

    def list_secret_files(self) -> dict[str, Path | None]:
        """Return the secret files used by the trust's drivers and feeds, keyed by setting name under ``lms``."""
        files = [driver.list_secret_files(self) for driver in self._list_drivers()]
        files += [feed.list_secret_files(self) for feed in list_feeds() if feed.is_enabled(self, self.routing)]
        return {key: path for by_key in files for key, path in by_key.items()}

    def list_connections(self) -> dict[str, Connection]:
        """Return the file connections in use, keyed by setting name under ``lms``."""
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


def list_other_products_keys(drivers: Collection[object], written: Collection[str]) -> set[str]:
    """Return the keys under ``lms`` of the products for which a trust has no driver, and has written no key."""
    others: set[str] = set()
    for product in PRODUCTS:
        keys = product.settings.model_fields.keys() - SiteSettings.model_fields.keys()
        if keys.isdisjoint(written) and not any(driver.name in drivers for driver in product.drivers):
            others |= keys
    return others


def _can(driver: str, capability: Capability) -> bool:
    return capability in get_driver(driver).capabilities


def _find_paths(section: BaseModel) -> Iterator[Path]:
    for _, value in section:
        if isinstance(value, Path):
            yield value
        elif isinstance(value, Section):
            yield from _find_paths(value)


def _resolve_paths(section: ModelT, folder: Path) -> ModelT:
    """Return a copy of ``section`` with all paths recursively resolved against ``folder``."""
    resolved: dict[str, object] = {}
    for name, value in section:
        if isinstance(value, Path):
            resolved[name] = folder / value
        elif isinstance(value, BaseModel):
            resolved[name] = _resolve_paths(value, folder)
    return section.model_copy(update=resolved)


def _resolve_profile(folder: Path, profile: str) -> str:
    """Resolve a profile path against ``folder``. Built-in profile names are returned unchanged."""
    return str(folder / profile) if profile.endswith((".yaml", ".yml")) else profile
