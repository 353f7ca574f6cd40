"""A minimal-overhead consumer: one blocking socket, manual frame parsing and batched acknowledgements."""

import sys
import time
from collections.abc import Iterator
from typing import Final

from pamqp import commands, header
from pamqp.common import FieldTable

from bench.raw import CHANNEL, RawClient

PREFETCH: Final = 2_000
ACK_BATCH_SIZE: Final = 250
"""Messages per acknowledgement."""

_METHOD, _HEADER, _BODY = 1, 2, 3
_DELIVER: Final = b"\x00\x3c\x00\x3c"


class RawConsumer(RawClient):
    """A blocking consumer."""

    def drain(self, queue: str, count: int) -> float:
        """Consume and acknowledge ``count`` messages; return the seconds it took."""
        start = time.perf_counter()
        for _ in self._consume(queue, count, {}):
            pass
        self.call(commands.Queue.Declare(queue=queue, passive=True), commands.Queue.DeclareOk)  # every ack arrived
        elapsed = time.perf_counter() - start
        self.close()
        return elapsed

    def stream(self, queue: str, end: bytes) -> Iterator[tuple[str, bytes]]:
        """Yield (message id, body) of the messages of a stream, up to the one whose body is ``end``."""
        for head, body in self._consume(queue, sys.maxsize, {"x-stream-offset": "first"}):
            if body == end:
                break
            content = header.ContentHeader()
            content.unmarshal(head)
            yield content.properties.message_id or "", body
        self.close()

    def _consume(self, queue: str, count: int, arguments: FieldTable) -> Iterator[tuple[bytes, bytes]]:
        self.call(commands.Basic.Qos(prefetch_count=PREFETCH), commands.Basic.QosOk)
        self.call(commands.Basic.Consume(queue=queue, arguments=arguments), commands.Basic.ConsumeOk)
        received, tag, head, body, size = 0, b"", b"", b"", 0
        while received < count:
            kind, _, payload = self._read_frame()
            if kind == _METHOD:
                if payload[:4] != _DELIVER:
                    raise SystemExit("the broker sent another method instead of a delivery")
                after_name = 5 + payload[4]
                tag = payload[after_name : after_name + 8]
                continue
            if kind == _HEADER:
                head, body, size = payload, b"", int.from_bytes(payload[4:12], "big")
            elif kind == _BODY:
                body += payload
            if kind in (_HEADER, _BODY) and len(body) >= size:
                received += 1
                yield head, body
                if received % ACK_BATCH_SIZE == 0 or received == count:
                    self._send(commands.Basic.Ack(int.from_bytes(tag, "big"), multiple=True), CHANNEL)
