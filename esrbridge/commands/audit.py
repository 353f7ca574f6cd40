"""``esrbridge audit``: print a trust's audit trail."""

from datetime import datetime
from typing import Annotated, Any, Literal

import typer

from esrbridge.commands.options import JsonOption, Trust, create_target, date_option, print_json, run_async
from esrbridge.reports.printable import make_printable
from shared.contracts.choices import DEFAULT_PAGE_SIZE, MAX_ROWS

Target = Annotated[str, typer.Argument(metavar="TARGET", help="A one-shot folder, or the URL of the console.")]


def audit(
    target: Target,
    who: Annotated[str, typer.Option(help="Only this user, by ID or display name.")] = "",
    action: Annotated[str, typer.Option(help="Only actions whose name contains this, for example links.")] = "",
    about: Annotated[str, typer.Option(help="Only this item, as the entries name it.")] = "",
    person: Annotated[str, typer.Option(help="Only entries about this person ID.")] = "",
    source: Annotated[
        Literal["letters", "pages"] | None,
        typer.Option(help="letters: failed records and their plans. pages: everything else."),
    ] = None,
    since: Annotated[datetime | None, date_option(help="The first day.")] = None,
    until: Annotated[datetime | None, date_option(help="The last day.")] = None,
    after: Annotated[str, typer.Option(help="Continue from the cursor that the previous page printed.")] = "",
    limit: Annotated[int, typer.Option(min=1, max=MAX_ROWS, help="Maximum number of entries.")] = DEFAULT_PAGE_SIZE,
    trust: Trust = "",
    json_: JsonOption = False,
) -> None:
    """Print who did what, when and why, newest first.

    People appear as keyed hashes. A console token needs the role auditor. --person cannot be combined with --about.
    """
    from shared.contracts import console as contract

    page = run_async(
        create_target(target, trust).read(
            contract.LIST_AUDIT_ENTRIES,
            who=who,
            action=action,
            about=about,
            person=person,
            source=source,
            since=since.date() if since else None,
            until=until.date() if until else None,
            after=after,
            limit=limit,
        )
    )
    if json_:
        print_json(page)
        return
    typer.echo("\n".join(map(_format_entry, page["entries"])) or "No audit entries match.")
    if page["next"]:
        typer.echo(f"For older entries, add --after {page['next']}")


def _format_entry(entry: dict[str, Any]) -> str:
    """Return one line. Control characters are replaced, so that a reason cannot pose as another entry."""
    credential = entry["credential"] + (", self-declared" if entry["self_declared"] else "")
    parts = (
        entry["at"][:19].replace("T", " "),
        entry["display_name"] if entry["display_name"] != entry["who"] else "",
        f"{entry['who']} ({credential})" if credential else entry["who"],
        entry["action"],
        ", ".join(entry["columns"]),
        entry["about"],
        f"plan {entry['plan']}" if entry["plan"] else "",
        *(f"{change['name']}: {change['before']} -> {change['after']}" for change in entry["changed"]),
        f'"{entry["why"]}"' if entry["why"] else "",
    )
    return make_printable("  ".join(filter(None, parts)))
