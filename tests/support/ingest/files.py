"""Sample files for an inbox."""

from pathlib import Path

SAMPLES = Path(__file__).parents[2] / "samples"
FULL = "CS_991_CST_CSF_20260302_00000001.DAT"
FULL_BYTES = (SAMPLES / FULL.replace("991", "999")).read_bytes().replace(b"999", b"991")


def drop_file(folder: Path, name: str = FULL, content: bytes = FULL_BYTES) -> Path:
    path = folder / "991" / "from-esr" / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)
    return path
