-- The marks of the accounts that a seal's approval covers. Here the payee has no currency.
CREATE TABLE IF NOT EXISTS leasehold_account (run varchar(300), seal varchar(64), payee varchar(200), account varchar(20) NOT NULL,
  PRIMARY KEY (run, seal, payee))
