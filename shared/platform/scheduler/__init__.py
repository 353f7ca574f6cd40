"""The scheduler: runs each service's named steps once a day per trust, on one replica, and records the runs."""
