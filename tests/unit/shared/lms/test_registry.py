"""Products are declared consistently, and nothing outside them depends on which ones exist."""

import ast
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from shared.config.lms import LmsSettings
from shared.lms.product import FeedContent
from shared.lms.registry import DEFAULT_DRIVER, PRODUCTS, list_drivers, list_feeds
from shared.lms.settings import SiteSettings

ROOT = Path(__file__).parents[4]
PRODUCTS_FOLDER = ROOT / "shared" / "lms" / "products"
PRODUCT_KEYS = [
    key for product in PRODUCTS for key in product.settings.model_fields if key not in SiteSettings.model_fields
]
DRIVER_ATTRIBUTES = {"driver", "drivers", "accounts_driver", "jobs_driver", "learning_driver"}

KNOWS_THE_SANDBOX = ROOT / "esrbridge" / "lms.py"
"""Runs the sandbox LMS in the bridge's own process."""


def find_driver_names(source: str) -> Iterator[int]:
    """Yield the lines that spell a driver's name or compare a trust's driver with something."""
    names = {driver.name for driver in list_drivers()} - {DEFAULT_DRIVER}  # "files" has many other meanings
    if not any(word in source for word in names | DRIVER_ATTRIBUTES):  # parsing every module takes seconds
        return
    tree = ast.parse(source)
    written_as_settings = [
        value
        for node in ast.walk(tree)
        if isinstance(node, ast.Dict)
        for key, value in zip(node.keys, node.values, strict=True)
        if getattr(key, "value", None) == "driver"
    ]
    for node in ast.walk(tree):
        if isinstance(node, ast.Constant) and node.value in names and node not in written_as_settings:
            yield node.lineno
        if isinstance(node, ast.Compare) and not isinstance(node.ops[0], ast.Is | ast.IsNot):
            sides = (node.left, *node.comparators)
            yield from (side.lineno for side in sides if getattr(side, "attr", "") in DRIVER_ATTRIBUTES)


@pytest.mark.parametrize("source", ['x = {"moodle-rest"}', 'lms.accounts_driver == "files"', "name in lms.drivers"])
def test_the_guard_recognises_a_dependency_on_a_driver(source: str) -> None:
    assert list(find_driver_names(source)) == [1]


def test_only_products_name_a_driver_or_branch_on_one() -> None:
    paths = [path for package in ("esrbridge", "services", "shared") for path in (ROOT / package).rglob("*.py")]
    offenders = [
        f"{path.relative_to(ROOT)}:{line}"
        for path in paths
        if not path.is_relative_to(PRODUCTS_FOLDER) and path != KNOWS_THE_SANDBOX
        for line in find_driver_names(path.read_text("utf-8"))
    ]
    assert offenders == [], "ask for a capability instead"


def test_every_product_package_is_registered_under_its_name() -> None:
    packages = [path.parent.name for path in PRODUCTS_FOLDER.glob("*/__init__.py")]
    assert sorted(product.name for product in PRODUCTS) == sorted(packages)


def test_no_two_products_share_a_name_or_a_key() -> None:
    for names in ([driver.name for driver in list_drivers()], [feed.name for feed in list_feeds()], PRODUCT_KEYS):
        assert len(set(names)) == len(names)
    assert set(PRODUCT_KEYS) <= set(LmsSettings.model_fields)


def test_the_files_of_each_feed_can_be_recognised() -> None:
    """An index of ``ingest.files`` lists the prefixes that do not start with ``api-``; another needs a migration."""
    prefixes = []
    for product in PRODUCTS:
        for feed in product.feeds:
            assert FeedContent.COMPLETIONS | FeedContent.STATUSES not in feed.reads
            if feed.reads & (FeedContent.COMPLETIONS | FeedContent.STATUSES):
                assert feed.file_prefix.startswith(f"api-{product.name}-") or feed.file_prefix == "moodle-"
                prefixes.append(feed.file_prefix)
    assert len(set(prefixes)) == len(prefixes)


def test_loading_the_configuration_imports_only_declarations() -> None:
    code = "import sys, shared.config; print(*sys.modules)"
    modules = subprocess.check_output([sys.executable, "-c", code], cwd=ROOT, text=True).split()
    assert not {"httpx2", "sqlalchemy", "shared.lms.writer_port", "shared.lms.reader_port"} & set(modules)
    in_products = {name.split(".", 4)[4] for name in modules if name.startswith("shared.lms.") and name.count(".") > 3}
    assert in_products == {"product", "settings"}


def test_a_token_is_checked_when_it_is_used_beside_another_secret() -> None:
    settings = LmsSettings(
        driver="totara-graphql",
        routes={"learning": "sandbox"},
        url="https://lms.example",
        token_file="token",
        graphql={"client_id": "bridge", "client_secret_file": "secret"},
    )
    assert settings.list_secret_files() == {"token_file": Path("token"), "graphql.client_secret_file": Path("secret")}
