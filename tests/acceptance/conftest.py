"""The ``trust`` of a story. Stories that need nothing else share a bridge and its nights: see ``shared_nights.py``."""

import inspect
from functools import partial

import pytest

from tests.acceptance.moodle import real_site as real_moodle
from tests.acceptance.shared_nights import run_stories
from tests.acceptance.sites import open_simulated_site, wants_real_site
from tests.acceptance.trust import open_totara, open_trust

_ERROR = pytest.StashKey[BaseException | None]()


@pytest.fixture
def site_opener():
    """A context manager that takes a folder, and yields an LMS and the story's clock."""
    return open_totara


@pytest.fixture
def site_with_pages(rig):
    if not rig.site.is_real:
        pytest.skip("a simulation has no login pages")
    return rig.site


@pytest.fixture
def trust(request, tmp_path, site_opener):
    if _can_share(request.node):
        yield None  # the story is given its trust when the module's stories run
    else:
        with open_trust(tmp_path, site_opener) as opened:
            yield opened


@pytest.fixture
def another_site(trust, tmp_path):
    """A second site for ``trust.add_trust``. It is always a simulated Totara."""
    folder = tmp_path / "another-site"
    folder.mkdir()
    with open_simulated_site(folder, trust.clock) as site:
        yield site


@pytest.hookimpl(tryfirst=True)
def pytest_pyfunc_call(pyfuncitem):
    """Run all of a module's selected stories when the first is called. Each test then reports its own outcome."""
    if not _can_share(pyfuncitem):
        return None
    if _ERROR not in pyfuncitem.stash:
        items = [item for item in pyfuncitem.session.items if item.path == pyfuncitem.path and _can_share(item)]
        stories = [partial(item.obj, **_get_parameters(item)) for item in items]
        try:
            errors = run_stories(pyfuncitem.funcargs["tmp_path"], pyfuncitem.funcargs["site_opener"], stories)
        except (Exception, pytest.fail.Exception) as error:  # noqa: BLE001 - a night that fails ends every story
            errors = [error] * len(items)
        for item, error in zip(items, errors, strict=True):
            item.stash[_ERROR] = error
    if error := pyfuncitem.stash[_ERROR]:
        raise error
    return True


def _can_share(item):
    """A real site serves one story at a time. Another fixture would be set up for only one of the stories."""
    if wants_real_site() or real_moodle.wants_real_site():
        return False
    if any(item.get_closest_marker(name) for name in ("own_bridge", "usefixtures", "skip", "skipif")):
        return False
    return inspect.signature(item.obj).parameters.keys() - _get_parameters(item).keys() == {"trust"}


def _get_parameters(item):
    return item.callspec.params if hasattr(item, "callspec") else {}
