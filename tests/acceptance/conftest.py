import pytest

from tests.acceptance.trust import open_trust


@pytest.fixture
def trust(tmp_path):
    with open_trust(tmp_path) as opened:
        yield opened
