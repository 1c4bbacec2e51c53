"""The decisions that every client shares. They have no effects, and tests/clients/rules/ has their tables."""
