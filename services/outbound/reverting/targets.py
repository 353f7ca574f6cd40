"""Works out the values that an account gets back. No I/O."""

from collections.abc import Collection
from dataclasses import replace

from services.outbound.accounts.ownership import Part
from services.outbound.desired_state import is_stand_in_address, make_stand_in_address, make_unlinked_idnumber
from services.outbound.domain import AccountStep
from shared.lms.writer_port import Account, Candidate

_NAMES_BY_PART: dict[Part, tuple[str, ...]] = {
    "username": ("username",),
    "names": ("first_name", "middle_names", "last_name"),
    "email": ("email",),
    "suspended": ("suspended",),
}


def merge_observed(written: Account, observed: Candidate | None) -> Account:
    """Return the account as the LMS holds it, or as last written where the LMS does not say."""
    if observed is None:
        return written
    return replace(
        written,
        username=observed.username,
        first_name=observed.first_name,
        middle_names=written.middle_names if observed.middle_names is None else observed.middle_names,
        last_name=observed.last_name.rstrip(),
        email=observed.email or written.email,
        suspended=observed.suspended,
        fields=tuple(replace(field, value=observed.fields.get(field.name, "")) for field in written.fields),
        lms_id=observed.lms_id,
        own_idnumber=observed.own_idnumber,
        is_imported=observed.is_imported,
    )


def build_restored(
    current: Account, written: Account, original: Account, lms_owned: Collection[Part], esr_email: str
) -> Account:
    """Return ``current`` with the original values, except where someone else has written since the bridge did."""
    is_our_email = written.email.casefold() == esr_email.casefold() or is_stand_in_address(written.email)
    changes = {
        name: getattr(original, name)
        for part, names in _NAMES_BY_PART.items()
        for name in names
        if part not in lms_owned and _is_same(getattr(current, name), getattr(written, name))
    }
    if not (is_our_email and original.email):
        changes.pop("email", None)
    if "username" in changes and original.auth:  # a user name works only with its own method
        changes["auth"] = original.auth
    original_fields = {field.name: field for field in original.fields}
    fields = tuple(
        original_fields.get(field.name, field) if field in written.fields else field for field in current.fields
    )
    return replace(current, fields=fields, **changes)


def build_retired(current: Account) -> Account:
    """Return an account that the bridge created, closed and without the values that the right account needs."""
    name = make_unlinked_idnumber(current)
    return replace(current, username=name, email=make_stand_in_address(name), suspended=True)


def list_steps(current: Account, target: Account) -> list[AccountStep]:
    """Return the operations that turn ``current`` into ``target``, in order."""
    steps = []
    if current.suspended and not target.suspended:
        current = replace(current, suspended=False)
        steps.append(AccountStep("reactivate", current))
    if (updated := replace(target, suspended=current.suspended)) != current:
        steps.append(AccountStep("update_account", updated))
    if target.suspended and not current.suspended:
        steps.append(AccountStep("suspend", target))
    return steps


def _is_same(first: str | bool, second: str | bool) -> bool:
    return str(first).strip() == str(second).strip()
