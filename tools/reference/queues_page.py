"""Generates ``docs/reference/queues.md`` from the topology that the services declare."""

from typing import Final

from shared.messaging import topology
from shared.messaging.topology import Topology
from tools.reference.markdown import format_codes, render_page, render_prose, render_table

_CONTENTS: Final = {
    topology.RECORDS: ("`<entity>.<action>`", "One new or changed record of an ESR file."),
    topology.LMS: ("`<entity>.<action>`", "One completion or certification from the LMS, or one non-staff person."),
    topology.EVENTS: ("`<service>.<Event>`", "Domain [events](events/README.md)."),
    topology.OUTCOMES: ("`<service>.outcomes`", "The outcomes of a file's lines."),
    topology.DEAD: ("`<queue>.dead`", "Dead letters."),
    topology.BUNDLES: ("`<service>.bundles`", "Batches of records from a full file that follows an earlier one."),
}


def render_queues() -> str:
    """Return the page."""
    declared = Topology()
    exchanges = [(f"`{name}`", declared.kind(name), *_CONTENTS[name]) for name in declared.exchanges]
    bindings = [
        (
            f"`{queue.name}`",
            f"`{exchange}`",
            format_codes(key for item in queue.bindings if item.exchange == exchange for key in declared.keys(item)),
        )
        for queue in declared.queues
        for exchange in dict.fromkeys(binding.exchange for binding in queue.bindings)
    ]
    dead = [(f"`{queue.dead}`", f"`{topology.DEAD}`", f"`{queue.dead_key}`") for queue in declared.queues]
    blocks = [
        "[asyncapi.json](../asyncapi.json) describes the messages.",
        "## Exchanges",
        render_prose(
            "All are durable. Each service also declares an unused `<service>.mark`, to detect that the broker lost "
            f"data, and `{topology.INSTALLATION}`, which "
            "[reserves the virtual host](postgresql.md#one-virtual-host-for-each-installation)."
        ),
        render_table(("Exchange", "Type", "Routing key", "Messages"), exchanges),
        render_prose(
            f"The bridge's own queues are bound to `{topology.RECORDS}`, `{topology.LMS}` and `{topology.EVENTS}` "
            f"through `{topology.EVENT_FILTER}` and `{topology.OWN_EVENTS}`. Messages that they get [in "
            "bundles](../adr/0036-known-records-in-bundles.md#events) "
            f"end in `{topology.BUNDLED_EVENTS}` instead. Bind nothing to these three."
        ),
        "## Queues",
        render_prose(
            "Each is a durable quorum queue, named after the service that consumes it. At "
            f"{declared.queue_length:,} messages it rejects publishers, which wait and retry. RabbitMQ dead-letters a "
            f"message after {topology.DELIVERY_LIMIT} deliveries."
        ),
        render_table(("Queue", "Exchange", "Binding keys"), bindings),
        "## Dead-letter queues",
        f"`console` moves their messages into its database. Each holds up to {topology.DEAD_LENGTH:,}.",
        render_table(("Queue", "Exchange", "Binding key"), dead),
    ]
    return render_page("Exchanges and queues", "`shared/messaging/topology.py`", blocks)
