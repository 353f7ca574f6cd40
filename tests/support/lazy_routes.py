"""Makes FastAPI analyse a route when it is first needed. One of the ``shortcuts``.

FastAPI inspects the parameters of every route when it is declared. Each command of a story builds hundreds of routes,
and calls a few.
"""

from functools import cache, partial

from fastapi import routing
from starlette.routing import get_name

_compile_path = cache(routing.compile_path)


def analyse_routes_on_first_use(patch):
    initialise = routing.APIRoute.__init__

    def remember_arguments(route, path, endpoint, **options):
        route.path, route.endpoint = path, endpoint
        route.name = options.get("name") or get_name(endpoint)
        route.methods = {method.upper() for method in options.get("methods") or ["GET"]}
        route.path_regex, route.path_format, route.param_convertors = _compile_path(path)
        route._analyse = partial(initialise, route, path, endpoint, **options)

    patch.setattr(routing, "compile_path", _compile_path)
    patch.setattr(routing.APIRoute, "__init__", remember_arguments)
    patch.setattr(routing.APIRoute, "__getattr__", _analyse_and_get, raising=False)


def _analyse_and_get(route, name):
    if analyse := vars(route).get("_analyse"):
        route._analyse = None
        analyse()
    return object.__getattribute__(route, name)
