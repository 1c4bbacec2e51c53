/* Acts on dead letters; see letters.h. */
#include "coordinator/cli/dlq/letters.h"

#include "common/clock.h"
#include "common/event.h"
#include "common/rfc3339.h"
#include "coordinator/cli/messages/word.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/report/text.h"

#include <string.h>

struct letters {
    struct cli *cli;
    const struct letters_act *act;
    const char *actor, *why;
    struct db *db;
    struct report_rows rows;
    size_t done;
};

/* ---- which ---- */

/* The query reads both, by the database's clock. */
static bool read_moment(const struct arguments *arguments, const char *name, const char **ret_text, struct error *error) {
    int64_t value;
    const char *text = arguments_text(arguments, name);
    *ret_text = text;
    return text == NULL || text_parse_duration_ms(text, &value) || rfc3339_parse(text, strlen(text), &value) == RFC3339_OK ||
           error_set(error, ERROR_REJECT, "usage", "--%s must be an age such as 2h or a time such as 2026-10-01T08:00:00Z, not '%s'",
                     name, text);
}

static bool append_numbers(const struct arguments *arguments, struct buf *numbers, struct error *error) {
    for (size_t i = 0; i < arguments->word_count; i++) {
        int64_t number;
        if (!text_parse_number(arguments->words[i], &number))
            return error_set(error, ERROR_REJECT, "usage", "invalid dead letter number '%s'; 'leasectl dlq ls' shows the numbers",
                             arguments->words[i]);
        buf_appendf(numbers, "%s%lld", i == 0 ? "" : ",", (long long)number);
    }
    return true;
}

bool letters_read_filters(const struct arguments *arguments, struct buf *numbers, const char *ret_parameters[static LETTERS_PARAMETERS],
                          struct error *error) {
    memset(ret_parameters, 0, LETTERS_PARAMETERS * sizeof *ret_parameters);
    ret_parameters[LETTERS_REASON] = arguments_text(arguments, "code");
    ret_parameters[LETTERS_TOPIC] = arguments_text(arguments, "topic");
    if (!read_moment(arguments, "since", &ret_parameters[LETTERS_SINCE], error) ||
        !read_moment(arguments, "until", &ret_parameters[LETTERS_UNTIL], error) || !append_numbers(arguments, numbers, error))
        return false;
    ret_parameters[LETTERS_NUMBERS] = numbers->size > 0 ? buf_text(numbers) : NULL;
    return true;
}

static bool is_chosen(const char *const *parameters) {
    for (size_t i = 0; i < LETTERS_PARAMETERS; i++)
        if (parameters[i] != NULL)
            return true;
    return false;
}

/* Whoever takes it for the filter would act on all letters that the others leave. */
static bool check_reason(const char *reason, struct error *error) {
    for (enum event_reason code = EVENT_REASON_NONE + 1; reason != NULL && code < EVENT_REASON_COUNT; code++)
        if (event_reason_verdict(code) == EVENT_DEAD_LETTER && strcmp(reason, event_reason_name(code)) == 0)
            return error_set(error, ERROR_REJECT, "usage", "'%s' is a dead letter code: filter with --code %s, and use --reason to explain your action", reason, reason);
    return true;
}

static bool choose(struct letters *letters, struct buf *numbers, struct error *error) {
    const struct arguments *arguments = &letters->cli->arguments;
    const char *parameters[LETTERS_PARAMETERS];
    int64_t limit = REPORT_ROWS;
    if (!letters_read_filters(arguments, numbers, parameters, error) || !check_reason(arguments_text(arguments, "reason"), error) ||
        !arguments_number(arguments, "limit", 1, REPORT_ROWS_MAX, &limit, error) ||
        (!arguments_has(arguments, "dry-run") && !word_read_who(arguments, &letters->actor, &letters->why, error)))
        return false;
    if (!is_chosen(parameters))
        return error_set(error, ERROR_REJECT, "usage", "select dead letters by number, or with --code, --topic, --since or --until");
    parameters[LETTERS_STATE] = arguments_has(arguments, "again") ? NULL : "open";
    if (!cli_connect(letters->cli, 0, CLI_QUERY_MS, &letters->db, error) ||
        !report_ask(letters->db, &report_dead_letters, parameters, limit, &letters->rows, error))
        return false;
    return !letters->rows.is_cut ||
           error_set(error, ERROR_REJECT, "too_many", "more than %lld match, and nothing was done: narrow the filter or raise --limit",
                     (long long)limit);
}

/* ---- acting ---- */

/* In the transaction that is open: from here on to its end the letter is ours. */
static bool claim(struct letters *letters, const char *const *letter, bool *ret_ours, struct error *error) {
    struct db_params params;
    struct db_result *result = NULL;
    db_params_init(&params);
    const char *const texts[] = {letter[LETTER_NUMBER], letter[LETTER_ACTS], letters->act->state, letters->actor, letters->why};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        db_param_text(&params, texts[i]);
    bool is_ok = db_query(letters->db, NULL, cli_query("dlq/letter_act"), &params, &result, error);
    *ret_ours = is_ok && db_bool(result, 0, 0);
    db_params_release(&params);
    db_result_free(result);
    return is_ok;
}

static bool act_on(struct letters *letters, const char *const *letter, bool *ret_done, struct error *error) {
    const struct letters_act *act = letters->act;
    bool fits = true, is_ours = false;
    *ret_done = false;
    if (act->prepare != NULL && !act->prepare(act->context, letters->db, letter, &fits, error))
        return false;
    if (!fits)
        return true;
    if (!db_begin(letters->db, error) || !claim(letters, letter, &is_ours, error))
        return false;
    if (!is_ours) {
        cli_note(letters->cli, "%s: another operator handled it first; see 'leasectl dlq ls'", letter[LETTER_NUMBER]);
        return db_rollback(letters->db, error);
    }
    if (act->perform != NULL && !act->perform(act->context, error))
        return false; /* the connection ends, and the letter is as it was */
    *ret_done = db_commit(letters->db, error) == COMMIT_DONE;
    return *ret_done;
}

static void keep_pace(const struct letters *letters, int64_t begun_us) {
    if (letters->act->per_second == 0)
        return;
    int64_t due_us = begun_us + (int64_t)letters->done * 1000000 / letters->act->per_second;
    int64_t left_ms = (due_us - clock_monotonic_us()) / 1000;
    if (left_ms > 0)
        cli_pause_ms(left_ms);
}

static bool act_on_all(struct letters *letters, struct output *output, struct error *error) {
    const char *letter[OUTPUT_COLUMNS_MAX];
    bool is_dry = arguments_has(&letters->cli->arguments, "dry-run"), is_done = true;
    int64_t begun_us = clock_monotonic_us();
    for (size_t i = 0; i < letters->rows.count; i++) {
        report_read(&letters->rows, i, letter);
        if (!is_dry && !act_on(letters, letter, &is_done, error))
            return false;
        if (!is_done)
            continue;
        if (!is_dry) {
            letter[LETTER_STATE] = letters->act->state;
            letter[LETTER_ACTOR] = letters->actor;
            letter[LETTER_WHY] = letters->why;
            letter[LETTER_ACTED_AT] = letter[LETTER_ACTS] = NULL; /* the database knows */
        }
        output_row(output, letter);
        letters->done++;
        keep_pace(letters, begun_us);
    }
    return true;
}

static enum cli_exit conclude(const struct letters *letters) {
    size_t named = letters->cli->arguments.word_count;
    bool is_dry = arguments_has(&letters->cli->arguments, "dry-run");
    if (named > letters->rows.count)
        cli_note(letters->cli, "%zu of %zu are missing or no longer open; see 'leasectl dlq ls'", named - letters->rows.count, named);
    cli_note(letters->cli, "%zu %s%s", letters->done, is_dry ? "would be " : "", letters->act->state);
    return letters->done < (named > letters->rows.count ? named : letters->rows.count) ? CLI_NO : CLI_YES;
}

enum cli_exit letters_run(struct cli *cli, const struct letters_act *act) {
    struct letters letters = {.cli = cli, .act = act};
    struct output output;
    struct buf numbers = BUF_INIT;
    struct error error;
    enum cli_exit code;
    if (!choose(&letters, &numbers, &error)) {
        code = strcmp(error.code, "usage") == 0 ? cli_fail_usage(cli, &error) : cli_fail_with(cli, &error);
    } else {
        output_begin(&output, cli->out, cli->format, cli->colored, report_dead_letters.columns, report_dead_letters.column_count);
        bool is_ok = act_on_all(&letters, &output, &error);
        output_end(&output);
        if (!is_ok)
            cli_note(cli, "%zu %s before this error:", letters.done, act->state);
        code = is_ok ? conclude(&letters) : cli_fail_with(cli, &error);
    }
    report_release(&letters.rows);
    db_free(letters.db);
    buf_release(&numbers);
    return code;
}
