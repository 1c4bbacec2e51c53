"""The rows that a seal covers: their list, their digest, and why they cannot be sent."""
