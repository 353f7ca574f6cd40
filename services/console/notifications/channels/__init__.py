"""One sender for each kind of channel: SMTP, webhook and Apprise."""
