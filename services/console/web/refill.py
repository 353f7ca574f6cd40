"""Puts what the user entered back into a rejected form, so that no template has to. No I/O.

It reads only the console's own templates, whose values are escaped and whose attributes are in double quotes.
"""

import re
from collections.abc import Mapping
from html import escape, unescape
from typing import Final
from urllib.parse import unquote, urlsplit

_FORM: Final = re.compile(r"<form\b.*?</form>", re.DOTALL)
_ACTION: Final = re.compile(r' (?:form)?action="([^"]*)"')
_INPUT: Final = re.compile(r"<input\b[^>]*>")
_SELECT: Final = re.compile(r"<select\b.*?</select>", re.DOTALL)
_OPTION: Final = re.compile(r"<option\b[^>]*>")
_TEXTAREA: Final = re.compile(r"(<textarea\b[^>]*>).*?</textarea>", re.DOTALL)
_ATTRIBUTE: Final = re.compile(r'\s+([\w-]+)(?:="([^"]*)")?')

_FILE_NOTE: Final = '<p class="nhsuk-hint">Choose the file again, because your browser does not keep it.</p>'


def refill_form(html: str, method: str, path: str, entered: Mapping[str, str]) -> str:
    """Return a page in which the form that was sent to ``path`` has the entered values.

    If the form's hidden fields have changed, it is about something that the user has not seen. Its boxes are then not
    ticked, and a form marked ``data-afresh`` gets nothing back.
    """
    forms = [form for form in _FORM.finditer(html) if _is_sent_to(form[0], method, path)]
    unchanged = [form for form in forms if _is_unchanged(form[0], entered)]
    candidates = unchanged or [form for form in forms if "data-afresh" not in _read_attributes(form[0])]
    if len(candidates) > 1:
        candidates = [form for form in candidates if "nhsuk-error-message" in form[0]] or unchanged
    if not candidates:
        return html
    form = candidates[0]
    filled = _INPUT.sub(lambda tag: _fill_input(tag[0], entered, keeps_ticks=bool(unchanged)), form[0])
    filled = _SELECT.sub(lambda select: _fill_select(select[0], entered), filled)
    filled = _TEXTAREA.sub(lambda area: _fill_textarea(area, entered), filled)
    return html[: form.start()] + filled + html[form.end() :]


def _is_sent_to(form: str, method: str, path: str) -> bool:
    paths = [unquote(urlsplit(unescape(action)).path) for action in _ACTION.findall(form)]
    return path in paths and _read_attributes(form).get("method", "get") == method


def _is_unchanged(form: str, entered: Mapping[str, str]) -> bool:
    inputs = map(_read_attributes, _INPUT.findall(form))
    hidden = [field for field in inputs if field.get("type") == "hidden"]
    return all(entered.get(field["name"], "") == field.get("value", "") for field in hidden)


def _fill_input(tag: str, entered: Mapping[str, str], *, keeps_ticks: bool) -> str:
    field = _read_attributes(tag)
    value = entered.get(field.get("name", ""))
    kind = field.get("type", "text")
    if kind == "file":
        return tag + _FILE_NOTE
    if (kind == "checkbox" and keeps_ticks) or (kind == "radio" and value is not None):
        return _set_attribute(tag, "checked", " checked" if value == field.get("value", "on") else "")
    if value is None or kind in ("checkbox", "hidden", "password"):
        return tag
    return _set_attribute(tag, "value", f' value="{escape(value)}"')


def _fill_select(select: str, entered: Mapping[str, str]) -> str:
    value = entered.get(_read_attributes(select).get("name", ""))
    if value is None:
        return select

    def fill_option(option: re.Match[str]) -> str:
        is_chosen = _read_attributes(option[0]).get("value") == value
        return _set_attribute(option[0], "selected", " selected" if is_chosen else "")

    return _OPTION.sub(fill_option, select)


def _fill_textarea(area: re.Match[str], entered: Mapping[str, str]) -> str:
    value = entered.get(_read_attributes(area[1]).get("name", ""))
    return area[0] if value is None else f"{area[1]}{escape(value)}</textarea>"


def _read_attributes(element: str) -> dict[str, str]:
    opening_tag = element.partition(">")[0]
    return {name: unescape(value) for name, value in _ATTRIBUTE.findall(opening_tag)}


def _set_attribute(tag: str, name: str, attribute: str) -> str:
    if name not in _read_attributes(tag):
        return f"{tag.removesuffix('>')}{attribute}>"
    return _ATTRIBUTE.sub(lambda other: attribute if other[1] == name else other[0], tag)
