"""The service framework: components, loops, HTTP routes and settings."""
