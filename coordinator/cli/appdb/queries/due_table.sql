-- A release's copy of the sealed amounts. The clients create the same one if they may. MySQL's has its engine and collation added.
CREATE TABLE IF NOT EXISTS leasehold_due (run varchar(300), seal varchar(64), payee varchar(200), amount varchar(50) NOT NULL,
  PRIMARY KEY (run, seal, payee))
