"""Any LMS that is fed by files: operations are written to a folder."""
