-- The application's own tables, for MySQL, MariaDB or PostgreSQL. Nothing in them is Leasehold's.
CREATE TABLE album_contract (id bigint PRIMARY KEY, rate decimal(5, 2) NOT NULL, version bigint NOT NULL DEFAULT 0);
CREATE TABLE album_share (
  contract_id bigint,
  payee varchar(100),
  ratio decimal(5, 4) NOT NULL,
  PRIMARY KEY (contract_id, payee),
  FOREIGN KEY (contract_id) REFERENCES album_contract (id)
);
CREATE TABLE track_contract (id bigint PRIMARY KEY, rate decimal(5, 2) NOT NULL, version bigint NOT NULL DEFAULT 0);
CREATE TABLE track_share (
  contract_id bigint,
  payee varchar(100),
  ratio decimal(5, 4) NOT NULL,
  PRIMARY KEY (contract_id, payee),
  FOREIGN KEY (contract_id) REFERENCES track_contract (id)
);
CREATE TABLE video_contract (id bigint PRIMARY KEY, rate decimal(5, 2) NOT NULL, version bigint NOT NULL DEFAULT 0);
CREATE TABLE video_share (
  contract_id bigint,
  payee varchar(100),
  ratio decimal(5, 4) NOT NULL,
  PRIMARY KEY (contract_id, payee),
  FOREIGN KEY (contract_id) REFERENCES video_contract (id)
);
CREATE TABLE sale (
  id bigint PRIMARY KEY,
  period varchar(100) NOT NULL,
  contract_type varchar(5) NOT NULL,
  contract_id bigint NOT NULL,
  amount decimal(12, 2) NOT NULL
);
CREATE TABLE payout (
  period varchar(100),
  sale_id bigint,
  payee varchar(100),
  amount decimal(20, 8) NOT NULL,
  PRIMARY KEY (period, sale_id, payee),
  FOREIGN KEY (sale_id) REFERENCES sale (id)
);

-- Each contract pays 70 %, shared 60 to 40. July has 10,000 sales of 100, so its payouts add up to 700,000.
INSERT INTO album_contract (id, rate) VALUES (1, 70);
INSERT INTO album_share VALUES (1, 'artist', 0.6), (1, 'label', 0.4);
INSERT INTO track_contract (id, rate) VALUES (1, 70);
INSERT INTO track_share VALUES (1, 'artist', 0.6), (1, 'label', 0.4);
INSERT INTO video_contract (id, rate) VALUES (1, 70);
INSERT INTO video_share VALUES (1, 'artist', 0.6), (1, 'label', 0.4);
INSERT INTO sale
WITH RECURSIVE digit (d) AS (SELECT 0 UNION ALL SELECT d + 1 FROM digit WHERE d < 9)
SELECT 1000 * a.d + 100 * b.d + 10 * c.d + e.d + 1, '2026-07',
       CASE e.d WHEN 0 THEN 'album' WHEN 1 THEN 'video' ELSE 'track' END, 1, 100
  FROM digit a, digit b, digit c, digit e;
