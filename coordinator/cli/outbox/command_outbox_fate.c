/* leasectl outbox fate: what the checking workers have done with each file. */
#include "common/lease.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/outbox/outbox_db.h"

#include <string.h>

static const struct argument_option options[] = {
    {"fate", 0, "FATE", "only the files that were kept, quarantined, restored or deleted"},
    {0},
};

static const char *const fates[] = {"kept", "quarantined", "restored", "deleted", NULL};

static const struct output_column columns[] = {
    {"fate", "FATE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"decided_at", "WHEN", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"due_at", "NEXT CHECK", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"key", "KEY", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"reason", "REASON", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"since_then", "SINCE THEN", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
};

struct dialect {
    const char *fates, *rows, *time_before, *time_after, *key;
};

static const struct dialect dialects[] = {
    [APP_POSTGRESQL] = {"lease_outbox.fate", "lease_outbox.item", "to_char(",
                        " AT TIME ZONE 'UTC', 'YYYY-MM-DD\"T\"HH24:MI:SS.US\"Z\"')", "$2"},
    [APP_MYSQL] = {"leasehold_fate", "leasehold_outbox", "DATE_FORMAT(", ", '%Y-%m-%dT%H:%i:%s.%fZ')",
                   "CAST($2 AS BINARY)"},
};

/* A fate is the last decision, which the outbox's row can show to be outdated. A purge is not news. On MySQL, a
 * waiting row can have the serial 0. */
static const char since_then[] =
    "CASE WHEN f.fate IS NULL THEN NULL "
    "WHEN i.due_at > '5000-01-01' THEN 'an operator has withdrawn it' "
    "WHEN COALESCE(i.next_payload, i.payload) " OUTBOX_IS_RECHECK " THEN 'a repair shows only after the next check' "
    "WHEN i.name IS NULL AND f.reason LIKE '%[successor_missing]' THEN 'it is used again, or no longer queued' "
    "WHEN i.name IS NULL OR i.serial > 0 OR i.payload LIKE '%leasehold.purge%' THEN NULL "
    "WHEN f.fate = 'quarantined' THEN 'it was used or queued again' ELSE 'it was queued again' END";

/* $1 is the kind. $2 is a key, which may only be queued so far, or else a pattern for the fate. A row that an operator
 * has withdrawn is never due. The clients' records of successors share the table, but are no fates. */
static void write_query(const struct dialect *in, bool is_for_key, struct buf *sql) {
    buf_appendf(sql, "SELECT COALESCE(f.fate, 'queued'), %sf.decided_at%s, ", in->time_before, in->time_after);
    buf_appendf(sql, "CASE WHEN i.due_at < '5000-01-01' THEN %sCOALESCE(i.next_due_at, i.due_at)%s END, ",
                in->time_before, in->time_after);
    buf_appendf(sql, "COALESCE(f.name, i.name), f.reason, %s ", since_then);
    if (is_for_key)
        buf_appendf(sql,
                    "FROM (SELECT 1) one LEFT JOIN %s f ON f.kind = $1 AND f.name = "
                    "%s LEFT JOIN %s i ON i.kind = $1 AND i.name = %s WHERE COALESCE(f.name, i.name) IS NOT NULL",
                    in->fates, in->key, in->rows, in->key);
    else
        buf_appendf(sql,
                    "FROM %s f LEFT JOIN %s i ON i.kind = f.kind AND i.name = f.name "
                    "WHERE f.kind = $1 AND f.fate LIKE $2 AND f.name NOT LIKE '~successor/%%' "
                    "ORDER BY f.decided_at DESC, f.name",
                    in->fates, in->rows);
}

struct listing {
    struct output output;
    bool has_row;
};

static void print_row(void *context, const struct app_row *row) {
    struct listing *listing = context;
    output_row(&listing->output, row->values);
    listing->has_row = true;
}

static bool print_rows(struct app_db *db, const char *sql, const char *kind, const char *second,
                       struct listing *listing, struct error *error) {
    return app_db_query(db, sql, (const char *const[]){kind, second}, 2, &(struct app_reader){print_row, listing},
                        error);
}

/* Counts the keys that are known. An erasure has a record of its own, which no later decision replaces. */
static bool list(struct cli *cli, struct app_db *db, const char *fate, size_t *ret_count, struct error *error) {
    const struct arguments *arguments = &cli->arguments;
    bool has_keys = arguments->word_count > 1, is_ok = true;
    struct buf sql = BUF_INIT, erasure = BUF_INIT;
    struct listing listing;
    write_query(&dialects[app_db_dialect(db)], has_keys, &sql);
    output_begin(&listing.output, cli->out, cli->format, cli->colored, columns, sizeof columns / sizeof *columns);
    if (!has_keys)
        is_ok = print_rows(db, buf_text(&sql), arguments->words[0], fate, &listing, error);
    for (size_t i = 1; is_ok && i < arguments->word_count; i++) {
        listing.has_row = false;
        buf_reset(&erasure);
        buf_appendf(&erasure, "~erased/%s", arguments->words[i]);
        is_ok = print_rows(db, buf_text(&sql), arguments->words[0], arguments->words[i], &listing, error) &&
                print_rows(db, buf_text(&sql), arguments->words[0], buf_text(&erasure), &listing, error);
        *ret_count += listing.has_row;
    }
    output_end(&listing.output);
    buf_release(&erasure);
    buf_release(&sql);
    return is_ok;
}

static bool is_fate(const char *text) {
    size_t i = 0;
    while (fates[i] != NULL && strcmp(fates[i], text) != 0)
        i++;
    return fates[i] != NULL;
}

static enum cli_exit run(struct cli *cli) {
    const char *kind = cli->arguments.words[0], *fate = arguments_text(&cli->arguments, "fate");
    size_t keys = cli->arguments.word_count - 1, count = 0;
    struct app_db *db = NULL;
    struct error error;
    bool has_fates = false;
    if (!lease_kind_is_well_formed(kind, strlen(kind)))
        return cli_fail(cli, CLI_USAGE, NULL, "invalid kind '%s'", kind);
    if (fate != NULL && (keys > 0 || !is_fate(fate)))
        return cli_fail(cli, CLI_USAGE, NULL, "--fate takes kept, quarantined, restored or deleted, and no KEY");
    if (cli->options.app_database == NULL)
        return app_db_fail_unnamed(cli);
    bool is_ok = app_db_open(cli->options.app_database, CLI_QUERY_MS, &db, &error) &&
                 outbox_db_has_fates(db, &has_fates, &error) &&
                 (!has_fates || list(cli, db, fate != NULL ? fate : "%", &count, &error));
    app_db_free(db);
    if (!is_ok)
        return app_db_fail(cli, &error);
    if (!has_fates)
        return cli_fail(cli, CLI_CONFIGURATION, "run 'leasectl outbox install'", "this needs version 3 of the outbox");
    if (count < keys)
        return cli_fail(cli, CLI_NO,
                        "give the store's exact key: no URL, and the same Unicode form (NFC or NFD). In Django, it "
                        "begins with its storage, as in default:documents/a.pdf",
                        "%zu of %zu keys are not queued, and no checking worker has had them in the last 400 days",
                        keys - count, keys);
    return CLI_YES;
}

const struct cli_command command_outbox_fate = {
    .name = "outbox fate",
    .usage = "KIND [KEY...] [--fate FATE]",
    .summary = "show whether files were kept, quarantined or deleted, when and why",
    .help = "Shows the last decision of a checking worker on each key, or on all keys, newest first:\n"
            "\n"
            "  kept          the file was in use, or may be the only copy. The reason says why\n"
            "  quarantined   it is out of reach, and is deleted at its next check unless it is in use by then\n"
            "  restored      it was brought back from the quarantine\n"
            "  deleted       it is gone\n"
            "  queued        no worker has had the key yet\n"
            "\n"
            "SINCE THEN says if the key was queued, used or withdrawn after that decision.\n"
            "Forwarders remove a record after 400 days, unless its file is in quarantine.\n"
            "Exits with status 1 if a key is unknown. It needs only the application's database.\n",
    .examples = "$ leasectl outbox fate files default:documents/a.pdf\n"
                "  tells why that file is gone, or why it is still there\n"
                "$ leasectl outbox fate files --fate quarantined -o jsonl\n"
                "  lists the quarantine\n",
    .options = options,
    .words_least = 1,
    .words_most = ARGUMENTS_WORDS_MAX,
    .run = run,
};
