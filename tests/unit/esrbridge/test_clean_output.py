"""Nothing that a command prints can act on the terminal, and the commands that it suggests still work."""

import subprocess

import pytest
import typer
from rich.text import Text

from esrbridge.reports.printable import clean_output, quote_word
from esrbridge.reports.screen import Screen
from tests.support.cli import run_cli

NAME = "a\x1b]0;b\x07\x9b\u202e\rc"


def test_every_way_of_printing_is_cleaned_and_a_screen_keeps_its_own_colours(capsys):
    with clean_output():
        typer.echo(f"{NAME}\n\tnext")
        typer.echo(NAME, err=True)
        Screen(force_terminal=True, color_system="standard").print(Text("a\x1b[8m\x9bc", style="bold"))
    assert capsys.readouterr() == ("a ]0;b    c\n\tnext\n\x1b[1ma [8m c\x1b[0m\n", "a ]0;b    c\n")


def test_a_commands_output_is_cleaned(tmp_path):
    (tmp_path / NAME).write_text("not from ESR")
    assert "a ]0;b    c" in run_cli("files", "validate", tmp_path, code=None).output


@pytest.mark.parametrize("word", [NAME, "a\nb's \\n é\n", "%0A ?#\\'", "\t\ufffd1"])
def test_a_shell_reads_a_quoted_word_back(word):
    quoted = quote_word(word)
    printed = subprocess.run(["bash", "-c", f"printf %s {quoted}"], capture_output=True, check=True).stdout
    assert (quoted.isprintable(), printed.decode()) == (True, word)
