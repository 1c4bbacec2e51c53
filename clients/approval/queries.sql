-- The approval page's figures, for PostgreSQL, MySQL, MariaDB, SQLite and H2.
--
-- A line "-- name: condition" begins a piece of SQL. A hole such as {listed} takes a value of the client's, or else the first piece
-- with that name whose condition holds. Beside the facts of page.toml, a condition can name the server or the query that is being run.
--
-- The client gives the tables {due}, {transfer}, {account}, {entry} and {statement}; the values {job}, {period}, {run}, {seal},
-- {previous_run}, {previous_seal}, {payee} and {decimals}; the lists {sealed}, {previous_sealed}, {kept} and {output}, which have the
-- columns sealed_payee and sealed_amount; and {declared}, which has each payee with the mark of the present account.
--
-- Lists are compared by grouping them together. A join would be quadratic while the server has no statistics for the period.

-- text: mysql
CHAR(200) CHARACTER SET utf8mb4
-- text:
VARCHAR

-- exactly: mysql
COLLATE utf8mb4_bin
-- exactly: postgresql
COLLATE "C"
-- exactly:

-- like_own_tables: postgresql
COLLATE "default"
-- like_own_tables:
{exactly}

-- These two keep a month's comparison in the server's memory. PostgreSQL would compile a query for longer than it runs it.
-- settings: postgresql
SELECT set_config(name, CASE name WHEN 'jit' THEN 'off' ELSE '32MB' END, true) FROM pg_settings WHERE name IN ('jit', 'work_mem')
-- settings:
SELECT 1

-- in_memory: mysql
/*+ SET_VAR(tmp_table_size = 134217728) SET_VAR(sort_buffer_size = 33554432) */
-- in_memory:

-- length: sqlite
LENGTH
-- length:
CHAR_LENGTH

-- number: postgresql
numeric
-- number:
decimal(48, 18)

-- currency: currencies
CAST(REGEXP_REPLACE(payee, '^([^/]*$|.*/)', '') AS {text})
-- currency:
''

-- chosen: search currencies
(payee = {payee} OR SUBSTR(payee, 1, {length}({payee}) + 1) = {payee_and_slash})
-- chosen: search
payee = {payee}
-- chosen:
1 = 1

-- ---- what operators have decided ----

-- decisions: postgresql
SELECT kind, name, decision FROM lease_outbox.decision
-- decisions:
SELECT kind, CAST(name AS CHAR(600) CHARACTER SET utf8mb4) COLLATE utf8mb4_bin AS name, decision FROM leasehold_decision

-- halts:
SELECT kind, name, decision FROM ({decisions}) decided WHERE decision IN ('paid_elsewhere', 'abandoned', 'cancelled', 'paused')

-- of_stops:
FROM ({decisions}) decided WHERE decision = 'stopped' AND SUBSTR(name, 1, {length}({run}) + 1) = {run_and_slash}

-- stops: has_decisions
UNION ALL SELECT CAST(SUBSTR(name, {length}({run}) + 2) AS {text}) {exactly}, 0, NULL, NULL, NULL, NULL, 1 {of_stops}
-- stops:

-- ---- the payments and their states ----

-- any_record: has_decisions
SELECT 1 FROM (SELECT 1 AS one) one WHERE EXISTS (SELECT 1 FROM {transfer} transfers WHERE run = {run}) OR EXISTS (SELECT 1 {of_stops})
-- any_record:
SELECT 1 FROM {transfer} transfers WHERE run = {run} LIMIT 1

-- copy:
SELECT payee AS sealed_payee, amount AS sealed_amount FROM {due} copied WHERE run = {run}

-- listed: released
{copy}
-- listed:
{sealed}

-- amounts:
SELECT sealed_payee AS payee, CAST(sealed_amount AS {number}) AS due FROM ({listed}) listed

-- unsent: closed
'not_from_here'
-- unsent: released
'waiting'
-- unsent: open
'unreleased'
-- unsent:
'not_from_here'

-- without_class:
REPLACE(REPLACE(detail, 'TransferRefusedException: ', ''), 'TransferRefused: ', '')

-- records:
SELECT CAST(payee AS {text}) {exactly} AS payee, 0 AS due,
       CASE WHEN verdict = 'restored' THEN 'undecided'
            WHEN receipt = '~file' THEN 'unexported'
            WHEN state IN ('sent', 'confirmed') AND verdict = 'paid_elsewhere' THEN 'by_hand'
            WHEN state IN ('sent', 'confirmed') THEN 'paid'
            WHEN state = 'begun' THEN 'on_its_way'
            WHEN state IN ('undecided', 'disputed') THEN 'undecided'
            WHEN verdict = 'stopped' THEN 'stopped'
            WHEN verdict = 'other_account' THEN 'account_changed'
            WHEN amount LIKE '-%' THEN NULL
            WHEN state IN ('refused', 'returned', 'held') THEN state
            WHEN detail IS NOT NULL THEN 'not_sent' END AS recorded,
       CASE WHEN state IN ('sent', 'confirmed') THEN CAST(amount AS {number}) END AS paid,
       CASE WHEN state NOT IN ('sent', 'confirmed') THEN {without_class} END AS reason,
       CASE WHEN state IN ('sent', 'confirmed') THEN sent_at END AS sent_at, 0 AS is_stopped
  FROM {transfer} transfers WHERE run = {run}

-- states: recorded
SELECT payee, due, paid, reason, sent_at,
       CASE WHEN recorded IN ('unexported', 'by_hand', 'paid', 'on_its_way', 'undecided') THEN recorded
            WHEN due < 0 THEN 'negative'
            WHEN is_stopped = 1 THEN 'stopped'
            ELSE COALESCE(recorded, {unsent}) END AS state
  FROM (SELECT payee, SUM(due) AS due, MAX(recorded) AS recorded, MAX(paid) AS paid, MAX(reason) AS reason,
               MAX(sent_at) AS sent_at, MAX(is_stopped) AS is_stopped
          FROM ({records}
                UNION ALL SELECT CAST(payee AS {text}) {exactly}, due, NULL, NULL, NULL, NULL, 0 FROM ({amounts}) amounts
                {stops}) sides
         GROUP BY payee) together
 WHERE due <> 0 OR paid <> 0 OR recorded IN ('on_its_way', 'undecided')
-- states:
SELECT payee, due, CAST(NULL AS {number}) AS paid, '' AS reason, '' AS sent_at, CASE WHEN due < 0 THEN 'negative' ELSE {unsent} END AS state
  FROM ({amounts}) amounts WHERE due <> 0

-- payments:
SELECT payee, {currency} AS currency, due, paid, state, reason, sent_at,
       CASE WHEN paid <> due THEN 'differences'
            WHEN state = 'by_hand' THEN 'by_hand'
            WHEN state = 'negative' THEN 'negatives'
            WHEN state IN ('undecided', 'refused', 'returned', 'account_changed', 'held', 'stopped', 'not_sent') THEN 'unpaid'
            WHEN due <> ROUND(due, {decimals}) THEN 'fractions'
            WHEN state IN ('paid', 'on_its_way') THEN 'sent' END AS list
  FROM ({states}) states

-- totals:
SELECT {in_memory} state, currency, list, COUNT(*), SUM(COALESCE(paid, due)),
       SUM(CASE WHEN due > 0 THEN 1 ELSE 0 END), SUM(CASE WHEN due > 0 THEN due ELSE 0 END)
  FROM ({payments}) payments GROUP BY state, currency, list

-- previous: previous_released
SELECT payee AS sealed_payee, amount AS sealed_amount FROM {due} copied WHERE run = {previous_run}
-- previous:
{previous_sealed}

-- previous_totals:
SELECT currency, COUNT(*), SUM(due)
  FROM (SELECT {currency} AS currency, due
          FROM (SELECT sealed_payee AS payee, CAST(sealed_amount AS {number}) AS due FROM ({previous}) listed) amounts WHERE due > 0) paid
 GROUP BY currency ORDER BY currency

-- download:
SELECT payee, currency, due, state, paid, reason FROM ({payments}) payments WHERE state <> 'negative' ORDER BY payee {exactly}

-- ---- the tables ----
-- Each row has the name of its table, or '' for any; the number of that table's rows in its currency, or 0; the currency; and the cells.

-- one_payment:
SELECT '', 0, currency, payee, due, paid, state, sent_at, reason FROM ({payments}) payments WHERE {chosen} ORDER BY payee

-- one_statement:
SELECT '', 0, {currency}, payee, brought, corrections, earned, paid, carried FROM {statement} statements
 WHERE run = {run} AND {chosen} ORDER BY payee

-- statements:
SELECT '', 0, currency, SUM(CAST(brought AS {number})), SUM(CAST(corrections AS {number})), SUM(CAST(earned AS {number})),
       SUM(CAST(paid AS {number})), SUM(CAST(carried AS {number}))
  FROM (SELECT {currency} AS currency, brought, corrections, earned, paid, carried FROM {statement} statements WHERE run = {run}) own
 GROUP BY currency ORDER BY currency

-- corrections:
SELECT '', COUNT(*) OVER (PARTITION BY currency), currency, payee, amount, reason, author
  FROM (SELECT {currency} AS currency, payee, entry_key, amount, CASE WHEN reason = '' THEN type ELSE reason END AS reason, author
          FROM {entry} entries WHERE job = {job} AND period = {period} AND {chosen}) taken
 ORDER BY ABS(CAST(amount AS {number})) DESC, payee, entry_key LIMIT 1000

-- exceptions:
SELECT {in_memory} list, total, currency, payee, due, paid, state, reason
  FROM (SELECT payments.*, COUNT(*) OVER (PARTITION BY list, currency) AS total,
               ROW_NUMBER() OVER (PARTITION BY list, currency ORDER BY ABS(due) DESC, payee) AS place
          FROM ({payments}) payments WHERE list <> 'sent') ranked
 WHERE place <= CASE WHEN list = 'fractions' THEN 10 ELSE 1000 END ORDER BY currency, place

-- largest: currencies
SELECT '', 0, currency, payee, due
  FROM (SELECT payee, due, currency, ROW_NUMBER() OVER (PARTITION BY currency ORDER BY due DESC, payee {exactly}) AS place
          FROM (SELECT payee, due, {currency} AS currency FROM ({amounts}) amounts WHERE due > 0) positive) ranked
 WHERE place <= 10 ORDER BY currency, place
-- largest:
SELECT '', 0, '', payee, due FROM ({amounts}) amounts WHERE due > 0 ORDER BY due DESC, payee {exactly} LIMIT 10

-- since_previous:
{compared}
-- since_release:
{compared}
-- since_statement:
{compared}
-- since_approval:
{compared}

-- earlier: since_previous
{previous}
-- earlier: since_release
{copy}
-- earlier: since_statement
SELECT payee AS sealed_payee, earned AS sealed_amount FROM {statement} statements WHERE run = {run}
-- earlier:
{kept}

-- later: since_previous
{listed}
-- later: since_statement
{output}
-- later:
{sealed}

-- sort_of_change: since_previous
CASE WHEN earlier <= 0 AND later > 0 THEN 'new' WHEN earlier > 0 AND later <= 0 THEN 'missing' ELSE 'changes' END
-- sort_of_change:
''

-- changes_max: since_previous
10
-- changes_max:
100

-- changed:
SELECT payee, earlier, later, {currency} AS currency, {sort_of_change} AS list
  FROM (SELECT payee, COALESCE(SUM(earlier), 0) AS earlier, COALESCE(SUM(later), 0) AS later
          FROM (SELECT CAST(sealed_payee AS {text}) {exactly} AS payee, CAST(sealed_amount AS {number}) AS earlier, 0 AS later
                  FROM ({earlier}) one
                UNION ALL
                SELECT CAST(sealed_payee AS {text}) {exactly}, 0, CAST(sealed_amount AS {number}) FROM ({later}) other) sides
         GROUP BY payee) together
 WHERE earlier <> later

-- ranked_changes:
SELECT changed.*, ROW_NUMBER() OVER (PARTITION BY list, currency ORDER BY ABS(later - earlier) DESC, payee) AS place FROM ({changed}) changed

-- The rows that are not shown are counted as one group, because MySQL is slow to count them in a window.
-- compared:
SELECT {in_memory} list, total, currency, payee, earlier, later, later - earlier
  FROM (SELECT list, currency, shown, SUM(COUNT(*)) OVER (PARTITION BY list, currency) AS total,
               MAX(payee) AS payee, MAX(earlier) AS earlier, MAX(later) AS later
          FROM (SELECT ranked.*, CASE WHEN place <= {changes_max} THEN place ELSE 0 END AS shown FROM ({ranked_changes}) ranked) cut
         GROUP BY list, currency, shown) counted
 WHERE shown > 0 ORDER BY currency, shown

-- own_mark:
(SELECT marks.account FROM {account} marks WHERE marks.run = {run} AND marks.seal = {seal} AND marks.payee = present.payee {like_own_tables})

-- Before the approval, the account is compared with the previous period's, or else with that at the time of the seal.
-- earlier_mark: previous !approved
COALESCE((SELECT marks.account FROM {account} marks
           WHERE marks.run = {previous_run} AND marks.seal = {previous_seal} AND marks.payee = present.payee {like_own_tables}), {own_mark})
-- earlier_mark:
{own_mark}

-- is_listed: previous !approved
{own_mark} IS NOT NULL
-- is_listed:
1 = 1

-- earlier_seal: previous !approved
run = {previous_run} AND seal = {previous_seal}
-- earlier_seal:
run = {run} AND seal = {seal}

-- On PostgreSQL, this is faster than looking each payee up.
-- suspects: postgresql
{declared} EXCEPT SELECT payee {exactly}, account FROM {account} marks WHERE {earlier_seal}
-- suspects:
{declared}

-- No approval covers an account while an earlier change of it is unconfirmed.
-- sort_of_account: approved
'unapproved_accounts'
-- sort_of_account:
CASE WHEN EXISTS (SELECT 1 FROM {account} marks
                   WHERE marks.run = {job} AND marks.seal = 'unconfirmed' AND marks.payee = present.payee {like_own_tables})
     THEN 'unapproved_accounts' ELSE 'new_accounts' END

-- The last column is not shown. It lets the page notice a further change before the approval.
-- accounts:
SELECT list, COUNT(*) OVER (PARTITION BY list), '', payee, SUBSTR(earlier, 17), SUBSTR(mark, 17), mark
  FROM (SELECT payee, mark, earlier, CAST({sort_of_account} AS {text}) AS list
          FROM (SELECT payee, mark, {earlier_mark} AS earlier FROM ({suspects}) present) present
         WHERE CASE WHEN mark {exactly} <> earlier THEN {is_listed} END) changed
 ORDER BY payee LIMIT 1000
