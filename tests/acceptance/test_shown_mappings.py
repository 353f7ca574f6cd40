"""The LMS is told the mappings, so that its own pages can show them."""

import json

import pytest

from sandbox import database, plugin_mappings
from tests.acceptance.trust import FIRE
from tests.support.acceptance.catalogue import assign, replace, settle

pytestmark = pytest.mark.own_bridge

CONSOLE = "https://bridge.trust.example"


def read_list(trust):
    """Return the list that the plugin holds for a trust, or None."""
    if trust.lms.is_real:
        query = "SELECT value FROM {config_plugins} WHERE plugin = 'local_esrbridge' AND name LIKE :'name'"
        content = "".join(row["value"] for row in trust.lms.select(query, name=f"mappings_{trust.vpd}%"))
    else:
        path = trust.lms.totara.path if hasattr(trust.lms, "totara") else trust.lms._state
        with database.transaction(path) as db:
            content = plugin_mappings.load_list(db, f"{trust.vpd}-")
    return json.loads(content) if content else None


def list_shown(trust):
    """Return each mapping's title and direction, and whether it names an entry of the LMS."""
    return {row["key"]: (row["title"], row["direction"], row["id"] > 0) for row in read_list(trust)["mappings"]}


def test_each_live_trust_has_its_own_list_which_follows_its_mappings_and_a_restore(trust):
    trust.console_settings["address"] = CONSOLE
    planning = trust.add_trust("902")
    planning.settings["mode"] = "plan"
    trust.employ(), planning.employ()
    trust.run_nights(2)
    first = read_list(trust)
    assert first["console"] == f"{CONSOLE}/trusts/{trust.vpd}/mappings"
    assert list_shown(trust)["FIRE"] == ("Fire Safety (2 years)", "both", True)
    assert read_list(planning) is None
    backup = trust.lms.back_up()

    trust.lms.change_idnumber("FIRE", "FIRE-2")
    trust.apply_mappings(mappings=[{"competence_id": FIRE, "certification": "FIRE", "direction": "to-lms"}])
    planning.settings["mode"] = "live"
    trust.run_nights()
    assert list_shown(trust) == {"FIRE": ("Fire Safety (2 years)", "to-lms", True)}
    assert read_list(planning)["mappings"] == first["mappings"]

    changed = read_list(trust)
    trust.lms.restore(backup)
    assert read_list(trust) == first
    trust.run_nights()
    assert read_list(trust) == changed


def list_states(trust, key):
    return {(row["state"], *row["successors"]) for row in read_list(trust)["mappings"] if row["key"] == key}


def test_the_lms_hears_of_a_question_on_the_night_that_it_is_asked_and_then_of_its_answer(trust):
    people = [trust.employ() for _ in range(3)]
    for person in people:
        trust.esr.add(person, FIRE, trust.ago(100))
    trust.run_nights()
    assign(trust, people, "FIRE")
    trust.run_nights()
    assert read_list(trust)["questions"] == []

    trust.lms.add_certification("C0412", 2, name="Fire Safety 2027")
    replace(trust, people, "FIRE", "C0412")
    trust.lms.hide("FIRE")
    trust.run_nights()
    (question,) = read_list(trust)["questions"]
    assert question["text"].startswith("'Fire Safety 2027' (C0412) is not mapped, and seems to replace 'FIRE")
    assert question["text"].endswith(". 3 people would repeat training.")

    settle(trust, "C0412 replaces")
    trust.run_nights()
    shown = read_list(trust)
    assert sorted(question["ids"]) == sorted({row["id"] for row in shown["mappings"] if "Fire" in row["title"]})
    assert (shown["questions"], list_states(trust, "FIRE")) == ([], {("replaced", "C0412")})
    assert list_states(trust, "C0412") == {("",)}
