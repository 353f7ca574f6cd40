"""Finds the problems in the plugin's description of a site. No I/O."""

from collections.abc import Iterator, Sequence
from typing import Final

from shared.lms.account_settings import FieldMapping
from shared.lms.finding import Finding
from shared.lms.products.moodle.plugin.responses import Site

CONFIDENTIAL_SOURCES: Final = {"ni_number": "NI numbers", "birth_date": "birth dates"}

_FIELDS_PAGE: Final = "Site administration, Users, User profile fields"


def check_site(site: Site, fields: Sequence[FieldMapping], time_zone: str) -> Iterator[Finding]:
    """Yield what keeps the driver ``moodle-plugin`` from working."""
    if capabilities := [name for name in site.lacks if name != "completion-off"]:
        message = f"The service account's role needs {', '.join(capabilities)}. Run the plugin's set-up again."
        yield Finding("right-missing", message)
    if "completion-off" in site.lacks:
        yield Finding("completion-off", "Completion tracking is turned off in Moodle. Run the plugin's set-up again.")
    if site.timezone != time_zone:
        yield Finding("time-zone", f"The site's time zone is {site.timezone}, but lms.time_zone is {time_zone}.")
    datatypes = {field.shortname: field.datatype for field in site.fields}
    for mapping in fields:
        if mapping.to not in datatypes:
            message = f"Moodle has no profile field '{mapping.to}'. Create it ({_FIELDS_PAGE}), or correct bridge.yaml."
            yield Finding("field-unknown", message)
        elif datatypes[mapping.to] == "datetime" and mapping.kind != "date":
            message = f"The profile field '{mapping.to}' holds dates. Give it 'kind: date' in accounts.fields."
            yield Finding("field-kind", message)
    yield from check_confidential_fields(site, fields)


def check_confidential_fields(site: Site, fields: Sequence[FieldMapping]) -> Iterator[Finding]:
    """Yield a finding for each confidential value that would be written where other users can read it."""
    visible = {field.shortname for field in site.fields if not field.hidden}
    for mapping in fields:
        if mapping.source in CONFIDENTIAL_SOURCES and mapping.to in visible:
            yield Finding(
                "field-visible",
                f"Other users can see the profile field '{mapping.to}', so {CONFIDENTIAL_SOURCES[mapping.source]} are "
                f"not written to it. In {_FIELDS_PAGE}, edit it and set 'Who is this field visible to?' to 'Not "
                "visible'. Or remove it from accounts.fields.",
            )
