"""The table leasehold_job, and the JSON in its rows. clients/records.md describes them."""
