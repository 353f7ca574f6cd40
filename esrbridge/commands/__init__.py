"""CLI commands, with one module per command group (see ``docs/cli.md``)."""
