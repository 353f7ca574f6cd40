"""Plans and runs bulk replays and discards of dead letters."""
