"""Written by tools/findings/generate.py from coordinator/cli/appdb/queries/. Do not edit."""

COLUMNS = {
    "due": "run varchar(300), seal varchar(64), payee varchar(200), amount varchar(50) NOT "
    "NULL, PRIMARY KEY (run, seal, payee)",
    "transfer": "run varchar(300), payee varchar(200), state varchar(10) NOT NULL, amount "
    "varchar(50) NOT NULL, fence bigint NOT NULL, key_number int NOT NULL, sends int "
    "NOT NULL, failures int NOT NULL, receipt varchar(500), detail varchar(1000), "
    "resolved_by varchar(1000), generation bigint NOT NULL DEFAULT 0, currency "
    "varchar(12), payment int NOT NULL DEFAULT 1, keyed_at bigint, verdict "
    "varchar(14), noticed int NOT NULL DEFAULT 0, seal varchar(64), sent_at "
    "varchar(20), account varchar(20), PRIMARY KEY (run, payee)",
    "return": "run varchar(300), payee varchar(200), payment int, receipt varchar(200), reason "
    "varchar(1000) NOT NULL, noticed_by varchar(1000), sequel varchar(10), PRIMARY "
    "KEY (run, payee, payment, receipt)",
    "returned": "run varchar(300), payee varchar(200), payment int, amount varchar(50) NOT NULL, "
    "receipt varchar(500), verdict varchar(14), resolved_by varchar(1000), seal "
    "varchar(64), sent_at varchar(20), account varchar(20), returned_at varchar(20) "
    "NOT NULL, PRIMARY KEY (run, payee, payment)",
    "approval": "run varchar(300), seal varchar(64), approver varchar(200) NOT NULL, approved_at "
    "varchar(20) NOT NULL, PRIMARY KEY (run, seal)",
    "account": "run varchar(300), seal varchar(64), payee varchar(200), account varchar(20) NOT "
    "NULL, PRIMARY KEY (run, seal, payee)",
    "entry": "job varchar(150), payee varchar(200), entry_key varchar(120), type varchar(10) "
    "NOT NULL, amount varchar(50) NOT NULL, origin varchar(100) NOT NULL, period "
    "varchar(100) NOT NULL, reason varchar(1000) NOT NULL, author varchar(200) NOT "
    "NULL, booked_at varchar(20) NOT NULL, PRIMARY KEY (job, payee, entry_key), "
    "UNIQUE (job, period, payee, entry_key), UNIQUE (job, origin, payee, entry_key)",
    "statement": "run varchar(300), payee varchar(200), brought varchar(50) NOT NULL, corrections "
    "varchar(50) NOT NULL, earned varchar(50) NOT NULL, paid varchar(50) NOT NULL, "
    "carried varchar(50) NOT NULL, PRIMARY KEY (run, payee)",
}
DIFFERENCES = (
    "SELECT payee, due, paid, booked, CASE WHEN paid IS NULL THEN 0 ELSE CAST(due AS "
    "decimal(48, 18)) - CAST(paid AS decimal(48, 18)) END - booked AS difference FROM"
    " (SELECT t.payee, CASE WHEN t.state IN ('sent', 'confirmed') AND "
    "COALESCE(t.receipt, '') <> '~file' THEN t.amount END AS paid, COALESCE((SELECT "
    "d.amount FROM leasehold_due d WHERE d.run = t.run AND d.seal = $4 AND d.payee = "
    "t.payee), '0') AS due, COALESCE((SELECT SUM(CAST(e.amount AS decimal(48, 18))) "
    "FROM leasehold_entry e WHERE e.job = $2 AND e.origin = $3 AND e.payee = t.payee "
    "AND e.type = 'difference'), 0) AS booked FROM leasehold_transfer t WHERE t.run ="
    " $1 AND t.state NOT IN ('begun', 'undecided', 'disputed')) compared"
)
ACCOUNT_MARK = (
    "CASE WHEN CAST(account AS varchar) <> '' THEN "
    "left(encode(sha256(convert_to(concat(payee, '/', account), 'UTF8')), 'hex'), 16)"
    " || right(CAST(account AS varchar), 4) ELSE '' END"
)
ACCOUNT_MARK_MYSQL = (
    "CASE WHEN LENGTH(account) > 0 THEN CONCAT(LEFT(SHA2(CONCAT(CAST(payee AS "
    "BINARY), '/', CAST(account AS BINARY)), 256), 16), RIGHT(CAST(account AS CHAR "
    "CHARACTER SET utf8mb4), 4) COLLATE utf8mb4_bin) ELSE '' END"
)
