-- What a transfer's record said of each payment when that came back. The record then goes on with the next payment.
CREATE TABLE IF NOT EXISTS leasehold_returned (run varchar(300), payee varchar(200), payment int, amount varchar(50) NOT NULL,
  receipt varchar(500), verdict varchar(14), resolved_by varchar(1000), seal varchar(64), sent_at varchar(20), account varchar(20),
  returned_at varchar(20) NOT NULL, PRIMARY KEY (run, payee, payment))
