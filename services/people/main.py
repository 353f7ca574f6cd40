"""Entry point of the ``people`` service (``python -m services.people.main``)."""

from shared.platform.features.assembly import build_service
from shared.platform.service.component import Component, Context

NAME = "people"


def build(context: Context) -> Component:
    """Build the service from its features."""
    return build_service(context)


if __name__ == "__main__":
    from shared.platform.service.runtime import serve

    serve(NAME, build)
