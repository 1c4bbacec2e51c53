-- Load into the coordinator's database, as a member of lease_owner and lease_stamper.
CREATE TABLE contract (
  id bigint PRIMARY KEY,
  rate numeric(5, 2) NOT NULL,
  sales numeric NOT NULL,
  version bigint NOT NULL DEFAULT 0
);
CREATE TABLE payout (period text, contract_id bigint, amount numeric NOT NULL, PRIMARY KEY (period, contract_id));
INSERT INTO contract SELECT id, 70, 1000 FROM generate_series(1, 250) id;

SELECT * FROM lease.add_guard('contract', 'contract', ARRAY['rate', 'sales'], p_version_column => 'version');
SELECT lease.allow_edits('contract');
