"""Makes FastAPI analyse a route when it is first needed. One of the ``shortcuts``.

FastAPI inspects the parameters of every route twice: when it is declared, and when its router is included. Each command
of a story builds hundreds of routes, and calls a few.
"""

from functools import cache, cached_property, partial

from fastapi import routing
from starlette.routing import Match, get_name, get_route_path

_compile_path = cache(routing.compile_path)


def analyse_routes_on_first_use(patch):
    initialise = routing.APIRoute.__init__
    include = routing._EffectiveRouteContext.from_api_route

    def remember_arguments(route, path, endpoint, **options):
        route.path, route.endpoint = path, endpoint
        route.name = options.get("name") or get_name(endpoint)
        route.methods = {method.upper() for method in options.get("methods") or ["GET"]}
        route.path_regex, route.path_format, route.param_convertors = _compile_path(path)
        route._analyse = partial(initialise, route, path, endpoint, **options)

    def include_later(*, original_route, include_context):
        analyse = partial(include, original_route=original_route, include_context=include_context)
        return _IncludedRoute(original_route, include_context.path_for(original_route), analyse)

    patch.setattr(routing, "compile_path", _compile_path)
    patch.setattr(routing.APIRoute, "__init__", remember_arguments)
    patch.setattr(routing.APIRoute, "__getattr__", _analyse_and_get, raising=False)
    patch.setattr(routing._EffectiveRouteContext, "from_api_route", include_later)


def _analyse_and_get(route, name):
    if analyse := vars(route).get("_analyse"):
        route._analyse = None
        analyse()
    return object.__getattribute__(route, name)


class _IncludedRoute:
    """Stands in for FastAPI's view of a route in an included router."""

    starlette_route = None

    def __init__(self, original_route, path, analyse):
        self.original_route = original_route
        self.path = path
        self.methods = original_route.methods
        self.endpoint = original_route.endpoint
        self.path_regex, self.path_format, self.param_convertors = _compile_path(path)
        self._analyse = analyse

    @cached_property
    def _analysed(self):
        return self._analyse()

    def matches(self, scope):
        if self.path_regex.match(get_route_path(scope)) is None:
            return Match.NONE, {}
        return self._analysed.matches(scope)

    def __getattr__(self, name):
        return getattr(self._analysed, name)
