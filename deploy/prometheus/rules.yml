# Alerts on Leasehold, and what the dashboard reads of them. Each says what it means and which command tells more and deals with it.
# Conditions are written as `expression comparison number`: tests/system/watching/ asks a real Prometheus for each expression, and tries each alert.
#
# severity: critical wakes somebody, for work stands still or soon will; warning can wait for the morning.
groups:
  - name: leasehold
    rules:
      - record: lease:answers:rate5m
        expr: sum by (kind, outcome) (rate(lease_answers_total[5m]))
      - record: lease:batch_seconds:p99_5m
        expr: histogram_quantile(0.99, sum by (lane, le) (rate(lease_batch_seconds_bucket[5m])))
      - record: lease:reaper_late_seconds:p90_10m
        expr: histogram_quantile(0.9, sum by (le) (rate(lease_reaper_late_seconds_bucket[10m])))

  - name: leasehold-stands-still
    rules:
      - alert: LeaseholdNoCoordinator
        expr: (sum(min by (instance) (lease_ready)) or vector(0)) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No coordinator is ready
          description: No coordinator has been ready for two minutes. Leases still expire by the database clock, but renewals, grants and results may have stopped. Commands wait in Kafka.
          runbook: The body of /readyz names the failing check. "leasectl doctor" checks the database, brokers, topics and privileges.
      - alert: LeaseholdRenewalsLate
        expr: max(lease_topic_lag_seconds{topic=~".*lease[.]renewals"}) > 10
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Renewals are delayed by {{ $value | humanizeDuration }}
          description: Renewals have waited for more than ten seconds. Leases with a shorter TTL expire although their holders are alive.
          runbook: '"leasectl lag" shows the delayed partitions, and "leasectl stuck" shows whether the database is blocked. More coordinators help while partitions outnumber them.'
      - alert: LeaseholdNothingPublished
        expr: max(lease_journal_unpublished_seconds) > 60
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: A decision has been unpublished for {{ $value | humanizeDuration }}
          description: A decision has been unpublished for more than a minute. Clients get no results, and no items are granted. Nothing is lost; the relay publishes the backlog in order when it recovers.
          runbook: Run "leasectl stuck", and search for "relay stepped down" in the log of the coordinator with lease_relay_has_role 1. "leasectl topics" checks the output topics.
      - alert: LeaseholdPartitionHalted
        expr: sum by (instance) (max_over_time(lease_partitions_halted[1m])) > 0      # each try to read it again ends the halt for a moment
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} has halted {{ $value }} partitions'
          description: An input topic was recreated, truncated or repartitioned, or an ACL denies reading it (retried every few seconds). Its commands wait; other partitions continue.
          runbook: /readyz and the log line "partition halted" give the cause. "leasectl accept TOPIC --plan" shows where reading would resume.
      - alert: LeaseholdPartitionStalled
        expr: max(lease_partitions_stalled) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $value }} input partitions are not read'
          description: An input partition has had no owner, or no progress while commands wait in it, for two minutes. Coordinators have tried to mend that by rejoining their group.
          runbook: '"leasectl stuck" names the partitions, and "leasectl lag" their coordinators. Stop any other program that uses their consumer group, or restart them.'
      - alert: LeaseholdStateIncomplete
        expr: max(lease_state_incomplete_seconds) > 600
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: lease.state has been incomplete for {{ $value | humanizeDuration }}
          description: A rebuild of lease.state has not ended after ten minutes. Topic gates admit nothing until it has.
          runbook: '"leasectl stuck" shows how many leases are written. If that does not rise, search for "relay stepped down" in the coordinators'' logs, and check that they all have the current release.'
      - alert: LeaseholdPartitionLeaderless
        expr: max(lease_partitions_leaderless) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $value }} partitions have no leader'
          description: An input or output partition has had no leader for a minute. Its commands or results wait. Items that expire meanwhile keep their attempts.
          runbook: '"leasectl stuck" names the partitions. Restart a broker that holds an in-sync replica.'
      - alert: LeaseholdTopicMissing
        expr: max(lease_topics_missing) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $value }} topics are missing or unreadable'
          description: A topic has been missing, or denied by an ACL, for a minute. If it is a kind's, none of its commands is decided and other kinds continue. Any other topic holds up all kinds.
          runbook: '"leasectl stuck" names the topics, and "leasectl topics apply" creates them. For an ACL, run "leasectl doctor".'
      - alert: LeaseholdDatabaseAway
        expr: max by (instance) (lease_database_away_seconds) > 30
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} has not reached PostgreSQL for {{ $value | humanizeDuration }}'
          description: PostgreSQL has been unavailable to this coordinator for more than 30 seconds. It decides nothing and gives up its partitions after database_grace_ms. Leases that cannot be renewed expire.
          runbook: '"leasectl doctor" tries the same connection and reports the error.'
      - alert: LeaseholdGuardBroken
        expr: max(lease_guard_findings{stops_starts="true"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: '{{ $value }} guard faults block starts'
          description: A guarded table was altered so that edits could bypass a lease. Starts over its rows are refused until it is repaired.
          runbook: '"leasectl doctor", the view lease.guard_findings and the log line "guard" name the table and the statement that repairs it.'

  - name: leasehold-needs-somebody
    rules:
      - alert: LeaseholdCoordinatorGone
        expr: min by (instance) (up{job="leasehold"}) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has been down for ten minutes'
          description: Prometheus has not scraped this coordinator for ten minutes. Any other coordinators take over its work. The scrape job must be named leasehold.
          runbook: The end of its log says why it exited. Run "leasectl doctor" on its host to check whether it can start.
      - alert: LeaseholdNotReady
        expr: min by (instance) (lease_ready) < 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has not been ready for ten minutes'
          description: A running coordinator has not been ready for ten minutes. Any other coordinators take over its work.
          runbook: Its /readyz names the failing check. Run "leasectl doctor" on its host for details.
      - alert: LeaseholdBacklog
        expr: max by (topic) (lease_topic_lag_seconds{topic!~".*lease[.]renewals"}) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Commands on {{ $labels.topic }} are delayed by {{ $value | humanizeDuration }}
          description: Commands have waited for more than five minutes. Renewals have their own topic and are not delayed, but a lease can expire while its finish waits.
          runbook: '"leasectl lag" shows the lag of each partition, and "leasectl stats" shows whether traffic has grown.'
      - alert: LeaseholdDeadLetters
        expr: sum by (reason) (increase(lease_dead_letters_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: 'New dead letters: {{ $labels.reason }}'
          description: Messages that could not be processed arrived in the last 15 minutes. Their producers got no result. They are kept in the journal and on lease.dead-letters.
          runbook: '"leasectl dlq ls" shows the origin and cause of each.'
      - alert: LeaseholdManyStale
        expr: sum(rate(lease_refusals_total{outcome="stale"}[15m])) / sum(rate(lease_answers_total[15m])) > 0.05
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value | humanizePercentage }} of commands carry a stale fence'
          description: More than 5% of commands come from replaced holders. They are rejected, but work is repeated. Workers pause for longer than their TTL or renew too late.
          runbook: '"leasectl tail results" shows the holders, and "leasectl timeline KIND/LEASE" shows how one lost its lease. Consider a longer ttl_ms.'
      - alert: LeaseholdCases
        expr: max by (what) (lease_cases) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} leases need an operator ({{ $labels.what }})'
          description: Leases have needed an operator decision for 15 minutes. They do not resume automatically, and their resources may stay blocked.
          runbook: '"leasectl cases" lists them with evidence, and "leasectl resolve" records the decision.'
      - alert: LeaseholdRunFailed
        expr: (label_replace(max by (run) (lease_run_problem{problem="failed"}), "kind", "$1", "run", "([^/]*)/.*") or vector(0)) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.run }} has failed'
          description: 'The run failed more than five minutes ago and has not succeeded since.{{ range printf "topk(1, lease_run_progress_info{run=%q})" $labels.run | query }} Progress: {{ .Labels.progress }}{{ end }}'
          runbook: '"leasectl stuck" shows the last error and what to do. "leasectl dismiss" accepts the failure.'
      - alert: LeaseholdRunUnfinished
        expr: (label_replace(max by (run) (lease_run_problem{problem="unfinished"}), "kind", "$1", "run", "([^/]*)/.*") or vector(0)) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.run }} is unfinished'
          description: 'The run crashed or was cancelled, and a part of its work may be committed.{{ range printf "topk(1, lease_run_progress_info{run=%q})" $labels.run | query }} Progress: {{ .Labels.progress }}{{ end }}'
          runbook: '"leasectl stuck" says how it can go on, and "leasectl show" how far it came.'
      - alert: LeaseholdRunRefused
        expr: (label_replace(max by (run) (lease_run_problem{problem="refused"}), "kind", "$1", "run", "([^/]*)/.*") or vector(0)) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.run }} could not start'
          description: A scheduled start was refused 15 minutes ago, and none was granted since.
          runbook: '"leasectl stuck" names the cause. Remove it and start the run, or use "leasectl dismiss".'
      - alert: LeaseholdRunOverdue
        expr: (label_replace(max by (run) (lease_run_problem{problem="overdue"}), "kind", "$1", "run", "([^/]*)/.*") or vector(0)) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.run }} is overdue'
          description: A job or a recurring run has not succeeded as often as it is expected to. It fails, hangs or is no longer started. Or a run or an item has been held for longer than its kind's overdue_after.
          runbook: '"leasectl stuck" says which. Check its scheduler or its holder, or use "leasectl retire" if the job is gone for good.'
      - alert: LeaseholdPeriodBlocked
        expr: (label_replace(max by (run) (lease_run_problem{problem="blocked"}), "kind", "$1", "run", "([^/]*)/.*") or vector(0)) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.run }} is blocked'
          description: A job refuses to begin this period, because it might pay it twice. Later periods wait for it.
          runbook: '"leasectl stuck" names the cause and the remedy.'
      - alert: LeaseholdPeriodOwed
        expr: (label_replace(max by (run) (lease_run_problem{problem="owed"}), "kind", "$1", "run", "([^/]*)/.*") or vector(0)) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.run }} is owed and late'
          description: The period is due, and its job has not settled it in time.
          runbook: '"leasectl stuck" says what it waits for. "leasectl close" tells the job that it is not owed.'
      - alert: LeaseholdPeriodChanged
        expr: (label_replace(max by (run) (lease_run_problem{problem="late_change"}), "kind", "$1", "run", "([^/]*)/.*") or vector(0)) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.run }} has changed since it finished'
          description: Rows that the job read for this period have changed, so its total is out of date.
          runbook: 'Settle the difference in a later period and use "leasectl dismiss", or redo the period with "leasectl start-over".'
      - alert: LeaseholdPeriodDoubted
        expr: (label_replace(max by (run) (lease_run_problem{problem="doubted"}), "kind", "$1", "run", "([^/]*)/.*") or vector(0)) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.run }} is sealed, but in doubt'
          description: The amounts of a sealed period may be wrong, so none of its money is released.
          runbook: '"leasectl stuck" names the doubts. Check the amounts, and then dismiss the doubts or redo the period.'
      - alert: LeaseholdPeriodUnsent
        expr: (label_replace(max by (run) (lease_run_problem{problem="unsent"}), "kind", "$1", "run", "([^/]*)/.*") or vector(0)) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.run }} has unsent transfers'
          description: A period was released six hours ago, and some of its transfers are still waiting.
          runbook: '"leasectl transfer ls" lists them. Check the forwarder, the workers and the bank.'
      - alert: LeaseholdJobUnprotected
        expr: (label_replace(max by (run) (lease_run_problem{problem="unprotected"}), "kind", "$1", "run", "([^/]*)/.*") or vector(0)) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.run }} may pay a wrong total'
          description: The job reads a table that is neither guarded nor watched, writes a table that its discard does not clean up, has returned to a position, or may watch other hours than it pays.
          runbook: '"leasectl stuck" names the cause and the remedy.'
      - alert: LeaseholdZoneUnknown
        expr: (label_replace(max by (run) (lease_run_problem{problem="unknown_zone"}), "kind", "$1", "run", "([^/]*)/.*") or vector(0)) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.run }} has a time zone that PostgreSQL lacks'
          description: The coordinator's PostgreSQL no longer has a job's time zone. The job's calls are refused, and its late periods are not reported.
          runbook: '"leasectl stuck" names the zone. Install it on that server, or give the job the same zone under its current name.'
      - alert: LeaseholdTransferRefused
        expr: (max by (kind) (lease_transfers_stopped{problem="transfer_refused"}) or vector(0)) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} transfers of {{ $labels.kind }} were refused'
          description: The bank has refused transfers, and their payees are not paid.
          runbook: '"leasectl stuck" lists them. Correct each account, and retry its transfer.'
      - alert: LeaseholdTransferReturned
        expr: (max by (kind) (lease_transfers_stopped{problem="transfer_returned"}) or vector(0)) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} transfers of {{ $labels.kind }} were returned'
          description: The bank has returned transfers that it had accepted, so their payees are not paid.
          runbook: '"leasectl stuck" lists them. Correct each account, and retry its transfer.'
      - alert: LeaseholdTransferUndecided
        expr: (max by (kind) (lease_transfers_stopped{problem="transfer_undecided"}) or vector(0)) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} transfers of {{ $labels.kind }} may or may not have been paid'
          description: Calls of the bank have ended without an answer. They are not sent again until a person decides.
          runbook: '"leasectl stuck" lists them. Look at the statement of the bank, and record each verdict with "leasectl transfer resolve". Do not pay one by hand before that.'
      - alert: LeaseholdTransferWithdrawn
        expr: max by (job, kind) (lease_outbox_transfers_withdrawn) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} transfers of {{ $labels.kind }} are withdrawn'
          description: An operator has stopped transfers. Their payees are not paid, and nobody has said that they are owed nothing.
          runbook: '"leasectl stuck" with the database of the application says how to send, record or discard each.'
      - alert: LeaseholdItemsDie
        expr: max by (kind) (lease_items_dead - on (instance, kind) (sum by (instance, kind) (lease_transfers_stopped) or on (instance, kind) 0 * lease_items_dead)) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.kind }} items have used all their attempts'
          description: Items failed or expired as often as their kind allows. They stay until you retry or dismiss them.
          runbook: '"leasectl ls --state dead" lists them, and "leasectl timeline KIND/ITEM" shows each attempt.'
      - alert: LeaseholdBudgetSpent
        expr: max by (kind) (lease_kind_over_budget) > 0
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.kind }} is paused by its budget'
          description: A kind got more new items than its budget, and is paused.
          runbook: Check them with "leasectl ls --state ready" before you resume it.
      - alert: LeaseholdKindBraked
        expr: max by (kind) (lease_kind_braked) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: All {{ $labels.kind }} items fail
          description: A kind's items have all failed for 15 minutes.
          runbook: The workers' log gives the cause.
      - alert: LeaseholdNoWorker
        expr: max by (kind) (lease_items_unclaimed_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: No worker has claimed {{ $labels.kind }} items for {{ $value | humanizeDuration }}
          description: Items have been ready for more than five minutes, and no worker claims or holds any of their kind.
          runbook: Start a worker of that kind, or check its log. "leasectl ls --state ready" lists the items.
      - alert: LeaseholdNotAdopted
        expr: (max by (subject) (lease_application_problem{problem="not_adopted"}) or vector(0)) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Another installation has served the database of {{ $labels.subject }}
          description: An application's database has fences or transfers of another Leasehold installation, so its jobs and transfers have stopped.
          runbook: If that installation is gone, run "leasectl recover". "leasectl stuck" has the command.
      - alert: LeaseholdSetupDiffers
        expr: (max by (subject) (lease_application_problem{problem="setup_differs"}) or vector(0)) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The application {{ $labels.subject }} is not set up as its file says
          description: A deployment has left steps of its set-up file open, so a guard or a limit may not be in force.
          runbook: Do what "leasectl stuck" says about each step, and run "leasectl apply" again.
      - alert: LeaseholdJobNameTaken
        expr: (max by (subject) (lease_application_problem{problem="name_taken"}) or vector(0)) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Two databases have a job named {{ $labels.subject }}
          description: A new job pays nobody, because its name belongs to a job in another database.
          runbook: Rename the new job. "leasectl stuck" names both databases.
      - alert: LeaseholdForwarderStopped
        # A forwarder that is gone exports nothing, so its job counts as 0 for a week. The coordinators notice it too.
        expr: >-
          max by (job) (lease_outbox_up or 0 * max_over_time(lease_outbox_up[7d])) == 0
          or max by (subject) (lease_application_problem{problem="no_forwarder"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: No forwarder of {{ or $labels.subject $labels.job }} is working
          description: No forwarder of a kind or of a scrape job has worked for five minutes. Transfers and deletions wait in the outbox.
          runbook: Start one, or check its log.
      - alert: LeaseholdOutboxBacklog
        expr: >-
          max by (job, kind) (lease_outbox_late_seconds) > 300
          or max by (subject) (lease_application_problem{problem="outbox_backlog"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.subject $labels.kind }} rows have been due for {{ if $labels.subject }}over 5m{{ else }}{{ $value | humanizeDuration }}{{ end }}'
          description: An unsent row has been due for more than five minutes.
          runbook: '"leasectl stuck" gives the cause.'
      - alert: LeaseholdOutboxRefused
        expr: >-
          max by (job, kind) (lease_outbox_rows_refused) > 0
          or max by (subject) (lease_application_problem{problem=~"outbox_refused|outbox_held"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.subject $labels.kind }} rows are refused'
          description: Outbox rows are not sent, so their files are not deleted and their transfers are not paid. The coordinator refuses the rows, their kind has no topic, or the outbox is suspended because it was copied or restored.
          runbook: '"leasectl stuck" gives the cause.'
      - alert: LeaseholdStartsWait
        expr: max(lease_starts_waiting_seconds) > 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A start has been queued for {{ $value | humanizeDuration }}
          description: A start has been queued for more than an hour, behind a holder or an earlier start.
          runbook: '"leasectl line" shows what blocks it.'
      - alert: LeaseholdEditsWait
        expr: max(lease_edits_parked_seconds) > 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: An edit has been parked for {{ $value | humanizeDuration }}
          description: An edit has been parked for more than a day. The run that covers its row has not ended.
          runbook: '"leasectl edits" shows the edit and the run, and "leasectl show KIND/LEASE" shows the state of the run.'
      - alert: LeaseholdLapsesLate
        expr: histogram_quantile(0.9, sum by (le) (rate(lease_reaper_late_seconds_bucket[10m]))) > 5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Expired leases are reaped {{ $value | humanizeDuration }} late
          description: One expired lease in ten is reaped more than five seconds late, which delays the next grant. An expired lease is invalid whether or not it has been reaped.
          runbook: '"leasectl stuck" shows unreaped leases and old transactions. Check the log and lease_retries_total{what="reaper"} for errors.'
      - alert: LeaseholdVacuumHeldBack
        expr: max(lease_database_horizon_seconds) > 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A transaction has blocked vacuum for {{ $value | humanizeDuration }}
          description: One transaction has blocked vacuum for more than an hour. Tables bloat and decisions slow down until it ends.
          runbook: '"leasectl stuck" names the session, replication slot or prepared transaction. Ask its owner to end it.'
      - alert: LeaseholdStateUnknown
        expr: time() - (min(lease_survey_timestamp_seconds{part!="leases"}) or vector(0)) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The metrics poll has failed for five minutes
          description: The database metrics have not been updated for more than five minutes. Alerts on cases, failed and overdue runs, dead and unclaimed items, queued starts, parked edits, unpublished decisions and vacuum cannot fire.
          runbook: The log line "the database's state is not known" gives the cause. "leasectl stuck" queries the database directly.
      - alert: LeaseholdLeasesUnknown
        # A count that takes the whole five seconds that it may is followed by the next one after eight minutes: three in a row came to nothing.
        expr: time() - (max(lease_survey_timestamp_seconds{part="leases"}) or vector(0)) > 1800
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Leases have not been counted for 30 minutes
          description: Counting all leases has failed or timed out for more than 30 minutes. The metric lease_leases is missing; no other alert depends on it.
          runbook: The log line "the database's state is not known" with part=leases gives the cause. "leasectl stuck" shows old transactions that slow the database.
