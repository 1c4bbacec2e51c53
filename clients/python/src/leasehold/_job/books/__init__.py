"""What a job keeps beside its seal: entries, statements, and the accounts that an approval covers."""
