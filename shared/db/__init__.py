"""Storage that all services use: engine, outbox, line outcomes, versioned facts, migrations, trust isolation."""
