"""Writes the declared screenshots into docs/images, or only those that are named."""

import argparse
import sys
import tempfile
from pathlib import Path
from typing import Final

from tests.screenshots.camera import open_browser, take
from tests.screenshots.shots import DEMO_SHOTS, SAMPLE_SHOTS
from tests.screenshots.trusts import open_demo, open_sample

IMAGES: Final = Path(__file__).parents[2] / "docs" / "images"
TRUSTS: Final = ((open_demo, DEMO_SHOTS), (open_sample, SAMPLE_SHOTS))


def read_names() -> set[str]:
    known = [shot.name for _, shots in TRUSTS for shot in shots]
    parser = argparse.ArgumentParser(prog="python -m tests.screenshots", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help=", ".join(known))
    names = set(parser.parse_args().names or known)
    if unknown := names.difference(known):
        parser.error(f"no such screenshot: {', '.join(sorted(unknown))}")
    return names


def main() -> None:
    names = read_names()
    with open_browser() as browser:
        for open_trust, shots in TRUSTS:
            chosen = [shot for shot in shots if shot.name in names]
            if not chosen:
                continue
            with tempfile.TemporaryDirectory() as folder, open_trust(browser, Path(folder)) as trust:
                for shot in chosen:
                    image = take(trust, shot)
                    (IMAGES / f"{shot.name}.png").write_bytes(image)
                    sys.stdout.write(f"{shot.name}.png: {len(image) // 1024} KiB\n")


if __name__ == "__main__":
    main()
