"""Totara integration using its GraphQL API, HR Import, completion upload and the ESR Bridge plugin."""
