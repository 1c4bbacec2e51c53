/* The one table of leasectl's commands: dispatch, help and the tests go through it. */
#include "coordinator/cli/commands.h"

const struct cli_command *const cli_commands[] = {
    &command_migrate, &command_topics,   &command_send,   &command_tail, &command_ls,
    &command_who,     &command_can_edit, &command_stuck,  &command_top,  &command_lag,   &command_stats,
    &command_show,    &command_timeline, &command_line,   &command_edits, &command_cases,
    &command_resolve,
    &command_release, &command_extend, &command_hold, &command_leave,
    &command_dlq_ls,
    &command_dlq_show, &command_dlq_replay, &command_dlq_drop,
    &command_guard_add, &command_guard_ls, &command_guard_check, &command_guard_convert, &command_guard_remove,
    &command_run, &command_work, &command_kind_add, &command_kind_ls, &command_kind_set,
    &command_accept, &command_restore, &command_jump,
    &command_doctor, &command_config_show, &command_completion, NULL,
};
