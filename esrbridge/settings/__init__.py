"""Settings validation and the services' database passwords."""
