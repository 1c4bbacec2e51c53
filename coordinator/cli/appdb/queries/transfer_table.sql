-- The record of each transfer. The clients create the same one if they may. MySQL's has its engine and collation added.
CREATE TABLE IF NOT EXISTS leasehold_transfer (run varchar(300), payee varchar(200), state varchar(10) NOT NULL,
  amount varchar(50) NOT NULL, fence bigint NOT NULL, key_number int NOT NULL, sends int NOT NULL, failures int NOT NULL,
  receipt varchar(500), detail varchar(1000), resolved_by varchar(1000), generation bigint NOT NULL DEFAULT 0, currency varchar(12),
  payment int NOT NULL DEFAULT 1, keyed_at bigint, verdict varchar(14), noticed int NOT NULL DEFAULT 0, seal varchar(64),
  sent_at varchar(20), account varchar(20), PRIMARY KEY (run, payee))
