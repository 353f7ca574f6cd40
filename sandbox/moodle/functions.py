"""Registry of the web service functions, keyed by name."""

import sqlite3
from typing import Any, Final

from sandbox.moodle import accounts, courses, lookups, params, ratings, reports
from sandbox.moodle.access import Caller, require_function
from sandbox.moodle.params import Tree
from sandbox.moodle.plugin import ask

_LEARNING: Final = ratings.FUNCTIONS | courses.FUNCTIONS | reports.FUNCTIONS | ask.FUNCTIONS


def call_function(db: sqlite3.Connection, caller: Caller, form: Tree, *, raced: bool = False) -> Any:  # noqa: ANN401
    """Run the function that a form names. Raises MoodleError for parameters, then capabilities, then rules.

    ``raced`` makes a creation's uniqueness checks miss what a concurrent call has created.
    """
    function = require_function(db, form.get("wsfunction"))
    raw_args = params.get_arguments(form)
    match function:
        case "core_webservice_get_site_info":
            params.validate(params.NO_PARAMS, raw_args)
            return lookups.site_info(db, caller)
        case "core_user_create_users":
            users = params.validate(params.CREATE, raw_args)["users"]
            return accounts.create_users(db, caller, users, raced=raced)
        case "core_user_update_users":
            users = params.validate(params.UPDATE, raw_args)["users"]
            return accounts.update_users(db, caller, users)
        case "core_user_get_users_by_field":
            args = params.validate(params.BY_FIELD, raw_args)
            return lookups.get_users_by_field(db, caller, args["field"], args["values"])
        case "core_user_get_users":
            args = params.validate(params.SEARCH, raw_args)
            return lookups.search_users(db, caller, args["criteria"])
        case _:
            parameters, handler = _LEARNING[function]
            return handler(db, caller, params.validate(parameters, raw_args))
