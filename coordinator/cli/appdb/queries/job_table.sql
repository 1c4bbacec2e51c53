-- The table in which jobs record their periods. The clients create the same one if they may.
CREATE TABLE IF NOT EXISTS leasehold_job (run varchar(300), part varchar(160), fence bigint NOT NULL, commits bigint NOT NULL,
  state varchar(10) NOT NULL, last_position text, basis text, fences text, own_table bigint, newest_table bigint,
  PRIMARY KEY (run, part))
