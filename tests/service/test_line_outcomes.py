"""The outcome reported for one line of a file."""

from collections.abc import Mapping

from esrbridge.embedded import as_role
from services.ingest.listing import get_line_outcome
from services.ingest.to_esr import store as answers_store
from shared.accounting import Fate
from shared.db.engine import make_engine
from shared.db.ledger import OutcomeLedger

VPD = "991"
FILE = "CS_991_CST_CSC_20260303_00000002.DAT"


async def test_dead_lettered_line_reports_only_its_own_code(database: str, passwords: Mapping[str, str]) -> None:
    engine = make_engine(as_role(database, "ingest", passwords["ingest"]), name="test", pool=2)
    ledger = OutcomeLedger("ingest")
    by_line = {2: Fate.DEAD_LETTERED, 3: Fate.DEAD_LETTERED, 4: Fate.DEAD_LETTERED, 5: Fate.APPLIED}
    async with engine.begin() as connection:
        await ledger.decide(connection, [((VPD, FILE), line, line_outcome) for line, line_outcome in by_line.items()])
        error_codes = [(VPD, FILE, 2, "R103"), (VPD, FILE, 3, "R902"), (VPD, FILE, 5, "R101"), ("992", FILE, 4, "R111")]
        await answers_store.save_error_codes(connection, error_codes)
        outcomes = {line: await get_line_outcome(connection, ledger, VPD, FILE, line) for line in range(1, 6)}
    await engine.dispose()
    assert outcomes.pop(1) is None
    assert {line: outcome and outcome.to_json().get("code") for line, outcome in outcomes.items()} == {
        2: "R103",
        3: "R902",
        4: None,
        5: None,
    }
    assert [outcome.fate for outcome in outcomes.values() if outcome] == ["dead_lettered"] * 3 + ["applied"]
