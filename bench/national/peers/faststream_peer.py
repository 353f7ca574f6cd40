"""The same job with FastStream and the SQLAlchemy ORM, tuned: separate processes, fully concurrent.

``split FILE`` publishes each record, with up to 500 unconfirmed. ``people`` uses a session per record and publishes the
event after the commit. ``desire`` uses a session per event. Up to 100 handlers run at a time.

Unlike the bridge, it does not account for lines, check versions against deletions, derive state from all of a person's
facts, protect events between commit and publish, or recover from a crash without duplicates.
"""

import asyncio
import os
import sys
from pathlib import Path
from typing import Any

from faststream import FastStream
from faststream.rabbit import Channel, QueueType, RabbitBroker, RabbitQueue
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine

from bench.national.peers import models
from bench.national.peers.models import Desired, Fact

RECORDS = "peer.faststream.records"
EVENTS = "peer.faststream.events"
MAX_UNCONFIRMED = 500
CONCURRENCY = 100
CONNECTIONS = 20


def quorum_queue(name: str) -> RabbitQueue:
    return RabbitQueue(name, durable=True, queue_type=QueueType.QUORUM)


def create_session_factory() -> async_sessionmaker[AsyncSession]:
    url = os.environ["PEER_DATABASE_URL"].replace("postgresql://", "postgresql+asyncpg://")
    engine = create_async_engine(url, pool_size=CONNECTIONS, max_overflow=0)
    return async_sessionmaker(engine, expire_on_commit=False)


def create_broker() -> RabbitBroker:
    return RabbitBroker(os.environ["PEER_BROKER_URL"], logger=None, default_channel=Channel(prefetch_count=CONCURRENCY))


async def split(path: Path) -> None:
    """Publish every record of a file; return when all are confirmed."""
    slots = asyncio.Semaphore(MAX_UNCONFIRMED)
    async with create_broker() as broker, asyncio.TaskGroup() as group:
        await broker.declare_queue(quorum_queue(RECORDS))

        async def publish(message: dict[str, Any]) -> None:
            try:
                await broker.publish(message, RECORDS, persist=True)
            finally:
                slots.release()

        for message in models.read_messages(path):
            await slots.acquire()
            group.create_task(publish(message))


def build_people_app() -> FastStream:
    """Build the app that stores records and publishes the resulting events."""
    broker, session = create_broker(), create_session_factory()
    publisher = broker.publisher(quorum_queue(EVENTS), persist=True)

    @broker.subscriber(quorum_queue(RECORDS))
    async def on_record(message: dict[str, Any]) -> None:
        async with session() as open_session, open_session.begin():
            existing = await open_session.get(Fact, (message["entity"], message["key"]))
            if existing is None:
                open_session.add(Fact(**message))
            elif existing.version < message["version"]:
                existing.version, existing.data = message["version"], message["data"]
        event = models.derive_event(message)
        if event is not None:
            await publisher.publish(event)

    return FastStream(broker, logger=None)


def build_desired_state_app() -> FastStream:
    """Build the app that stores the desired state of the LMS."""
    broker, session = create_broker(), create_session_factory()

    @broker.subscriber(quorum_queue(EVENTS))
    async def on_event(event: dict[str, Any]) -> None:
        async with session() as open_session, open_session.begin():
            existing = await open_session.get(Desired, (event["person_id"], event["key"]))
            if existing is None:
                open_session.add(Desired(**event))
            elif existing.version < event["version"]:
                existing.version, existing.data = event["version"], event["data"]

    return FastStream(broker, logger=None)


def main() -> None:
    role = sys.argv[1]
    if role == "split":
        asyncio.run(split(Path(sys.argv[2])))
    else:
        asyncio.run({"people": build_people_app, "desire": build_desired_state_app}[role]().run())


if __name__ == "__main__":
    main()
