from services.competency.reporting.statistics.figures import compute_percent
from tests.support.acceptance.warehouse import run_guide_sql


def test_the_guide_rounds_as_the_board_pack_does(tmp_path):
    shares = [(valid, required) for required in (3, 16, 400, 2000) for valid in range(required + 1)]
    lines = [f"1,{valid}/{required},{valid},{required}" for valid, required in shares]
    (tmp_path / "requirements.csv").write_text("\n".join(["person_id,subject,valid,required", *lines]))

    figures = run_guide_sql(tmp_path).values()

    assert len(figures) == len(shares) + 1
    assert [percent for *_, percent in figures] == [compute_percent(valid, required) for valid, required, _ in figures]
