"""What the loop in chunks.py uses for each chunk: its transaction, its position, and the counts of its output."""
