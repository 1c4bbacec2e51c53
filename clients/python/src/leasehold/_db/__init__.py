"""The application's databases. Nothing here knows of a lease."""
