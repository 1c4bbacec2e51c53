"""The table leasehold_job, and the JSON in its rows. docs/reference/job-record.md describes them."""
