"""What operators read about accounts and training."""
