from services.competency.training.store.people import METADATA
from shared.db.migrate import run_environment

run_environment(METADATA)
