"""Builds GraphQL documents for accounts, and verifies the responses against what was sent."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from shared.lms.products.totara.client import Document
from shared.lms.products.totara.graphql.dates import SiteDates
from shared.lms.products.totara.graphql.index import USER
from shared.lms.products.totara.responses import Reply, fields, lacks
from shared.lms.writer_port import Account, Answer, Candidate, ProfileField

APPLIED: Final = Answer("applied")

ANOTHER_DAY: Final = Answer("rejected", "date-not-kept", there=True)
"""A profile date came out as another day."""

NOT_KEPT: Final = Answer("rejected", "not-kept", there=True)

_RESULT: Final = {"user": USER}

CREATE: Final = (
    f"mutation($input: core_user_create_user_input!) {{ core_user_create_user(input: $input) {{ {fields(_RESULT)} }} }}"
)
UPDATE: Final = (
    "mutation($target: core_user_user_reference!, $input: core_user_update_user_input!) "
    f"{{ core_user_update_user(target_user: $target, input: $input) {{ {fields(_RESULT)} }} }}"
)


def answer_of(reply: Reply) -> Answer:
    """Return the result for a failed document."""
    return Answer("unknown" if reply.undecided else "rejected", reply.code)


def creation(account: Account, dates: SiteDates) -> Document:
    """Return the document that creates an account. Totara generates a password and sends it to the person."""
    given = {
        "idnumber": account.idnumber,
        "auth": account.auth,
        "generate_password": True,
        "suspended": account.suspended,
        "custom_fields": _custom(account.fields, {}, dates),
    }
    return {"query": CREATE, "variables": {"input": _names(account) | given}}


def change(account: Account, held: Candidate, dates: SiteDates) -> Document:
    """Return the document that updates an account to these values.

    ``auth`` is left unchanged: single sign-on methods cannot be set, but accounts that use one can be updated.
    Suspended accounts stay suspended.
    """
    given: dict[str, Any] = {"custom_fields": _custom(account.fields, held.fields, dates)}
    if account.suspended:
        given["suspended"] = True
    return edit(held, _names(account) | given)


def edit(held: Candidate, values: Mapping[str, Any]) -> Document:
    """Return the document that changes some values of an account, if it is still the one we know."""
    target = {"id": held.lms_id}
    if held.idnumber:
        target["idnumber"] = held.idnumber
    return {"query": UPDATE, "variables": {"target": target, "input": dict(values)}}


def user_of(data: Mapping[str, Any] | None) -> Mapping[str, Any] | None:
    """Return the user in the answer to a mutation, None where something of them is missing."""
    for result in (data or {}).values():
        user = result.get("user") if isinstance(result, dict) else None
        if isinstance(user, dict) and not lacks(user, USER):
            return user
    return None


def kept(account: Account, user: Mapping[str, Any], shown: Candidate) -> Answer:
    """Compare the returned user with what was sent. E-mail addresses are usually hidden, so a missing one passes."""
    pairs = (
        (account.idnumber, shown.idnumber),
        (account.username, shown.username),
        (account.first_name, shown.first_name),
        (account.last_name, shown.last_name),
        (account.middle_names, user["middlename"] or ""),
        (account.email.lower(), shown.email.lower() or account.email.lower()),
    )
    if any(sent != seen for sent, seen in pairs) or (account.suspended and not shown.suspended):
        return NOT_KEPT
    wrong = [
        one
        for one in account.fields
        if (seen := shown.fields.get(one.name, "")) != one.value
        and not (one.kind == "checkbox" and (one.value or "0") == (seen or "0"))
    ]
    if not wrong:
        return APPLIED
    return ANOTHER_DAY if all(one.kind == "date" and one.value for one in wrong) else NOT_KEPT


def _names(account: Account) -> dict[str, Any]:
    return {
        "username": account.username,
        "firstname": account.first_name,
        "lastname": account.last_name,
        "middlename": account.middle_names,
        "email": account.email,
    }


def _custom(wanted: Sequence[ProfileField], held: Mapping[str, str], dates: SiteDates) -> list[dict[str, Any]]:
    """Build the profile fields to send. Deleting an already empty field would fail the whole mutation."""
    return [
        {"shortname": one.name, "data": dates.sent(one.value) if one.kind == "date" else one.value}
        if one.value
        else {"shortname": one.name, "delete": True}
        for one in wanted
        if one.value or held.get(one.name)
    ]
