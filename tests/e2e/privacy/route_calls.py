"""The calls of every route that people can use, generated from the declarations."""

import json
import re
from enum import EnumType
from functools import cache
from itertools import cycle, product
from typing import Literal, get_args, get_origin
from urllib.parse import quote

from pydantic import BaseModel

from shared.catalogue import list_operations
from shared.contracts.rights import Right
from tests.e2e.privacy.calls import SHARED_TOKEN, Call, read_response
from tests.e2e.privacy.marked_trust import VPD
from tests.e2e.privacy.values import PERSON_PARAMETERS
from tests.service.console.guarded_bridge import SHARED, get_holder, get_token
from tests.support.requests import SAMPLES, make_sample

ROUTES = {
    f"{operation.method} {operation.path}": operation
    for operation in list_operations()
    if operation.right is not Right.INTERNAL and operation.service
}

_PARAMETER = re.compile(r"\{(\w+)(?::path)?\}")


def list_route_calls(site, values):
    connect = cache(lambda role: site.connect(SHARED if role == SHARED_TOKEN else get_token(role)))
    return [
        _build_call(connect, name, operation, arguments, question)
        for name, operation in ROUTES.items()
        for arguments, question in _list_arguments(name, operation, values)
    ]


def list_choices(annotation):
    """Return the values of a Literal, an Enum or a flag."""
    if get_origin(annotation) is Literal:
        return list(filter(None, get_args(annotation)))
    if isinstance(annotation, EnumType):
        return [member.value for member in annotation]
    return [True] if annotation is bool else [value for kind in get_args(annotation) for value in list_choices(kind)]


def names_people(kind):
    if isinstance(kind, type) and issubclass(kind, BaseModel):
        fields = kind.model_fields.items()
        return any("person_id" in name or names_people(field.annotation) for name, field in fields)
    return any(map(names_people, get_args(kind)))


def _list_arguments(name, operation, values):
    """Yield the plainest request, then one with ``reveal`` or for each person, then one for each other option."""
    fields, in_path = operation.request.model_fields, _PARAMETER.findall(operation.path)
    samples = {key: SAMPLES.get(key, "1") for key in in_path} | make_sample("", operation.request)
    if operation.is_view:
        samples = {key: value for key, value in samples.items() if key in in_path or fields[key].is_required()}
    find_values = values.get if operation.is_view else values.choose
    choices = {key: find_values(name, key) or [sample] for key, sample in samples.items()} | {"vpd": [VPD]}
    bases = [dict(zip(choices, chosen, strict=True)) for chosen in product(*choices.values())]
    people = [key for key in PERSON_PARAMETERS if key in samples or (key in fields and operation.is_view)]
    questions = values.list_questions(name, is_view=operation.is_view)
    reveal = {"reveal": True} if "reveal" in fields else {}
    for extra in ({}, reveal) if reveal else ({},):
        if not samples.keys() & people:
            yield from ((base | extra, None) for base in bases)
        yield from ((bases[0] | extra | {key: asked.text}, asked) for key in people for asked in questions)
    if operation.is_view and names_people(operation.response) and not samples.keys() & people:
        with_and_without = cycle((reveal, {}))
        for key in sorted(fields.keys() - {"reveal", *samples}):
            for value in list_choices(fields[key].annotation) or values.get(name, key):
                yield bases[0] | next(with_and_without) | {key: value}, None


def _build_call(connect, name, operation, arguments, question):
    path = _PARAMETER.sub(lambda match: quote(str(arguments[match[1]]), safe=""), operation.path)
    fields = {key: value for key, value in arguments.items() if key in operation.fields}

    async def send(role):
        own = fields | ({"who": get_holder(role)} if operation.method == "POST" and "who" in operation.fields else {})
        if operation.method == "GET" or operation.has_raw_body:
            return read_response(await connect(role).request(operation.method, path, params=own, content=b"x"))
        return read_response(await connect(role).post(path, json=own))

    return Call(
        name, json.dumps({key: arguments[key] for key in arguments if key != "vpd"}), send, operation.is_view, question
    )
