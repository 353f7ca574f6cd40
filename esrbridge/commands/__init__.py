"""CLI commands, with one module per command group (see ``docs/reference/cli.md``)."""
