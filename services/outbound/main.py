"""Entry point of the ``outbound`` service (``python -m services.outbound.main``)."""

from dataclasses import replace

from services.outbound.features.lms_sync import get_driver_factory
from services.outbound.lms.drivers import DriverFactory, create_drivers
from shared.platform.features.assembly import build_service
from shared.platform.service.component import Component, Context

NAME = "outbound"


def build(context: Context, site: DriverFactory = create_drivers) -> Component:
    """Build the service from its features. ``site`` lets the embedded mode reach an LMS without a socket."""
    return build_service(replace(context, built={get_driver_factory: site}))


if __name__ == "__main__":
    from shared.platform.service.runtime import serve

    serve(NAME, build)
