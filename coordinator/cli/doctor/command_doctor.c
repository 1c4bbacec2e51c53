/* leasectl doctor: could a coordinator start here, and would it keep its promises? The table of what is looked at, and the settings. */
#include "common/token.h"
#include "coordinator/cli/doctor/checks.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/doctor/doctor.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

/* A random key in hexadecimal has 14 or more different characters; a phrase that somebody thought up, or a placeholder, has fewer. */
enum { KEY_CHARACTERS_LEAST = 10 };

const char *const doctor_state_names[DOCTOR_STATES] = {"ok", "warning", "problem"};

static const struct output_column columns[] = {
    {"state", "STATE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"check", "CHECK", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"seen", "SEEN", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"advice", "WHAT TO DO", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
};

/* ---- saying it ---- */

/* An application's deployment does not fail for the installation. A check of a coordinator's host names no set-up file. */
static bool may_fail(const struct doctor *doctor) {
    return doctor_acts_as_coordinator(doctor) && doctor->cli->arguments.word_count == 0;
}

void doctor_say(struct doctor *doctor, enum doctor_state state, const char *check, const char *advice, const char *format, ...) {
    char seen[1024];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(seen, sizeof seen, format, arguments);
    va_end(arguments);
    doctor->counts[state]++;
    if (state == DOCTOR_OK)
        advice = NULL;
    if (state == DOCTOR_PROBLEM && !may_fail(doctor))
        state = DOCTOR_WARNING;
    if (doctor->application != NULL)
        checks_say(doctor->application, state, check, "installation", advice, "%s", seen);
    else
        output_row(&doctor->output, (const char *const[]){doctor_state_names[state], check, seen, advice});
}

static void leave_out(struct doctor *doctor, const char *check) {
    buf_appendf(doctor->left_out, "%s%s", doctor->left_out->size > 0 ? "; " : "", check);
}

void doctor_say_error(struct doctor *doctor, const char *check, const struct error *error) {
    bool lacks_acl = strcmp(error->code, "kafka_not_authorized") == 0;
    bool lacks_access = lacks_acl || strcmp(error->code, "42501") == 0 || strcmp(error->code, "no_brokers") == 0;
    if (lacks_access && doctor->application != NULL)
        leave_out(doctor, check);
    else if (lacks_acl)
        doctor_say(doctor, DOCTOR_PROBLEM, check,
                   "if this is the coordinators' principal, grant it the missing ACL with kafka-acls; otherwise run doctor with their settings",
                   "%s", error->message);
    else
        doctor_say(doctor, DOCTOR_PROBLEM, check, cli_advice(error), "%s", error->message);
}

/* ---- settings ---- */

bool doctor_acts_as_coordinator(const struct doctor *doctor) {
    return (doctor->has & DOCTOR_IDENTITY) != 0;
}

bool doctor_is_throwaway(const struct doctor *doctor) {
    return doctor->cli->options.throwaway;
}

static void look_at_settings(struct doctor *doctor) {
    struct cli *cli = doctor->cli;
    struct error error;
    if (cli->settings_error.kind == ERROR_NONE)
        doctor->has |= DOCTOR_SETTINGS;
    if (!cli_load_coordinator(cli, &doctor->coordinator, &error)) {
        if (doctor->application == NULL)
            doctor_say_error(doctor, "configuration", &error);
        else
            buf_appendf(doctor->left_out, "configuration (%s)", error.message);
        return;
    }
    doctor->has |= DOCTOR_COORDINATOR | DOCTOR_IDENTITY;
    const char *file = doctor->coordinator.config_file;
    doctor_say(doctor, DOCTOR_OK, "configuration", NULL, "complete%s%s, secret files are private", file ? ", with " : "", file ? file : "");
}

static size_t count_characters(const char *text) {
    bool is_there[256] = {false};
    size_t count = 0;
    for (; *text != '\0'; text++) {
        count += !is_there[(unsigned char)*text];
        is_there[(unsigned char)*text] = true;
    }
    return count;
}

static void look_at_key(struct doctor *doctor) {
    const char *key = doctor->coordinator.token_key, *previous = doctor->coordinator.token_key_previous;
    struct token_keys *keys = NULL;
    struct error error;
    if (!token_keys_new(key, strlen(key), previous, previous ? strlen(previous) : 0, &keys, &error)) {
        doctor_say_error(doctor, "token key", &error);
        return;
    }
    token_keys_free(keys);
    bool is_random = count_characters(key) >= KEY_CHARACTERS_LEAST;
    doctor_say(doctor, is_random ? DOCTOR_OK : DOCTOR_WARNING, "token key", "a guessed key can impersonate every holder; generate one with: openssl rand -hex 32",
               is_random ? "%zu bytes%s" : "%zu bytes%s, with too few distinct characters to be random", strlen(key),
               previous ? ", and the previous key is still accepted" : "");
}

/* ---- all of it, in the order in which a coordinator would meet it ---- */

static const struct {
    const char *name;
    unsigned needs; /* DOCTOR_… */
    void (*look)(struct doctor *doctor);
} checks[] = {
    {"configuration", 0, look_at_settings},
    {"token key", DOCTOR_COORDINATOR, look_at_key},
    {"postgresql", DOCTOR_SETTINGS, doctor_look_at_database},
    {"clock", DOCTOR_DATABASE, doctor_look_at_clock},
    {"server", DOCTOR_IDENTITY | DOCTOR_DATABASE, doctor_look_at_server},
    {"migrations", DOCTOR_DATABASE, doctor_look_at_history},
    {"functions and rights", DOCTOR_IDENTITY | DOCTOR_SCHEMA, doctor_look_at_functions},
    {"durability, encoding, guard", DOCTOR_IDENTITY | DOCTOR_SCHEMA, doctor_look_at_schema},
    {"kafka", DOCTOR_SETTINGS, doctor_look_at_brokers},
    {"topics", DOCTOR_BROKERS, doctor_look_at_topics},
    {"leaders", DOCTOR_TOPICS | DOCTOR_SCHEMA, doctor_look_at_leaders},
    {"outputs", DOCTOR_IDENTITY | DOCTOR_TOPICS, doctor_look_at_outputs},
    {"inputs", DOCTOR_IDENTITY | DOCTOR_TOPICS | DOCTOR_SCHEMA, doctor_look_at_inputs},
    {"group", DOCTOR_BROKERS, doctor_look_at_group},
    {"witness", DOCTOR_IDENTITY | DOCTOR_TOPICS | DOCTOR_SCHEMA, doctor_look_at_witness},
    {"state", DOCTOR_OUTPUTS | DOCTOR_MIGRATED, doctor_look_at_state},
    {"stuck", DOCTOR_MIGRATED, doctor_look_at_stuck},
};

static void look_at_all(struct doctor *doctor) {
    for (size_t i = 0; i < sizeof checks / sizeof checks[0]; i++) {
        if (checks[i].look == doctor_look_at_stuck && doctor->application != NULL)
            continue; /* The application's report has these rows already. */
        if ((checks[i].needs & ~doctor->has) == 0)
            checks[i].look(doctor);
        else
            leave_out(doctor, checks[i].name);
    }
}

static void release(struct doctor *doctor) {
    db_free(doctor->db);
    kafka_admin_free(doctor->admin);
    free(doctor->group);
    if (doctor->has & DOCTOR_COORDINATOR)
        options_release(&doctor->coordinator);
}

void doctor_check_installation(struct cli *cli, struct checks *application, struct buf *ret_left_out) {
    struct doctor doctor = {.cli = cli, .application = application, .left_out = ret_left_out};
    look_at_all(&doctor);
    release(&doctor);
}

/* LEASE_APP_DATABASE alone does not, because a script that checks a coordinator may have that in its environment. */
static bool names_application(const struct cli *cli) {
    for (char *const *flag = cli->flags + 1; *flag != NULL; flag++)
        if (strncmp(*flag, "--app-", strlen("--app-")) == 0)
            return true;
    return cli->arguments.word_count > 0;
}

static enum cli_exit run(struct cli *cli) {
    if (names_application(cli))
        return checks_run(cli);
    struct buf left_out = BUF_INIT;
    struct doctor doctor = {.cli = cli, .left_out = &left_out, .has = DOCTOR_IDENTITY};
    output_begin(&doctor.output, cli->out, cli->format, cli->colored, columns, sizeof columns / sizeof columns[0]);
    look_at_all(&doctor);
    output_end(&doctor.output);
    if (left_out.size > 0)
        cli_note(cli, "skipped because an earlier check failed: %s", buf_text(&left_out));
    cli_note(cli, "a coordinator could %s here; problems: %zu, warnings: %zu", doctor.counts[DOCTOR_PROBLEM] > 0 ? "not work" : "start",
             doctor.counts[DOCTOR_PROBLEM], doctor.counts[DOCTOR_WARNING]);
    if (cli->options.app_database != NULL)
        cli_note(cli, "to check the application, name its set-up file");
    buf_release(&left_out);
    release(&doctor);
    return doctor.counts[DOCTOR_PROBLEM] > 0 ? CLI_NO : CLI_YES;
}

const struct cli_command command_doctor = {
    .name = "doctor",
    .usage = "[FILE]",
    .summary = "check the installation, and a whole application",
    .help = "Checks settings and secret files, PostgreSQL (version, clock, connections, durability, encoding,\n"
            "standby, old transactions), the schema (migrations, altered functions, privileges, guarded tables)\n"
            "and the topics (settings, replicas, ACLs). It also checks whether the database has lost published\n"
            "decisions, and whether lease.state is complete. It repeats what 'leasectl stuck' lists: input partitions\n"
            "that are halted, or have no owner or progress, as problems, and the rest as warnings.\n"
            "Each line gives ok, warning or problem, the finding and the remedy. It changes nothing.\n"
            "\n"
            "Run it with the coordinator's environment, file and login. The exit code is 1 if there is a problem;\n"
            "warnings do not affect it. Checks skipped because a server is unavailable are listed at the end.\n"
            "\n"
            "With a set-up file or --app-database, it checks that application too: its set-up and privileges,\n"
            "its guards, its server's settings, what its jobs and deleters have declared, and whether its forwarder\n"
            "and workers are at work. Connect as for 'leasectl apply'. 'leasectl explain CHECK' explains a line, and\n"
            "the file's section [silenced] accepts one. Without a coordinator's settings, or with a set-up file, the\n"
            "installation gets only warnings.\n",
    .examples = "$ leasectl doctor\n"
                "  run it before the first start, after an upgrade, and when troubleshooting\n"
                "$ leasectl doctor --config /etc/leasehold/coordinator.conf -o json\n"
                "  prints a JSON array of state, check, seen and advice\n"
                "$ leasectl doctor leasehold.ini --app-database-file owner.url\n"
                "  checks an application, before it goes live and after each deployment\n",
    .words_most = 1,
    .judges_settings = true,
    .run = run,
};
