"""The web console: sign-in, permissions and pages. The API uses the same permissions."""
