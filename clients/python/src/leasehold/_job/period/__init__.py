"""One attempt at a period. Start with attempt.py, which calls the steps: begin, work, complete and end."""
