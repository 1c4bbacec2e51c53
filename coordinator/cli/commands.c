/* The one table of leasectl's commands: dispatch, help and the tests go through it. */
#include "coordinator/cli/commands.h"

const struct cli_command *const cli_commands[] = {
    &command_apply, &command_doctor, &command_stuck, &command_jobs, &command_retry,
    &command_explain, &command_dismiss, &command_cancel, &command_pause, &command_resume, &command_start_over, &command_close, &command_retire,
    &command_transfer_count, &command_transfer_ls, &command_transfer_resolve,
    &command_books_payments, &command_books_statement, &command_books_entries, &command_books_correct, &command_books_differences, &command_books_export,
    &command_run, &command_work, &command_request, &command_send,
    &command_ls, &command_show, &command_timeline, &command_who, &command_can_edit, &command_line, &command_edits, &command_tail,
    &command_workers, &command_top, &command_lag, &command_stats,
    &command_cases, &command_resolve, &command_revoke, &command_extend, &command_hold, &command_leave,
    &command_dlq_ls, &command_dlq_show, &command_dlq_replay, &command_dlq_drop,
    &command_guard_add, &command_guard_fence, &command_guard_grant, &command_guard_ls, &command_guard_check, &command_guard_convert, &command_guard_remove,
    &command_outbox_install, &command_outbox_forward, &command_outbox_withdraw, &command_outbox_restored, &command_outbox_allow,
    &command_outbox_fate,
    &command_migrate, &command_topics, &command_kind_add, &command_kind_ls, &command_kind_set, &command_config_show, &command_completion,
    &command_recover, &command_accept, &command_restore, &command_jump, &command_adopt,
    NULL,
};

const struct cli_heading cli_headings[] = {
    {&command_apply, "Every day"},
    {&command_explain, "Answer a problem"},
    {&command_transfer_count, "Follow transfers"},
    {&command_books_payments, "Keep the books"},
    {&command_run, "Run work from a shell"},
    {&command_ls, "Inspect leases"},
    {&command_workers, "Monitor"},
    {&command_cases, "Intervene in a lease"},
    {&command_dlq_ls, "Handle dead letters"},
    {&command_guard_add, "Guard tables"},
    {&command_outbox_install, "Operate an outbox"},
    {&command_migrate, "Install"},
    {&command_recover, "Recover"},
    {0},
};
