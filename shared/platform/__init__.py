"""What every service is built on: its runtime, routing, scheduler and republishing."""
