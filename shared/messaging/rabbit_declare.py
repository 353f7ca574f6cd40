"""Declares exchanges, queues and bindings on RabbitMQ."""

from shared.messaging.rabbit_link import LinkChannel
from shared.messaging.topology import DEAD, DEAD_LENGTH, DELIVERY_LIMIT, NO_DELIVERY_LIMIT, Topology


async def declare(channel: LinkChannel, topology: Topology) -> None:
    """Declare the topology. Raises ChannelPreconditionFailed if anything exists with different settings."""
    for exchange in topology.exchanges:
        await channel.declare_exchange(exchange, topology.kind(exchange), durable=True)
    for queue in topology.queues:
        dead = await channel.declare_queue(
            queue.dead,
            durable=True,
            arguments={
                "x-queue-type": "quorum",
                "x-max-length": DEAD_LENGTH,
                "x-overflow": "reject-publish",
                "x-delivery-limit": NO_DELIVERY_LIMIT,
            },
        )
        await dead.bind(DEAD, queue.dead_key)
        declared = await channel.declare_queue(
            queue.name,
            durable=True,
            arguments={
                "x-queue-type": "quorum",
                "x-max-length": topology.queue_length,
                # All three settings are needed for lossless dead-lettering. RabbitMQ's defaults can lose messages.
                "x-dead-letter-strategy": "at-least-once",
                "x-overflow": "reject-publish",
                "x-dead-letter-exchange": DEAD,
                "x-dead-letter-routing-key": queue.dead_key,
                "x-delivery-limit": DELIVERY_LIMIT,
            },
        )
        for binding in queue.bindings:
            for key in topology.keys(binding):
                await declared.bind(binding.exchange, key)
