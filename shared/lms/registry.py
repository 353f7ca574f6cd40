"""The LMS products that the bridge supports. To add one, see ``docs/development/adding-an-lms.md``."""

from typing import Any, Final

from shared.lms.product import Driver, Feed, Product
from shared.lms.products.files.product import Files, FolderDriver
from shared.lms.products.moodle.product import Moodle
from shared.lms.products.sandbox.product import Sandbox
from shared.lms.products.totara.product import Totara

PRODUCTS: Final[list[Product]] = [Files(), Sandbox(), Totara(), Moodle()]
"""``shared.config`` builds the schema of ``lms`` from this list when it is imported."""

DEFAULT_DRIVER: Final = FolderDriver.name
"""Used when a trust configures no driver, and for completions if its driver does not handle them."""


def list_drivers() -> list[Driver[Any]]:
    """Return the drivers of all products."""
    return [driver for product in PRODUCTS for driver in product.drivers]


def get_driver(name: str) -> Driver[Any]:
    """Return the driver with this name. Raises KeyError if there is none."""
    return {driver.name: driver for driver in list_drivers()}[name]


def list_feeds() -> list[Feed[Any]]:
    """Return the feeds of all products."""
    return [feed for product in PRODUCTS for feed in product.feeds]
