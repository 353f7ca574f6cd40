"""Options of ``esrbridge init`` for each kind of connection."""

HOST_KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEB"
TOTARA = ("--lms", "totara", "--lms-url", "https://learn.trust.example/", "--client-id", "bridge")
MOODLE = ("--lms", "moodle", "--lms-url", "https://learn.trust.example")
FTPS = ("--esr", "ftps", "--esr-host", "esr.example", "--esr-user", "trust", "--esr-port", "990")
SFTP = ("--esr", "sftp", "--esr-host", "esr.example", "--esr-user", "trust", "--esr-host-key", HOST_KEY)
