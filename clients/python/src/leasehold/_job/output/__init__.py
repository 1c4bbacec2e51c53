"""A job's declared output, and the tables that its transactions use."""
