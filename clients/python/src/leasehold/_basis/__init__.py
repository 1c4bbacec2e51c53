"""What a run's results rest on: its pin and its watched queries."""
