"""Entry point of the ``ingest`` service (``python -m services.ingest.main``)."""

from shared.platform.features.assembly import build_service
from shared.platform.service.component import Component, Context

NAME = "ingest"


def build(context: Context) -> Component:
    """Build the service from its features."""
    return build_service(context)


if __name__ == "__main__":
    from shared.platform.service.runtime import serve

    serve(NAME, build)
