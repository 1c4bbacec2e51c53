"""The engine of a Deleter. Begin with batch_deletion.py for the worker, and with report.py for the report."""
