import httpx2
import pytest
from starlette.responses import StreamingResponse

from shared.network.service_client import STREAMED
from shared.platform.service.in_process_transport import InProcessTransport


def stream(parts):
    client = httpx2.AsyncClient(transport=InProcessTransport(StreamingResponse(parts)))
    return client.stream("GET", "http://service", extensions={STREAMED: True})


async def test_a_streamed_body_is_made_only_as_fast_as_it_is_read():
    made = []

    async def make_parts():
        for number in range(100):
            made.append(number)
            yield b"x"

    async with stream(make_parts()) as response:
        leads = [len(made) - number async for number in count_parts(response)]
    assert (len(leads), max(leads) < 5) == (100, True)


async def count_parts(response):
    number = 0
    async for _ in response.aiter_bytes():
        number += 1
        yield number


async def test_a_body_that_breaks_off_is_an_error():
    async def make_parts():
        yield b"x"
        raise KeyError

    async with stream(make_parts()) as response:
        with pytest.raises(KeyError):
            await response.aread()
