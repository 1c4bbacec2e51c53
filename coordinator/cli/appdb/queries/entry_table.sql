-- The amounts that a period adds to what its payees have earned. The two unique keys are only indexes, in a form that every
-- server takes within this statement.
CREATE TABLE IF NOT EXISTS leasehold_entry (job varchar(150), payee varchar(200), entry_key varchar(120), type varchar(10) NOT NULL,
  amount varchar(50) NOT NULL, origin varchar(100) NOT NULL, period varchar(100) NOT NULL, reason varchar(1000) NOT NULL,
  author varchar(200) NOT NULL, booked_at varchar(20) NOT NULL, PRIMARY KEY (job, payee, entry_key),
  UNIQUE (job, period, payee, entry_key), UNIQUE (job, origin, payee, entry_key))
