import pytest

from tests.acceptance.sites import open_simulated_site
from tests.acceptance.trust import open_trust


@pytest.fixture
def trust(tmp_path):
    with open_trust(tmp_path) as opened:
        yield opened


@pytest.fixture
def another_site(trust, tmp_path):
    """A second site for ``trust.add_trust``. It is always a simulated Totara."""
    folder = tmp_path / "another-site"
    folder.mkdir()
    with open_simulated_site(folder, trust.clock) as site:
        yield site
