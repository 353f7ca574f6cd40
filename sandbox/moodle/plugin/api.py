"""The plugin's typed web service functions: their parameters, and the capabilities that they need."""

import sqlite3
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Final

from sandbox.moodle import params
from sandbox.moodle.access import ALL_DETAILS, CREATE, UPDATE, Caller
from sandbox.moodle.errors import access_refused, no_permission, no_record
from sandbox.moodle.params import ListParam, Node, ScalarParam, StructParam, Tree
from sandbox.moodle.plugin import accounts, feed, links, listing, mappings, requirements, resets, training
from sandbox.moodle.plugin.context import EXCHANGE

_FLAGS: Final = ("create", "retract", "suspended", "managed", "planned")
_KINDS: Final = {"id": "int", "kind": "alpha"} | dict.fromkeys(_FLAGS, "bool")
_TEXTS: Final = ListParam(ScalarParam("raw"))


@dataclass(frozen=True, slots=True)
class Function:
    """A function. ``run`` takes a ``Context`` and the parameters by name."""

    run: Callable[..., object]
    parameters: Mapping[str, Node]
    capabilities: tuple[str, ...] = (EXCHANGE,)
    writes: bool = True
    takes_lock: bool = True


def _values(*names: str, **lists: Node) -> dict[str, Node]:
    return {**{name: ScalarParam(_KINDS.get(name, "raw"), required=True) for name in names}, **lists}


def _rows(*names: str, **lists: Node) -> ListParam:
    return ListParam(StructParam(_values(*names, **lists)))


_ACCOUNTS: Final = _rows(
    *("user", "username", "firstname", "lastname", "email", "auth", "suspended"),
    middlename=ScalarParam("raw"),
    fields=_rows("shortname", "value"),
)
_COMPLETIONS: Final = _values(rows=_rows("user", "course", "completed", "expires"))
_SEARCH: Final = dict.fromkeys(("keys", "usernames", "emails", "lastnames"), _TEXTS)
_UPDATING: Final = (EXCHANGE, UPDATE)
_lookup = partial(Function, writes=False, takes_lock=False)

_BY_SHORT_NAME: Final = {
    "get_site": _lookup(listing.get_site, {}, (ALL_DETAILS,)),
    "find_accounts": _lookup(listing.find_accounts, _SEARCH, (EXCHANGE, ALL_DETAILS)),
    "find_deleted": _lookup(listing.find_deleted, _values(rows=_rows("id")), (EXCHANGE, ALL_DETAILS)),
    "list_accounts": _lookup(listing.list_accounts, _values("prefix", "cursor"), (EXCHANGE, ALL_DETAILS)),
    "save_accounts": Function(accounts.save_accounts, _values("create", rows=_ACCOUNTS), (EXCHANGE, CREATE, UPDATE)),
    "set_suspended": Function(accounts.set_suspended, _values("suspended", rows=_rows("user")), _UPDATING),
    "link_accounts": Function(links.link_accounts, _values(rows=_rows("user", "id"))),
    "unlink_accounts": Function(links.unlink_accounts, _values("retract", rows=_rows("user", "id"))),
    "set_idnumbers": Function(
        links.set_idnumbers, _values(rows=_rows("id", "idnumber", successor=ScalarParam("int"))), _UPDATING
    ),
    "send_login_messages": Function(
        accounts.send_login_messages, _values(rows=_rows("user", "kind")), _UPDATING, takes_lock=False
    ),
    "list_courses": _lookup(listing.list_courses, {"withunmappable": ScalarParam("bool")}),
    "record_completions": Function(training.record_completions, _COMPLETIONS),
    "preview_completions": Function(partial(training.record_completions, is_preview=True), _COMPLETIONS, writes=False),
    "withdraw_completions": Function(training.withdraw_completions, _values(rows=_rows("user", "course", "completed"))),
    "add_evidence": Function(
        training.add_evidence, _values(rows=_rows("user", "reference", "name", "completed", "expires"))
    ),
    "withdraw_evidence": Function(training.withdraw_evidence, _values(rows=_rows("user", "reference"))),
    "list_training": Function(listing.list_training, _values("prefix", "cursor", keys=_TEXTS), writes=False),
    "list_requirements": _lookup(requirements.list_requirements, _values("cursor", "since"), (EXCHANGE, ALL_DETAILS)),
    "get_changes": Function(feed.get_changes, _values("prefix", "cursor", withbasis=ScalarParam("bool")), writes=False),
    "set_mappings": Function(mappings.set_mappings, _values("prefix", "content"), takes_lock=False),
    "list_managed": _lookup(links.list_managed, _values("prefix")),
    "set_managed": Function(links.set_managed, _values("managed", "planned", rows=_rows("user"))),
    "preview_resets": Function(resets.preview_resets, _values(rows=_rows("user")), writes=False),
    "list_waiting_resets": _lookup(resets.list_waiting_resets, _values("prefix", "cursor")),
    "approve_resets": Function(resets.approve_resets, _values(rows=_rows("user", "course", "completed"))),
    "undo_resets": Function(resets.undo_resets, _values("prefix", "cursor")),
}
FUNCTIONS: Final = {f"local_esrbridge_{name}": function for name, function in _BY_SHORT_NAME.items()}


def is_installed(db: sqlite3.Connection) -> bool:
    """Whether the site has the plugin's typed functions."""
    return db.execute("select 1 from plugin_settings").fetchone() is not None


def check_call(db: sqlite3.Connection, caller: Caller, form: Tree) -> tuple[Function, Tree]:
    """Return the function that a form names, and its arguments. Raises MoodleError."""
    if not is_installed(db):
        raise no_record()
    if not db.execute("select 1 from service where function = ?", (form["wsfunction"],)).fetchone():
        raise access_refused()
    function = FUNCTIONS[form["wsfunction"]]
    args = params.validate(StructParam(function.parameters), params.get_arguments(form))
    for capability in function.capabilities:
        if not caller.has_capability(capability):
            raise no_permission(capability)
    # A form cannot hold an empty list.
    empty_lists: Tree = {name: [] for name, node in function.parameters.items() if isinstance(node, ListParam)}
    return function, empty_lists | args
