"""A Moodle learner, and the training that ESR was sent."""

from pathlib import Path

VPD = "999"
FERN = f"{VPD}-9000001"


def competences_sent(folder: Path) -> list[tuple[str, str]]:
    """Return person and competence of each line of the completion files to ESR."""
    lines = [
        line.split("~")
        for path in sorted((folder / VPD / "to-esr").glob("*_CMP_*"))
        for line in path.read_bytes().decode("iso-8859-1").split("\r\n")
        if line.startswith("TCA~")
    ]
    return [(person, competence) for line in lines for person in line if person == FERN.partition("-")[2]
            for competence in line if competence.startswith("NHS|")]  # fmt: skip
