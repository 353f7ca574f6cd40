"""The foundation of every service: its runtime, routing, scheduler and republishing."""
