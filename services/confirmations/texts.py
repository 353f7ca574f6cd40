"""Reads ESR's texts for operators. A text may name a person, so it is masked unless the request reveals it."""

from collections import defaultdict
from collections.abc import Iterable
from typing import Any, Final

from sqlalchemy import ColumnElement, Row, func, select, union_all
from sqlalchemy.ext.asyncio import AsyncConnection

from services.confirmations.schema import ANSWERS, FILE_ANSWERS, ITEMS
from services.confirmations.text_patterns import find_pattern
from shared.contracts.completions import confirmations as contract
from shared.contracts.completions.confirmation_codes.descriptions import CLASSIFIED_CODES

MAX_GROUPED_ITEMS: Final = 10_000
"""The newest rejections whose texts are grouped."""
MAX_GROUP_REFERENCES: Final = 10

_MASK: Final = "***"

_LINE_TEXTS: Final = (
    select(ANSWERS.c.message_text)
    .where(*(ANSWERS.c[name] == ITEMS.c[name] for name in ("vpd", "sent_file", "reference")))
    .where(ANSWERS.c.file == ITEMS.c.answer_file, ITEMS.c.own)
    .order_by(ANSWERS.c.line != ITEMS.c.answer_line, ANSWERS.c.line)
    .correlate(ITEMS)
)
_SUMMARY_TEXT: Final = (
    select(FILE_ANSWERS.c.message_text)
    .where(FILE_ANSWERS.c.vpd == ITEMS.c.vpd, ~ITEMS.c.own)
    .where(FILE_ANSWERS.c.file == ITEMS.c.answer_file, FILE_ANSWERS.c.line == ITEMS.c.answer_line)
    .correlate(ITEMS)
)
ITEM_TEXTS: Final = func.array_append(func.array(_LINE_TEXTS.scalar_subquery()), _SUMMARY_TEXT.scalar_subquery()).label(
    "texts"
)
"""A column with the texts of the answer that settled an item. That of the deciding line comes first."""


def show_text(texts: Iterable[str | None], *, reveal: bool) -> str:
    """Join the texts of one answer, or mask them. The result is empty if ESR gave none."""
    joined = " / ".join(dict.fromkeys(filter(None, texts)))
    # Control characters would act on a terminal.
    printable = "".join(character if character.isprintable() else " " for character in joined)
    return printable if reveal or not printable else _MASK


async def load_text(connection: AsyncConnection, vpd: str, query: contract.TextQuery) -> contract.AnswerText | None:
    """Return the text of a line or a summary. That of a line that settled an item includes the item's other lines."""
    lines, summaries = (
        select(table.c.message_text).where(table.c.vpd == vpd, table.c.file == query.file, table.c.line == query.line)
        for table in (ANSWERS, FILE_ANSWERS)
    )
    texts = list(await connection.scalars(union_all(lines, summaries)))
    if not texts:
        return None
    references = lines.with_only_columns(ANSWERS.c.reference)
    settled = select(ITEM_TEXTS).select_from(ITEMS).where(ITEMS.c.vpd == vpd, ITEMS.c.reference.in_(references))
    others = await connection.scalar(
        settled.where(ITEMS.c.answer_file == query.file, ITEMS.c.answer_line == query.line)
    )
    text = show_text([*texts, *(others or ())], reveal=query.reveal)
    answer = contract.AnswerText(file=query.file, line=query.line, text=text)
    if query.reveal:
        sent_for = select(ITEMS.c.person_id).where(ITEMS.c.vpd == vpd, ITEMS.c.reference.in_(references))
        named = lines.with_only_columns(ANSWERS.c.person_id)
        answer.person_id = await connection.scalar(sent_for) or await connection.scalar(named) or ""
    return answer


async def group_unknown_texts(
    connection: AsyncConnection, rejections: ColumnElement[bool], *, reveal: bool
) -> dict[str, list[contract.TextGroup]]:
    """Group the texts of those rejected items that have no classified code. Return them by code, commonest first."""
    query = (
        select(*ITEMS.c["code", "reference", "person_id", "answer_file", "answer_line"], ITEM_TEXTS)
        .where(rejections, ITEMS.c.code.not_in(sorted(CLASSIFIED_CODES)))
        .order_by(ITEMS.c.sent_at.desc(), ITEMS.c.file_number.desc(), ITEMS.c.position)
        .limit(MAX_GROUPED_ITEMS)
    )
    by_pattern: dict[tuple[str, str], list[Row[*tuple[Any, ...]]]] = defaultdict(list)
    for row in await connection.execute(query):
        if text := next(filter(None, row.texts), ""):
            by_pattern[row.code, find_pattern(text)].append(row)
    groups: dict[str, list[contract.TextGroup]] = defaultdict(list)
    for rows in sorted(by_pattern.values(), key=len, reverse=True):
        example = rows[0]
        group = contract.TextGroup(
            file=example.answer_file,
            line=example.answer_line,
            text=show_text(example.texts, reveal=reveal),
            number=len(rows),
            references=[row.reference for row in rows[:MAX_GROUP_REFERENCES]],
        )
        if reveal:
            group.person_id = example.person_id
        groups[example.code].append(group)
    return groups
