"""The functions of the web service, by name."""

import sqlite3
from typing import Any, Final

from sandbox.moodle import accounts, courses, lookups, params, plugin, ratings, reports
from sandbox.moodle.access import Caller, require_function
from sandbox.moodle.params import Tree

_LEARNING: Final = ratings.FUNCTIONS | courses.FUNCTIONS | reports.FUNCTIONS | plugin.FUNCTIONS
_TRANSPORT: Final = ("wstoken", "wsfunction", "moodlewsrestformat")


def serve(db: sqlite3.Connection, caller: Caller, form: Tree, *, raced: bool = False) -> Any:  # noqa: ANN401
    """Run the function that a form names. Raises MoodleError for parameters, then capabilities, then rules.

    ``raced`` makes a creation's uniqueness checks miss what a concurrent call has created.
    """
    function = require_function(db, form.get("wsfunction"))
    given = {name: value for name, value in form.items() if name not in _TRANSPORT}
    match function:
        case "core_webservice_get_site_info":
            params.checked(params.NOTHING, given)
            return lookups.site_info(db, caller)
        case "core_user_create_users":
            users = params.checked(params.CREATE, given)["users"]
            return accounts.create(db, caller, users, raced=raced)
        case "core_user_update_users":
            users = params.checked(params.UPDATE, given)["users"]
            return accounts.update(db, caller, users)
        case "core_user_get_users_by_field":
            asked = params.checked(params.BY_FIELD, given)
            return lookups.by_field(db, caller, asked["field"], asked["values"])
        case "core_user_get_users":
            asked = params.checked(params.SEARCH, given)
            return lookups.search(db, caller, asked["criteria"])
        case _:
            parameters, work = _LEARNING[function]
            return work(db, caller, params.checked(parameters, given))
