"""A rejected form gets back what was entered."""

import pytest

from services.console.web.refill import refill_form


def form(controls: str, seen: str = "1", attributes: str = "") -> str:
    hidden = f'<input type="hidden" name="seen" value="{seen}">'
    return f'<form action="/a%20b?page=2" method="post"{attributes}>{hidden}{controls}</form>'


def refill(html: str, **entered: str) -> str:
    return refill_form(html, "post", "/a b", {"seen": "1"} | entered)


@pytest.mark.parametrize(
    ("before", "value", "after"),
    [
        ('<input name="x">', '"><b>\\1', '<input name="x" value="&quot;&gt;&lt;b&gt;\\1">'),
        ('<input name="x" value="default" type="text">', "", '<input name="x" value="" type="text">'),
        ('<input name="x" type="password">', "secret", '<input name="x" type="password">'),
        ('<input name="x" type="checkbox" value="y">', "y", '<input name="x" type="checkbox" value="y" checked>'),
        ('<input name="other" type="checkbox" checked>', "", '<input name="other" type="checkbox">'),
        (
            '<input name="x" type="radio" value="a" checked><input name="x" type="radio" value="b&amp;c">',
            "b&c",
            '<input name="x" type="radio" value="a"><input name="x" type="radio" value="b&amp;c" checked>',
        ),
        (
            '<select name="x"><option value="a" selected>A</option><option value="b">B</option></select>',
            "b",
            '<select name="x"><option value="a">A</option><option value="b" selected>B</option></select>',
        ),
        ('<textarea name="x">old</textarea>', "</textarea>", '<textarea name="x">&lt;/textarea&gt;</textarea>'),
    ],
)
def test_each_kind_of_control_is_refilled(before: str, value: str, after: str) -> None:
    assert refill(form(before), x=value) == form(after)


def test_only_the_form_that_was_sent_is_refilled() -> None:
    empty = '<input name="why">'
    others = form(empty, seen="2") + form(empty).replace("/a%20b", "/c") + form(empty).replace("post", "get")
    assert refill(others + form(empty), why="agreed") == others + form('<input name="why" value="agreed">')


def test_a_box_is_not_ticked_for_something_that_has_changed() -> None:
    box = '<input name="sure" type="checkbox" value="yes">'
    changed = form(f'{box}<input name="why">', seen="2")
    assert refill(changed, sure="yes", why="agreed") == form(f'{box}<input name="why" value="agreed">', seen="2")


def test_a_confirmation_is_asked_for_afresh_after_a_change() -> None:
    changed = form('<input name="name">', seen="2", attributes=" data-afresh")
    assert refill(changed, name="Ada Invented") == changed


def test_the_user_is_told_to_choose_a_file_again() -> None:
    assert "Choose the file again" in refill(form('<input name="file" type="file">'))
