"""The limits of what comes in over HTTP: requests to an operation, and other servers' responses."""

import gzip
import json

import httpx2
import pytest
from fastapi import APIRouter, FastAPI
from pydantic import Field

from shared.catalogue import list_operations
from shared.contracts.base import Reason
from shared.contracts.operation import MAX_BODY_BYTES, Operation
from shared.network import limited_client
from shared.network.http_client import create_external_client
from shared.network.tls import describe_failure
from shared.platform.service.routing import handle


class Body(Reason):
    text: str = ""
    people: list[str] = Field(default_factory=list)
    stamps: dict[str, int] = Field(default_factory=dict)


async def post(content=None, query="", **fields):
    router, app = APIRouter(), FastAPI()

    @handle(router, Operation("people", "POST", "/v1/echo", Body, str))
    async def echo(body: Body) -> str:
        return body.why

    app.include_router(router)
    content = content or json.dumps({"who": "sam", "why": "a test"} | fields)
    async with httpx2.AsyncClient(transport=httpx2.ASGITransport(app), base_url="http://people") as client:
        return await client.post(f"/v1/echo?{query}", content=content, headers={"content-type": "application/json"})


async def test_a_body_without_a_length_is_read_no_further_than_the_limit():
    sent = []

    async def send():
        for _ in range(100):
            sent.append(2**20)
            yield b" " * 2**20

    response = await post(send())
    assert (response.status_code, response.json()["detail"]) == (413, "the request must be 10 MiB or smaller")
    assert sum(sent) == MAX_BODY_BYTES + 2**20


REFUSED = {
    "long": (lambda: b" " * (MAX_BODY_BYTES + 1), "10 MiB"),
    "deep": (lambda: b'{"a":' * 41 + b"1" + b"}" * 41, "40 levels"),
    "deep after an escaped quote": (lambda: b'["\\"",' + b"[" * 41, "40 levels"),
    "deep in UTF-16": (lambda: ('["\u2222\u2200",' + "[" * 41).encode("utf-16"), "40 levels"),
    "empty records": (lambda: b"[" + b"{}," * 3_000_000 + b"{}]", "400,000 keys and values"),
}


@pytest.mark.parametrize(("build", "limit"), REFUSED.values(), ids=REFUSED)
async def test_a_refusal_names_the_limit(build, limit):
    response = await post(build())
    assert (response.status_code, limit in response.json()["detail"]) == (413, True)


async def test_a_long_address_is_refused():
    response = await post(query="a" * 40_000)
    assert (response.status_code, response.json()["detail"]) == (414, "the address must be 32 KiB or shorter")


@pytest.mark.parametrize(
    "fields",
    [{"text": "Z" * 70_000}, {"text": "Z\ud800"}, {"people": [["Z"]] * 5000}, {"stamps": {"k" * 9000: "Z"}}],
    ids=["long", "half a character", "many errors", "a long key"],
)
async def test_a_validation_error_is_short_and_repeats_no_value(fields):
    response = await post(**fields)
    assert (response.status_code, "Z" in response.text, len(response.text) < 1000) == (422, False, True)


async def test_everyone_at_a_large_trust_fits_in_a_request():
    people = [str(10**9 + number) for number in range(100_000)]
    response = await post(people=people, stamps=dict.fromkeys(people, 2**60), text="[{" * 1000)
    assert response.status_code == 200


async def test_a_reason_keeps_its_line_breaks_but_no_other_control_character():
    assert (await post(why="a\x1b[2J\r\nb\u202e.\r")).json() == "a [2J\r\nb . "


def test_a_long_list_of_objects_is_validated_no_further_than_its_first_error():
    """Each empty object would otherwise be an error for every field that it lacks."""
    for operation in list_operations():
        schema = operation.request.model_json_schema()["properties"]
        for name, field in operation.request.model_fields.items():
            if "$ref" in schema.get(name, {}).get("items", {}) and "maxItems" not in schema[name]:
                assert any(getattr(rule, "fail_fast", False) for rule in field.metadata), (operation.path, name)


async def fetch(content):
    response = httpx2.Response(
        200, headers={"content-encoding": "gzip"}, stream=httpx2.ByteStream(gzip.compress(content))
    )
    async with create_external_client(timeout=1, transport=httpx2.MockTransport(lambda _: response)) as client:
        return await client.get("http://lms.example")


async def test_a_response_is_limited_after_decompression():
    assert (await fetch(b"[1]")).json() == [1]
    with pytest.raises(httpx2.ReadError) as caught:
        await fetch(b" " * (limited_client.MAX_RESPONSE_BYTES + 1))
    assert describe_failure(caught.value) == "the response is larger than 32 MiB"


async def test_a_deep_response_is_invalid_json():
    with pytest.raises(ValueError, match="nested too deeply"):
        (await fetch(b"[" * 100_000)).json()
