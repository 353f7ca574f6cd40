"""The running console sends notifications, and reports the channels that fail."""

import json

from services.console.peers import SERVICES as PEERS
from tests.service.harness import listening, running
from tests.support.notifications import run_mail_server, run_receiver
from tests.support.trust_settings import build_bridge_config
from tests.support.waiting import eventually

GOOD, BAD, HOST = "colleague@trust.example", "gone@trust.example", "ops@host.example"


def format_series(vpd):
    return f'esrbridge_attention{{code="REFUSED",vpd="{vpd}",what="notifications-failing"}} 1.0'


async def test_failing_channels_are_metrics_and_issues_until_a_test_succeeds(
    module_database, passwords, rabbitmq_url, tmp_path, monkeypatch
):
    monkeypatch.setattr("shared.platform.service.metrics_collector.COLLECT_INTERVAL_SECONDS", 0)
    with run_mail_server() as mailbox, run_receiver() as other_services:
        mailbox.replies = dict.fromkeys((BAD, HOST), "550 no such user")
        console = {
            "mail": mailbox.settings,
            "notify": [{"mail": [HOST], "summary": "00:00"}],
            "services": dict.fromkeys(PEERS, f"http://{other_services.host}"),
        }
        trusts = [{"vpd": "991", "notify": [{"mail": [GOOD, BAD], "summary": "00:00"}]}, {"vpd": "992"}]
        config = build_bridge_config({"trusts": trusts, "console": console})
        servers = {"database": module_database, "password": passwords["console"], "broker": rabbitmq_url}
        async with running("console", **servers, files=tmp_path, config=config) as service, listening(service) as url:

            async def read_metrics():
                return (await service.client.get("/metrics")).text

            async def list_needs(vpd):
                needs = (await service.client.get(f"/v1/trusts/{vpd}/needs")).json()["needs_somebody"]
                return [(issue["what"], issue["number"]) for issue in needs]

            await eventually(read_metrics, lambda text: format_series("991") in text and format_series("*") in text)
            assert (await list_needs("991"), await list_needs("992")) == ([("notifications-failing", 1)], [])

            mailbox.replies.clear()
            [result] = json.loads(await url.run("admin notify test", "--hosting"))
            assert result == {"place": "console.notify.0 (mail)", "sent": True, "reason": ""}
            assert format_series("991") in await eventually(read_metrics, lambda text: format_series("*") not in text)
