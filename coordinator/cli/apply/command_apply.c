/* leasectl apply: looks at every step of a set-up file, makes what its logins may, and writes scripts for the rest. */
#include "coordinator/cli/apply/history.h"
#include "coordinator/cli/apply/indexes.h"
#include "coordinator/cli/apply/outcome.h"
#include "coordinator/cli/apply/removal.h"
#include "coordinator/cli/apply/scripts.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/guard/replicas.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

static const struct argument_option options[] = {
    {"plan", 0, NULL, "show what it would do, and change nothing"},
    {"check", 0, NULL, "the same, and exit with status 1 if anything is missing or differs"},
    {"print-sql", 0, NULL, "print the SQL of what the database lacks, for its administrator"},
    {"print-migration", 0, "[postgresql|mysql]", "print a migration for Flyway, Liquibase or Django; needs no server"},
    {"print-acls", 0, NULL, "print a script that grants the Kafka ACLs; needs no server"},
    {"print-file", 0, NULL, "print the set-up file of a deployment that exists"},
    {"print-removal", 0, NULL, "print the SQL that removes the set-up from the application's database"},
    {"dismiss", 0, "NAME", "end what 'leasectl stuck' lists of this application's runs; needs no file"},
    {"drop-records", 0, NULL, "with --print-removal: also delete the records, unless a transfer was sent"},
    {"despite", 0, "NAMES", "with --print-removal: pass the refusals that name these, separated by commas"},
    {"revoke", 0, "LOGIN", "take back what it has granted to this login, which the file no longer names"},
    {"take-over", 0, NULL, "set the file's kinds although another database has set them, as after a move"},
    {"allow-unadopted", 0, NULL, "exit with status 0 if all that is left is 'leasectl adopt'"},
    {"scripts", 0, "FOLDER", "where to write the scripts for what is left (default: the current folder)"},
    {"replicas", 0, "N", "replication factor of new topics (default: as for 'leasectl topics')"},
    REPLICAS_READY_OPTION,
    {0},
};
enum { MODES = 8 }; /* they come first, and exclude each other */

static const struct output_column columns[] = {
    {"step", "STEP", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"subject", "SUBJECT", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"state", "STATE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"detail", "DETAIL", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
};

static const char *const state_names[] = {
    [STEP_IN_PLACE] = "in_place",
    [STEP_MISSING] = "missing",
    [STEP_OUTDATED] = "outdated",
    [STEP_DONE] = "done",
    [STEP_LEFT] = "left",
    [STEP_DIFFERS] = "differs",
    [STEP_UNDECLARED] = "undeclared",
    [STEP_UNSEEN] = "unseen",
    [STEP_FAILED] = "failed",
};

static bool has(const struct plan *plan, const char *option) {
    return arguments_has(&plan->cli->arguments, option);
}

static const struct step *find_state(const struct plan *plan, enum step_state state) {
    for (size_t i = 0; i < plan->count; i++)
        if (plan->steps[i].state == state)
            return &plan->steps[i];
    return NULL;
}

static bool has_work(const struct plan *plan) {
    return find_state(plan, STEP_MISSING) != NULL || find_state(plan, STEP_OUTDATED) != NULL;
}

static bool is_left_for(const struct plan *plan, enum step_party party) {
    for (size_t i = 0; i < plan->count; i++)
        if (plan->steps[i].state == STEP_LEFT && plan->steps[i].party == party)
            return true;
    return false;
}

static bool needs_operator(const struct plan *plan) {
    for (size_t i = 0; i < plan->count; i++)
        if (plan->steps[i].state == STEP_DIFFERS && !plan->steps[i].is_tolerated)
            return true;
    return false;
}

static bool has_former_login(const struct plan *plan) {
    for (const struct step *step = plan->steps; step < plan->steps + plan->count; step++)
        if (step->type == &step_former_login && step_former_login_is_asked(plan, step))
            return true;
    return false;
}

/* ---- looking and making ---- */

/* Every step is looked at, so that one run names all mistakes. A run that will fail takes nothing back, because the
 * application's earlier version then stays. */
static bool look(struct plan *plan) {
    bool is_ok = true;
    plan_list_steps(plan);
    for (struct step *step = plan->steps; step < plan->steps + plan->count; step++)
        if (step->type->print != NULL || !has(plan, "print-sql"))
            is_ok &= step->type->look(plan, step);
    if (is_ok && needs_operator(plan)) {
        plan_drop_steps(plan, &step_former_login);
        plan_drop_steps(plan, &step_former_open_table);
    }
    return is_ok;
}

static bool has_changed_section(const struct plan *plan, const struct step *step) {
    for (const struct step *earlier = plan->steps; earlier < step; earlier++)
        if (earlier->section == step->section && earlier->state == STEP_DONE)
            return true;
    return false;
}

/* After a refusal in the application's database, the later steps there are left too, so that one script has them in
 * order. Whether a table is guarded or open can depend on the steps before, so those steps look again. */
static void make(struct plan *plan) {
    for (struct step *step = plan->steps; step < plan->steps + plan->count; step++) {
        bool may_be_stale =
            (step->type == &step_guard || step->type == &step_open_tables) && has_changed_section(plan, step);
        if (may_be_stale && step->state == STEP_IN_PLACE && !step->type->look(plan, step))
            return;
        if (!step_needs_work(step))
            continue;
        bool must_wait = step->party == PARTY_DATABASE && is_left_for(plan, PARTY_DATABASE);
        if (!must_wait && step->type->make(plan, step))
            step->state = STEP_DONE;
        else if (must_wait || step->code == CLI_PERMISSION)
            step->state = STEP_LEFT;
        else
            return;
    }
}

/* Several hosts may deploy at once. The lock ends with its connection, and in a transaction it also passes a pooler. */
static enum cli_exit make_alone(struct plan *plan) {
    struct app_db *lock = NULL;
    struct error error;
    bool is_locked = false;
    bool is_ok =
        app_db_open(plan->cli->options.app_database, CLI_UNBOUNDED, &lock, &error) &&
        (plan->dialect == APP_MYSQL || db_begin(app_db_get_postgresql(lock), &error)) &&
        app_db_query(lock,
                     plan->dialect == APP_MYSQL
                         ? "SELECT 1 FROM DUAL WHERE GET_LOCK('leasehold_apply', 600)"
                         : "SELECT set_config('idle_in_transaction_session_timeout', '0', true), "
                           "set_config('lock_timeout', '600s', true), pg_advisory_xact_lock(1279611205, 102)",
                     NULL, 0, &(struct app_reader){app_db_note_row, &is_locked}, &error) &&
        (is_locked || error_set(&error, ERROR_RETRY, "55P03", "another 'leasectl apply' has run for ten minutes"));
    if (is_ok && look(plan))
        make(plan);
    app_db_free(lock);
    return is_ok ? CLI_YES : app_db_fail(plan->cli, &error);
}

/* This follows make_alone, because PostgreSQL's build can wait for the transaction that has the lock. */
static void add_indexes(struct plan *plan) {
    for (struct step *step = plan->steps; step < plan->steps + plan->count; step++) {
        bool has_tables = step->type == &step_tables && (step->state == STEP_IN_PLACE || step->state == STEP_DONE);
        if (has_tables && indexes_build_missing(plan) && step->state == STEP_IN_PLACE)
            step_set(step, STEP_DONE, "their indexes");
    }
}

static bool is_declared(const struct plan *plan, const char *header) {
    const char *name = strchr(header, ' ') != NULL ? strchr(header, ' ') + 1 : header;
    enum setup_type type = strncmp(header, "guard ", strlen("guard ")) == 0     ? SETUP_GUARD
                           : strncmp(header, "fenced ", strlen("fenced ")) == 0 ? SETUP_FENCED
                                                                                : SETUP_KIND;
    for (const struct setup_section *one = plan->file.sections; one < plan->file.sections + plan->file.count; one++) {
        const char *dot = type == SETUP_FENCED ? strchr(one->name, '.') : NULL;
        if ((type == SETUP_KIND ? setup_section_is_kind(one) : one->type == type) &&
            (strcmp(one->name, name) == 0 || (dot != NULL && strcmp(dot + 1, name) == 0)))
            return true;
    }
    return false;
}

static void note_installed(void *plan, const char *header, const char *lines) {
    static const struct step_type section = {.name = "section"};
    (void)lines;
    if (!is_declared(plan, header))
        step_set(plan_add_step(plan, &section, NULL, header), STEP_UNDECLARED,
                 "it is installed, and stays; --print-file shows its lines");
}

/* ---- telling ---- */

static void show(const struct plan *plan) {
    struct cli *cli = plan->cli;
    struct output output;
    output_begin(&output, cli->out, cli->format, cli->colored, columns, sizeof columns / sizeof *columns);
    for (const struct step *step = plan->steps; step < plan->steps + plan->count; step++)
        output_row(&output, (const char *const[]){step->type->name, step->subject, state_names[step->state],
                                                  step->detail.size > 0 ? buf_text(&step->detail) : NULL});
    output_end(&output);
}

static enum cli_exit fail(const struct plan *plan, const char *next) {
    enum cli_exit code = CLI_SOFTWARE;
    for (const struct step *step = plan->steps; step < plan->steps + plan->count; step++)
        if (step->state == STEP_FAILED && step->section != NULL)
            code = cli_fail(plan->cli, step->code, NULL, "%s:%d: %s %s: %s", plan->file.path, step->section->line,
                            step->type->name, step->subject, buf_text(&step->detail));
        else if (step->state == STEP_FAILED)
            code = cli_fail(plan->cli, step->code, NULL, "%s: %s", step->type->name, buf_text(&step->detail));
    if (next != NULL)
        cli_note(plan->cli, "%s", next);
    return code;
}

static void write_script(const struct plan *plan, const char *ending, const struct buf *text, const char *who,
                         const char *option, const char *then) {
    const char *folder = arguments_text(&plan->cli->arguments, "scripts");
    struct buf path = BUF_INIT;
    buf_appendf(&path, "%s%s%s-%s", folder ? folder : "", folder ? "/" : "", setup_file_get(&plan->file, "name"),
                ending);
    FILE *file = fopen(buf_text(&path), "we");
    bool is_written = file != NULL && fwrite(buf_text(text), 1, text->size, file) == text->size;
    is_written = file != NULL && fclose(file) == 0 && is_written;
    if (is_written)
        cli_note(plan->cli, "%s must run %s, which %s also prints. %s", who, buf_text(&path), option, then);
    else
        cli_note(plan->cli, "%s must run the script that %s prints. %s. (%s cannot be written: %s)", who, option, then,
                 buf_text(&path), strerror(errno));
    buf_release(&path);
}

static enum cli_exit hand_over(struct plan *plan) {
    struct buf sql = BUF_INIT, acls = BUF_INIT;
    bool is_ok = !is_left_for(plan, PARTY_DATABASE) || script_append_sql(plan, &sql);
    if (is_ok && sql.size > 0) {
        write_script(plan, "database.sql", &sql, "the database's administrator", "--print-sql",
                     "That completes the database. Then run this command again, to confirm it");
        cli_note(plan->cli, "the script must be loaded into the application's database: %s", script_get_command(plan));
    }
    if (is_left_for(plan, PARTY_KAFKA)) {
        script_append_acls(plan, &acls);
        write_script(plan, "kafka.sh", &acls, "Kafka's operator", "--print-acls", "Then run this command again");
    }
    if (is_left_for(plan, PARTY_LEASEHOLD))
        cli_note(plan->cli,
                 "the kinds need this command with --database or LEASE_DATABASE set to Leasehold's database, "
                 "and a login with the role lease_owner");
    buf_release(&sql);
    buf_release(&acls);
    return is_ok ? CLI_PERMISSION : fail(plan, NULL);
}

static enum cli_exit conclude(struct plan *plan) {
    bool has_left = find_state(plan, STEP_LEFT) != NULL, differs = find_state(plan, STEP_DIFFERS) != NULL;
    if (find_state(plan, STEP_FAILED) != NULL)
        return fail(plan, find_state(plan, STEP_DONE) != NULL ? "the next run completes the other steps" : NULL);
    for (const struct step *step = plan->steps; step < plan->steps + plan->count; step++)
        if (step->state == STEP_DIFFERS || step->has_warning)
            cli_note(plan->cli, "%s %s: %s", step->type->name, step->subject, buf_text(&step->detail));
    if (has(plan, "plan") || has(plan, "check"))
        return has(plan, "check") && (has_work(plan) || has_left || differs) ? CLI_NO : CLI_YES;
    if (has_left)
        return hand_over(plan);
    if (!differs && find_state(plan, STEP_DONE) == NULL)
        cli_note(plan->cli, "nothing was changed");
    return needs_operator(plan) ? CLI_NO : CLI_YES;
}

/* ---- the modes ---- */

static enum cli_exit print(struct plan *plan, bool (*append)(struct plan *, struct buf *)) {
    struct buf text = BUF_INIT;
    bool is_ok = append(plan, &text);
    if (is_ok)
        fputs(buf_text(&text), plan->cli->out);
    if (is_ok && text.size == 0)
        cli_note(plan->cli, "the application's database needs nothing");
    buf_release(&text);
    return is_ok ? CLI_YES : fail(plan, NULL);
}

static bool append_acls(struct plan *plan, struct buf *text) {
    script_append_acls(plan, text);
    return true;
}

static enum cli_exit print_migration(struct plan *plan) {
    const char *dialect = arguments_text(&plan->cli->arguments, "print-migration");
    if (dialect == NULL ? plan->cli->options.app_database == NULL
                        : strcmp(dialect, "mysql") != 0 && strcmp(dialect, "postgresql") != 0)
        return cli_fail(plan->cli, CLI_USAGE, NULL,
                        "use --print-migration=postgresql, or for MariaDB too --print-migration=mysql");
    if (dialect != NULL)
        plan->dialect = strcmp(dialect, "mysql") == 0 ? APP_MYSQL : APP_POSTGRESQL;
    if (plan->dialect == APP_MYSQL)
        cli_note(plan->cli,
                 "on MySQL, a migration has only the tables and procedures of your own database. Guards, the "
                 "gate and grants need 'leasectl apply' too, before the first deployment");
    plan_list_steps(plan);
    return print(plan, script_append_migration);
}

static enum cli_exit print_file(struct plan *plan) {
    struct buf text = BUF_INIT;
    struct error error;
    bool is_ok = installed_append_file(plan, &text, &error);
    if (is_ok)
        fputs(buf_text(&text), plan->cli->out);
    buf_release(&text);
    return is_ok ? CLI_YES : cli_fail_with(plan->cli, &error);
}

static enum cli_exit print_removal(struct plan *plan) {
    struct error error;
    if (!installed_list(plan, setup_file_get(&plan->file, "name"), note_installed, plan, &error))
        return cli_fail_with(plan->cli, &error);
    return removal_print(plan, has(plan, "drop-records"));
}

static enum cli_exit apply(struct plan *plan) {
    struct error error;
    bool changes = !has(plan, "plan") && !has(plan, "check") && !has(plan, "print-sql");
    if (!look(plan)) {
        if (changes)
            outcome_record_mistakes(plan);
        return fail(plan, "nothing was changed");
    }
    if (has(plan, "revoke") && !has_former_login(plan))
        cli_note(plan->cli,
                 "nothing is revoked: the file still names that login, no earlier file has, or a step differs");
    if (has(plan, "print-sql"))
        return print(plan, script_append_sql);
    enum cli_exit code = changes && has_work(plan) ? make_alone(plan) : CLI_YES;
    if (code != CLI_YES)
        return code;
    if (changes) {
        add_indexes(plan);
        outcome_record(plan);
    }
    if (!installed_list(plan, setup_file_get(&plan->file, "name"), note_installed, plan, &error))
        cli_note(plan->cli, "cannot list what else is installed: %s", error.message);
    show(plan);
    return conclude(plan);
}

static enum cli_exit connect_and_run(struct plan *plan) {
    struct cli *cli = plan->cli;
    struct error error;
    if (cli->options.app_database == NULL)
        return app_db_fail_unnamed(cli);
    if (has(plan, "print-removal") && cli->options.database == NULL)
        return cli_fail(cli, CLI_CONFIGURATION, "set --database or LEASE_DATABASE",
                        "--print-removal needs the coordinator's database, which knows what is still unpaid");
    if (!app_db_open(cli->options.app_database, CLI_UNBOUNDED, &plan->db, &error))
        return app_db_fail(cli, &error);
    if (has(plan, "print-file"))
        return cli_connect(cli, 0, CLI_QUERY_MS, &plan->coordinator, &error) ? print_file(plan)
                                                                             : cli_fail_with(cli, &error);
    if (cli->options.database != NULL &&
        !(cli_connect(cli, 0, CLI_QUERY_MS, &plan->coordinator, &error) && history_read(plan, &error))) {
        if (!has(plan, "print-sql"))
            return cli_fail_with(cli, &error);
        cli_note(cli, "warning: the script takes back nothing that was removed from the file: %s", error.message);
    }
    return has(plan, "print-removal") ? print_removal(plan) : apply(plan);
}

static enum cli_exit run(struct cli *cli) {
    struct plan plan = {.cli = cli};
    struct error error;
    size_t modes = 0;
    for (size_t i = 0; i < MODES; i++)
        modes += has(&plan, options[i].name);
    if (modes > 1)
        return cli_fail(cli, CLI_USAGE, NULL, "give only one of --plan, --check, --dismiss and the --print options");
    if ((has(&plan, "drop-records") || has(&plan, "despite")) && !has(&plan, "print-removal"))
        return cli_fail(cli, CLI_USAGE, NULL, "--drop-records and --despite need --print-removal");
    if (has(&plan, "dismiss"))
        return outcome_dismiss(cli, arguments_text(&cli->arguments, "dismiss"));
    if (setup_file_path(cli) == NULL && !has(&plan, "print-file"))
        return cli_fail(cli, CLI_USAGE, "see 'leasectl apply --help'", "missing argument: leasectl apply FILE");
    if (cli->options.app_database != NULL)
        plan.dialect = app_db_dialect_of(cli->options.app_database);
    enum cli_exit code = !has(&plan, "print-file") && !setup_file_read(setup_file_path(cli), &plan.file, &error)
                             ? cli_fail_with(cli, &error)
                         : has(&plan, "print-acls")      ? print(&plan, append_acls)
                         : has(&plan, "print-migration") ? print_migration(&plan)
                                                         : connect_and_run(&plan);
    plan_release(&plan);
    return code;
}

const struct cli_command command_apply = {
    .name = "apply",
    .usage = "FILE [--plan | --check | --print-...]",
    .summary = "set an application up as its set-up file says",
    .help = "Makes the file's kinds and topics, and in --app-database its guards, the gate, the outbox, the tables of\n"
            "jobs and transfers, and the grants. It looks at everything first, and changes nothing if the file has a\n"
            "mistake. Run it in every deployment: what is in place is left alone, and an interrupted run is\n"
            "completed by the next. It never resumes a kind, allows an outbox, or narrows a guard. It overwrites an\n"
            "operator's value of a key that the file has, and says so. 'leasectl stuck' lists what it leaves undone.\n"
            "\n"
            "Connect to --app-database as the tables' owner, and to --database with the role lease_owner. What these\n"
            "logins may not do is written to one script for the database's administrator and one for Kafka's\n"
            "operator, and the exit status is then 77. It is 1 if something differs that only an operator may change.\n"
            "docs/reference/setup-file.md has the keys.\n",
    .examples = "$ leasectl apply leasehold.ini --app-database-file owner.url\n"
                "  sets the application up\n"
                "$ leasectl apply leasehold.ini --print-migration=postgresql > V7__leasehold.sql\n"
                "  writes a migration that a test database can run too\n"
                "$ leasectl apply --print-file --app-database-file owner.url > leasehold.ini\n"
                "  describes what the single commands have installed\n",
    .options = options,
    .words_most = 1,
    .run = run,
};
