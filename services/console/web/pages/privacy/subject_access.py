"""Subject access export pages. Values stay masked until the user gives a reason to view or download them."""

from typing import Any, Final

from starlette.responses import Response

from services.console import subject_access
from services.console.web.context import FormError, Page, PageError, PageRequest
from services.console.web.page_helpers import form_reason
from services.console.web.pages.privacy.export_files import MEDIA_TYPES, SERVICE_TITLES, create_download, display_export
from services.console.web.person_choice import choose_person
from shared.audit.scope import declare_view, note_outcome
from shared.contracts.rights import Right

_NO_DATA: Final = "No data is stored about this person"


async def show_form(context: PageRequest) -> Response:
    """Show the search form."""
    return _render(context)


async def find(context: PageRequest) -> Response:
    """Show the data held about a person, masked. Their name or number is posted, so that it appears in no URL."""
    declare_view("looked up a person")
    export = await _load_export(context, "number")
    if isinstance(export, Response):
        return export
    return _render(context, export=export)


async def reveal(context: PageRequest) -> Response:
    """Show or download the full export, after auditing who requested it and why."""
    why = form_reason(context)
    form = context.form.get("as", "page")
    action = f"downloaded a person's file ({form})" if form in MEDIA_TYPES else "revealed a person's file"
    declare_view(action, why=why)
    export = await _load_export(context, "person")
    if isinstance(export, Response):
        return export
    if not why:
        context.error = FormError("why", "Enter why you need this data, for example a request number")
        return _render(context, export=export)
    subject_access.note_managers(export)
    if form in MEDIA_TYPES:
        return create_download(export, form, context.trust, context.site.templates)
    return _render(context, export=export, shown=True)


async def _load_export(context: PageRequest, field: str) -> dict[str, Any] | Response:
    """Return the export of the person in a form's field, or the page that says why there is none."""

    async def refuse(message: str) -> Response:
        raise FormError("number", message)

    person = await choose_person(context, field, refuse)
    if isinstance(person, Response):
        return person
    export = await _build_export(context, person.person_id)
    if not export["services"]:
        note_outcome("nothing found")
        return await refuse(_NO_DATA)
    return export


async def _build_export(context: PageRequest, person_id: str) -> dict[str, Any]:
    site = context.site
    try:
        export = await subject_access.build_export(site.client, site.reader, site.clock, context.vpd, person_id)
    except subject_access.IncompleteExportError as error:
        cause = f"The {error.service} service did not respond, so the export would be incomplete."
        raise PageError(503, f"{cause} Try again in a moment.") from None
    return export.to_json()


def _render(context: PageRequest, export: dict[str, Any] | None = None, *, shown: bool = False) -> Response:
    person_id = ""
    masked = []
    if export:
        person_id = export["person_id"]
        entries = subject_access.summarise_export(export)
        masked = [entry | {"title": SERVICE_TITLES[entry["service"]]} for entry in entries]
    return context.page(
        "privacy/subject_access.html",
        person_id=person_id,
        masked=masked,
        file=display_export(export) if export and shown else None,
        not_included=subject_access.NOT_INCLUDED,
    )


PAGES: Final = {
    ("GET", "/trusts/{vpd}/person"): Page(show_form, Right.PERSON),
    ("POST", "/trusts/{vpd}/person"): Page(find, Right.PERSON, form_page=show_form),
    ("POST", "/trusts/{vpd}/person/file"): Page(reveal, Right.PERSON, form_page=show_form),
}
