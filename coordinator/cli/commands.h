/* The commands, one to a file; commands.c lists them in the order in which help shows them. */
#ifndef LEASE_CLI_COMMANDS_H
#define LEASE_CLI_COMMANDS_H

#include "coordinator/cli/cli.h"

extern const struct cli_command command_migrate;
extern const struct cli_command command_apply, command_adopt;
extern const struct cli_command command_topics;
extern const struct cli_command command_send;
extern const struct cli_command command_tail;
extern const struct cli_command command_ls;
extern const struct cli_command command_who;
extern const struct cli_command command_can_edit;
extern const struct cli_command command_stuck;
extern const struct cli_command command_explain;
extern const struct cli_command command_top;
extern const struct cli_command command_lag;
extern const struct cli_command command_stats;
extern const struct cli_command command_show;
extern const struct cli_command command_timeline;
extern const struct cli_command command_line;
extern const struct cli_command command_leave;
extern const struct cli_command command_edits;
extern const struct cli_command command_dlq_ls;
extern const struct cli_command command_accept;
extern const struct cli_command command_restore;
extern const struct cli_command command_jump;
extern const struct cli_command command_cases;
extern const struct cli_command command_resolve;
extern const struct cli_command command_revoke;
extern const struct cli_command command_extend;
extern const struct cli_command command_hold;
extern const struct cli_command command_request;
extern const struct cli_command command_outbox_install;
extern const struct cli_command command_outbox_forward;
extern const struct cli_command command_outbox_withdraw;
extern const struct cli_command command_outbox_restored;
extern const struct cli_command command_outbox_allow;
extern const struct cli_command command_outbox_fate;
extern const struct cli_command command_retry;
extern const struct cli_command command_cancel;
extern const struct cli_command command_pause;
extern const struct cli_command command_resume;
extern const struct cli_command command_dismiss;
extern const struct cli_command command_retire;
extern const struct cli_command command_start_over;
extern const struct cli_command command_close;
extern const struct cli_command command_transfer_count, command_transfer_ls, command_transfer_resolve;
extern const struct cli_command command_books_payments, command_books_statement, command_books_entries;
extern const struct cli_command command_books_correct, command_books_differences, command_books_export;
extern const struct cli_command command_jobs;
extern const struct cli_command command_workers;
extern const struct cli_command command_dlq_show;
extern const struct cli_command command_dlq_replay;
extern const struct cli_command command_dlq_drop;
extern const struct cli_command command_run;
extern const struct cli_command command_work;
extern const struct cli_command command_kind_add;
extern const struct cli_command command_kind_ls;
extern const struct cli_command command_kind_set;
extern const struct cli_command command_guard_add;
extern const struct cli_command command_guard_fence;
extern const struct cli_command command_guard_grant;
extern const struct cli_command command_guard_ls;
extern const struct cli_command command_guard_check;
extern const struct cli_command command_guard_convert;
extern const struct cli_command command_guard_remove;
extern const struct cli_command command_doctor;
extern const struct cli_command command_config_show;
extern const struct cli_command command_completion;
extern const struct cli_command command_recover;

#endif
