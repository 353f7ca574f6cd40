"""What an unset ``lms.plugin.assign`` means depends on what the trust had recorded when this release first ran."""

import pytest

from services.outbound.sync.assignments import apply_earlier_default
from tests.service.outbound.bench import VPD
from tests.support.features import find_issues
from tests.support.outbound.corrections import EARLY, achieved, set_up
from tests.support.trust_settings import build_trust_config

SITE = {"url": "https://lms.trust.example", "graphql": {"client_id": "bridge", "client_secret_file": "secret"}}


def configure(learning="totara-plugin", assign=None):
    lms = SITE | {"driver": "totara-graphql", "routes": {"learning": learning}, "plugin": {"assign": assign}}
    return build_trust_config({"vpd": VPD, "lms": lms})


async def record_training(outbound):
    await set_up(outbound)
    await outbound.handle_events(achieved(1, EARLY))
    await outbound.reconcile()


async def observe(outbound, trust):
    """Return the setting that the driver gets, and the trust's issues."""
    settings = await apply_earlier_default(outbound.work.engine, trust)
    async with outbound.work.engine.connect() as connection:
        issues = await find_issues("outbound", connection, [trust], outbound.clock.now())
    return settings.lms.plugin.assign, [issue.what for issue in issues]


@pytest.mark.parametrize(
    ("earlier_driver", "expected"), [("totara-completion-upload", (True, ["training-assigns"])), ("files", (None, []))]
)
async def test_trust_that_moves_to_the_plugin_assigns_if_it_did_until_it_chooses(bench, earlier_driver, expected):
    async with bench() as outbound:
        await record_training(outbound)
        assert await observe(outbound, configure(earlier_driver)) == (None, [])
        assert await observe(outbound, configure()) == expected
        for choice in (True, False):
            assert await observe(outbound, configure(assign=choice)) == (choice, [])


async def test_new_trust_does_not_start_to_assign_once_it_has_recorded_training(bench):
    async with bench() as outbound:
        await observe(outbound, configure())
        await record_training(outbound)
        assert await observe(outbound, configure()) == (None, [])
