"""The rule by which a certification gets and keeps its key."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from shared.events import CertificationLink
from shared.lms.catalogue_links import CatalogueKeys, link_entries


def follow(*listings):
    """Return the links after some listings, each written like ``1=FIRE 2=IG``. ``1@5`` was made at another time."""
    links = []
    for listing in listings:
        entries = []
        for word in listing.split():
            identity, idnumber = word.split("=")
            lms_id, _, created = identity.partition("@")
            entries.append(CertificationLink(int(lms_id), int(created or 0), idnumber))
        links = link_entries(links, entries)
    return links


@pytest.mark.parametrize(
    ("listings", "keys"),
    [
        pytest.param(["1=A", "1=B", "1=C"], {1: "A"}, id="renamed twice"),
        pytest.param(["1=A 2=B", "1=B 2=A"], {1: "A", 2: "B"}, id="swapped"),
        pytest.param(["1=A", "", "", "1=B"], {1: "A"}, id="unlisted for a while"),
        pytest.param(["1=A", "1=OLD 2=A"], {1: "A", 2: "A#2"}, id="a copy takes the ID number of a renamed one"),
        pytest.param(["1=A", "1=OLD 2=A", "2=A"], {2: "A#2"}, id="and keeps its own key when that is deleted"),
        pytest.param(["1=A", "2=A"], {2: "A"}, id="a copy takes the ID number of an unlisted one"),
        pytest.param(["1=A", "1=B", "", "2=B"], {2: "A"}, id="even if that had been renamed"),
        pytest.param(["1=A", "1=B", "2=A"], {2: "A"}, id="or takes its first ID number"),
        pytest.param(["1=A", "2=A", "1=OLD 2=A"], {1: "OLD", 2: "A"}, id="a key that was taken over stays taken"),
        pytest.param(["1=A", "", "1=OLD 2=A"], {1: "A", 2: "A#2"}, id="a returning entry goes before a new one"),
        pytest.param(["1=A 2=B", "2=A"], {2: "B"}, id="a known entry takes no other key"),
        pytest.param(["1=A 2=B", "1@5=B 2@5=A"], {1: "B", 2: "A"}, id="a replaced site"),
        pytest.param(["1=A", "1=OLD 2=A", "7=OLD 8=A"], {7: "A", 8: "A#2"}, id="a site that was migrated"),
        pytest.param(["0=A 0=B", "1=B 2=A", "1=C 2=D"], {1: "B", 2: "A"}, id="listed before IDs were known"),
        pytest.param(["2=A 1=A"], {1: "A", 2: "A#2"}, id="duplicates"),
        pytest.param(["1=A 2=A 3=A#2"], {1: "A", 2: "A#2#2", 3: "A#2"}, id="an ID number like a key"),
    ],
)
def test_keys(listings, keys):
    assert CatalogueKeys(follow(*listings)).by_id == keys


@given(st.lists(st.dictionaries(st.integers(1, 4), st.sampled_from("ABC")), min_size=2, max_size=8))
def test_keys_are_unique_and_stay_while_an_entry_is_listed(history):
    listings = [" ".join(f"{lms_id}={idnumber}" for lms_id, idnumber in listing.items()) for listing in history]
    links, before = follow(*listings), CatalogueKeys(follow(*listings[:-1])).by_id
    assert len({link.key for link in links}) == len(links)
    assert all(before.get(lms_id, key) == key for lms_id, key in CatalogueKeys(links).by_id.items())
    assert follow(*listings, listings[-1]) == links


@pytest.mark.parametrize(
    ("listings", "writable"),
    [
        pytest.param(["1=A 2=B", "1=B 2=A"], "AB", id="swapped"),
        pytest.param(["1=A 2=B", "2=A"], "B", id="another has the ID number of a deleted one"),
        pytest.param(["1=A 2=B", "1=A 2=A"], "A", id="a younger one repeats an ID number"),
        pytest.param(["1=A 2=B", "1=B 2=B"], "", id="an older one does"),
    ],
)
def test_write_never_reaches_another_certification(listings, writable):
    keys = CatalogueKeys(follow(*listings))
    assert "".join(filter(keys.can_write, "AB")) == writable
