"""Simulated LMS sites for a whole bridge."""

from contextlib import contextmanager

import pytest

from sandbox.moodle import http as moodle_http
from sandbox.moodle.schema import TOKEN
from sandbox.products import KNOWN_USER_IDNUMBER, create_moodle_site, create_totara_site
from sandbox.totara import http as totara_http
from shared.lms.products.moodle import listing
from tests.support.serving import serve_app


def end_moodle_listings_early(patch: pytest.MonkeyPatch):
    """A simulated site's IDs have no gaps, so a listing need not ask for ten more pages of them."""
    patch.setattr(listing, "MAX_ID_GAP", 100)


@contextmanager
def open_moodle(folder):
    site = create_moodle_site(folder / "moodle.sqlite")
    (folder / "token").write_text(TOKEN)
    with serve_app(moodle_http.create_app(site)) as url:
        lms = {
            "driver": "moodle-rest",
            "url": url,
            "token_file": folder / "token",
            "moodle": {"known_user": KNOWN_USER_IDNUMBER},
        }
        yield lms, site.accounts


@contextmanager
def open_totara(folder):
    site = create_totara_site(folder / "totara.sqlite")
    (folder / "secret").write_text(site.settings.client_secret)
    client = {"client_id": site.settings.client_id, "client_secret_file": folder / "secret"}
    with serve_app(totara_http.create_app(site)) as url:
        yield {"driver": "totara-graphql", "url": url, "graphql": client}, site.users
