-- Who has first approved each seal.
CREATE TABLE IF NOT EXISTS leasehold_approval (run varchar(300), seal varchar(64), approver varchar(200) NOT NULL,
  approved_at varchar(20) NOT NULL, PRIMARY KEY (run, seal))
