-- Each payee's statement for a period.
CREATE TABLE IF NOT EXISTS leasehold_statement (run varchar(300), payee varchar(200), brought varchar(50) NOT NULL,
  corrections varchar(50) NOT NULL, earned varchar(50) NOT NULL, paid varchar(50) NOT NULL, carried varchar(50) NOT NULL,
  PRIMARY KEY (run, payee))
