from services.confirmations.schema import METADATA
from shared.db.migrate import run_environment

run_environment(METADATA)
