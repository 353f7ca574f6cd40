"""Commands that print documents generated from the code."""

from pathlib import Path
from typing import Annotated

import typer

from esrbridge.commands.options import exit_on_error, print_json


def asyncapi() -> None:
    """Print the AsyncAPI 3 document of all messages on the broker."""
    from esrbridge.documents.asyncapi import asyncapi as document

    print_json(document())


def openapi(service: Annotated[str, typer.Argument(help="The service, for example ingest.")]) -> None:
    """Print the OpenAPI document of a service's HTTP routes. Needs no database or settings."""
    from esrbridge.documents.openapi import build_openapi

    with exit_on_error():
        print_json(build_openapi(service))


def file_formats() -> None:
    """Print the description of all ESR files as Markdown, generated from the profiles."""
    from esrbridge.documents.file_formats import as_document

    typer.echo(as_document(), nl=False)


def events(folder: Annotated[Path, typer.Argument(help="Folder to write the pages to.")]) -> None:
    """Write a Markdown page for each event."""
    from esrbridge.documents.event_pages import write

    with exit_on_error():
        typer.echo(f"{write(folder)} pages")


def codes() -> None:
    """Print a Markdown reference of all codes, with their meanings and recommended actions."""
    from esrbridge.documents.codes import as_markdown

    typer.echo(as_markdown(), nl=False)
