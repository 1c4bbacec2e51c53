"""What a Deleter knows of files: their store, the columns that name them, the quarantine and the report."""
