"""A trust prepares before its first file, and has its figures and a current plan on the day that it links accounts."""

import asyncio

import pytest

from esrbridge.embedded import open_bridge
from esrbridge.folder import CONFIG
from esrbridge.local_client import create_local_client
from shared.config import load_config
from shared.contracts.lms.plan import REFRESH_PLAN
from tests.acceptance.established import add_old_account
from tests.acceptance.trust import FIRE
from tests.support.acceptance.plans import WHY, apply


async def refresh_as_the_console_does(trust):
    async with open_bridge(load_config(trust.folder / CONFIG), trust.folder, trust.clock) as bridge:
        await create_local_client(bridge).call(REFRESH_PLAN.at(trust.vpd), who="anna", why="out of date")
        await bridge.until_idle()


def count_required(trust):
    total = trust.run("reports compliance", "--format", "json")["total"]
    return total["valid"], total["required"]


@pytest.mark.own_bridge
def test_early_choices_wait_and_answers_renew_the_figures_and_the_plan(trust, tmp_path):
    certain, doubtful = trust.employ(), trust.employ()
    trust.esr.add(certain, FIRE, trust.ago(100))
    trust.esr.add_employee(trust.ago(5), same_person_as=certain)
    user_ids = [
        add_old_account(trust, certain, email="at.home@home.example"),
        add_old_account(trust, doubtful, first_name="Zed", last_name="Zzyzx"),
    ]
    for user_id in user_ids:
        trust.lms.assign(user_id, "FIRE")
    mappings = trust.settings["mappings"]
    trust.settings |= {"mode": "plan", "mappings": [], "accounts": {"link": {"by": "auto"}}}
    trust.settings["compliance"] = {"esr_requirements": "added"}
    trust.write_settings()

    trust.apply_mappings(mappings=mappings)
    (tmp_path / "source.yaml").write_text("source: lms")
    trust.run("requirements import", tmp_path / "source.yaml", *WHY)
    assert not trust.run("requirements preview", "--json")["after"]["is_known"]
    trust.run("requirements apply", *WHY)
    assert trust.run("requirements check", "--json")["warnings"] == []

    trust.run_nights()
    first = trust.run("go-live plan", "--json")["plan"]
    assert (first["is_outdated"], count_required(trust)) == (False, (1, 1))
    # The linked account gets ESR's address, but no invitation that would replace its password.
    counts = first["counts"]["accounts"]
    assert ("value" in counts, counts.get("email"), counts.get("duplicate")) == (True, None, 1)

    trust.run("accounts link", doubtful, user_ids[1], "--confirm", *WHY)
    asyncio.run(refresh_as_the_console_does(trust))
    refresh = trust.run("go-live status", "--json")["refresh"]
    assert (refresh["replaces"], "link" in refresh["changed"], count_required(trust)) == (first["number"], True, (1, 2))

    # The command line has not shown the refreshed plan, so it must not approve it.
    assert trust.run("go-live apply", "--stage", "accounts", *WHY, code=1)["plan"]["state"] == "stale"
    apply(trust, "accounts")
