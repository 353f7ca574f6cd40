"""``make docs``: regenerates the reference. Run it in the root of the repository."""

from pathlib import Path

from tools.reference.pages import write_all

if __name__ == "__main__":
    write_all(Path("docs"))
