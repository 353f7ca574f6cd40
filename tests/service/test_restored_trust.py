"""Running services drop the messages that would contradict a trust's import."""

from datetime import UTC, datetime, timedelta

from sqlalchemy import text

from shared.common.pause import Pause
from shared.db.engine import make_engine
from shared.messaging.message import Message
from shared.messaging.rabbitmq import RabbitBroker
from shared.messaging.topology import RECORDS
from shared.settings import pauses
from tests.service.harness import running
from tests.support.trust_settings import format_settings
from tests.support.waiting import eventually


async def test_only_messages_from_before_the_end_of_an_import_are_dropped(database, passwords, rabbitmq_url, tmp_path):
    now, hour = datetime.now(UTC), timedelta(hours=1)
    states = {"991": Pause(replaced_at=now), "992": Pause(is_importing=True), "993": Pause(replaced_at=now + hour)}
    cases = {
        "before the import": ("991", now - hour),
        "during the import": ("992", now),
        "after the import": ("991", now),
        "imported by a fast clock": ("993", now),
        "another trust": ("994", now - hour),
    }
    messages = [
        Message(
            exchange=RECORDS,
            type="person.upsert",
            message_id=name,
            vpd=vpd,
            body=b"{}",
            file=name,
            stream="feed",
            file_no=1,
            line=2,
            timestamp=int(at.timestamp()),
        )
        for name, (vpd, at) in cases.items()
    ]
    (tmp_path / "bridge.yaml").write_text(format_settings({"trusts": [{"vpd": vpd} for vpd in range(991, 995)]}))
    admin, broker = make_engine(database, name="test"), RabbitBroker(rabbitmq_url)

    async def list_handled():
        async with admin.connect() as connection:
            return set(await connection.scalars(text("SELECT file FROM people.line_fates")))

    login = {"database": database, "password": passwords["people"], "broker": rabbitmq_url}
    try:
        async with running("people", files=tmp_path, follows=True, **login):
            async with admin.begin() as connection:
                for vpd, pause in states.items():
                    await pauses.save(connection, vpd, pause)
            await broker.start()
            await broker.publish(messages)
            expected = {"after the import", "imported by a fast clock", "another trust"}
            await eventually(list_handled, expected.issubset)
        assert await list_handled() == expected
    finally:
        await broker.stop()
        await admin.dispose()
