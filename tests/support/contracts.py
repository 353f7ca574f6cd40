"""Makes every in-process response a test of its contract.

In production a response keeps keys that its model does not declare. Here such a key, or a value that the model would
rewrite, fails the request.
"""

import json
from collections.abc import Iterator

import pytest
from fastapi.encoders import jsonable_encoder

from shared.contracts.operation import _get_adapter
from shared.platform.service import routing


def validate_strictly(operation, result):
    returned = jsonable_encoder(result, exclude_unset=True)  # a model instance would not be validated again
    parsed = _get_adapter(operation.response).validate_python(returned, extra="forbid")
    assert json.dumps(operation.to_json(parsed), sort_keys=True) == json.dumps(returned, sort_keys=True), operation.path
    return operation.parse(result)


@pytest.fixture(autouse=True, scope="session")
def _strict_responses() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(routing, "validate_response", validate_strictly)
        yield
