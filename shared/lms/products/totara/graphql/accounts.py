"""Builds GraphQL documents for accounts, and verifies the responses against what was sent."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from shared.lms.account_limits import make_unknown_password
from shared.lms.products.totara.client import Document
from shared.lms.products.totara.graphql.dates import DateCorrector
from shared.lms.products.totara.graphql.index import USER
from shared.lms.products.totara.responses import Reply, format_selection, has_missing_fields
from shared.lms.writer_port import Account, Candidate, OperationResult, ProfileField

APPLIED: Final = OperationResult("applied")

DATE_NOT_KEPT: Final = OperationResult("rejected", "date-not-kept", account_exists=True)
"""Totara stored a profile date as a different day."""

NOT_KEPT: Final = OperationResult("rejected", "not-kept", account_exists=True)

_RESULT: Final = {"user": USER}

CREATE: Final = (
    "mutation($input: core_user_create_user_input!) "
    f"{{ core_user_create_user(input: $input) {{ {format_selection(_RESULT)} }} }}"
)
UPDATE: Final = (
    "mutation($target: core_user_user_reference!, $input: core_user_update_user_input!) "
    f"{{ core_user_update_user(target_user: $target, input: $input) {{ {format_selection(_RESULT)} }} }}"
)


def failure_result(reply: Reply) -> OperationResult:
    """Return the result for a failed document."""
    return OperationResult("unknown" if reply.is_outcome_unknown else "rejected", reply.code)


def build_create(account: Account, dates: DateCorrector) -> Document:
    """Return the document that creates an account. Totara generates a password and sends it to the person."""
    extra_values = {
        "idnumber": account.idnumber,
        "auth": account.auth,
        "generate_password": True,
        "suspended": account.suspended,
        "custom_fields": _custom_fields(account.fields, {}, dates),
    }
    return {"query": CREATE, "variables": {"input": _core_fields(account) | extra_values}}


def build_update(account: Account, current: Candidate, dates: DateCorrector) -> Document:
    """Return the document that updates an account to these values.

    ``auth`` is left unchanged: single sign-on methods cannot be set, but accounts that use one can be updated.
    Suspended accounts stay suspended.
    """
    extra_values: dict[str, Any] = {"custom_fields": _custom_fields(account.known_fields, current.fields, dates)}
    if account.suspended:
        extra_values["suspended"] = True
    if account.revokes_password:
        extra_values["password"] = make_unknown_password()
    return build_edit(current, _core_fields(account) | extra_values)


def build_edit(current: Candidate, values: Mapping[str, Any]) -> Document:
    """Build a mutation that updates an account, provided that its ID and idnumber still match."""
    target = {"id": current.lms_id}
    if current.lms_idnumber:
        target["idnumber"] = current.lms_idnumber
    return {"query": UPDATE, "variables": {"target": target, "input": dict(values)}}


def extract_user(data: Mapping[str, Any] | None) -> Mapping[str, Any] | None:
    """Return the user from a mutation response, or None if any expected field is missing."""
    for result in (data or {}).values():
        user = result.get("user") if isinstance(result, dict) else None
        if isinstance(user, dict) and not has_missing_fields(user, USER):
            return user
    return None


def has_values(user: Mapping[str, Any], sent: Mapping[str, object]) -> bool:
    """Whether a returned user has what was sent. A field that the service account may not see is null, and passes."""
    return all(user[name] is None or user[name] == value for name, value in sent.items())


def verify_account(account: Account, user: Mapping[str, Any], returned: Candidate) -> OperationResult:
    """Compare the returned user with what was sent, as far as it can be read."""
    sent: dict[str, Any] = _core_fields(account) | ({"suspended": True} if account.suspended else {})
    email = sent.pop("email", "")
    has_other_email = email and returned.email and email.lower() != returned.email.lower()
    has_other_key = user["idnumber"] is not None and returned.idnumber != account.idnumber
    if has_other_email or has_other_key or not has_values(user, sent):
        return NOT_KEPT
    mismatches = [
        profile_field
        for profile_field in account.known_fields
        if (seen := returned.fields.get(profile_field.name, "")) != profile_field.value
        and not (profile_field.kind == "checkbox" and (profile_field.value or "0") == (seen or "0"))
    ]
    if not mismatches:
        return APPLIED
    return (
        DATE_NOT_KEPT
        if all(profile_field.kind == "date" and profile_field.value for profile_field in mismatches)
        else NOT_KEPT
    )


def _core_fields(account: Account) -> dict[str, Any]:
    values = {"username": account.username, "firstname": account.first_name, "lastname": account.last_name}
    if "middle_names" not in account.unknown:
        values["middlename"] = account.middle_names
    if account.email:
        values["email"] = account.email
    return values


def _custom_fields(
    desired: Sequence[ProfileField], current: Mapping[str, str], dates: DateCorrector
) -> list[dict[str, Any]]:
    """Build the profile fields to send. Deleting an already empty field would fail the whole mutation."""
    return [
        {
            "shortname": profile_field.name,
            "data": dates.date_to_send(profile_field.value) if profile_field.kind == "date" else profile_field.value,
        }
        if profile_field.value
        else {"shortname": profile_field.name, "delete": True}
        for profile_field in desired
        if profile_field.value or current.get(profile_field.name)
    ]
