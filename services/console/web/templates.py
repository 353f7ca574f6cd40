"""Loads the pages' templates."""

from pathlib import Path
from typing import Final

from jinja2 import Environment, FileSystemLoader, StrictUndefined

from services.console.web import formatting
from services.console.web.error_wording import reword_error
from services.console.web.manual import link_citations
from services.console.web.outcome_figures import list_bars, summarise_outcome
from shared.common.person_numbers import refer_to
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.task_wording import describe_item, describe_totals
from shared.contracts.personal import WITHHELD_NOTE
from shared.contracts.rights import Right
from shared.contracts.staff.post_gaps import HOW_TO_SUPPLY, describe_missing

WEB_DIR: Final = Path(__file__).parent


def create_environment() -> Environment:
    """Return the templates. An undefined name in one raises an error instead of rendering empty."""
    loader = FileSystemLoader(WEB_DIR / "pages")
    environment = Environment(loader=loader, autoescape=True, undefined=StrictUndefined, trim_blocks=True)
    environment.lstrip_blocks = True
    environment.filters |= formatting.FILTERS | {"linked": link_citations, "refer_to": refer_to, "error": reword_error}
    environment.filters["zip"] = zip
    environment.globals |= {"Right": Right, "describe_missing": describe_missing, "HOW_TO_SUPPLY": HOW_TO_SUPPLY}
    environment.globals |= {"IssueKind": IssueKind, "describe_item": describe_item, "describe_totals": describe_totals}
    environment.globals |= {
        "summarise_outcome": summarise_outcome,
        "list_bars": list_bars,
        "WITHHELD_NOTE": WITHHELD_NOTE,
    }
    return environment
