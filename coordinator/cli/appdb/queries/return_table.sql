-- The notices of returned payments. The clients create the same one if they may. MySQL's has its engine and collation added.
CREATE TABLE IF NOT EXISTS leasehold_return (run varchar(300), payee varchar(200), payment int, receipt varchar(200),
  reason varchar(1000) NOT NULL, noticed_by varchar(1000), sequel varchar(10), PRIMARY KEY (run, payee, payment, receipt))
