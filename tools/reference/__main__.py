"""``make docs``: builds the reference in ``docs/``, if its sources have changed."""

import argparse
import sys

from tools.reference.build import ROOT, build, is_current


def _render() -> dict[str, str]:
    from tools.reference.pages import render_all  # noqa: PLC0415 - imports all six services

    return render_all()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="python -m tools.reference", description="Build the reference.")
    parser.add_argument("--check", action="store_true", help="build nothing, and exit with 1 if a build is due")
    if parser.parse_args().check:
        sys.exit(0 if is_current(ROOT) else 1)
    build(ROOT, _render)
