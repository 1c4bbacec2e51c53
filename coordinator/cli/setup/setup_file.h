/* An application's set-up file, which `leasectl apply` and the forwarder read. docs/reference/setup-file.md has its
 * keys.
 *
 * inih is not used, because it does not report a section without keys, and limits a line to 200 bytes. */
#ifndef LEASE_CLI_SETUP_FILE_H
#define LEASE_CLI_SETUP_FILE_H

#include "coordinator/cli/cli.h"

enum setup_type {
    SETUP_APPLICATION,
    SETUP_JOBS,
    SETUP_GUARD,
    SETUP_FENCED,
    SETUP_TRANSFERS,
    SETUP_FILES,
    SETUP_KIND,
    SETUP_KAFKA,
    SETUP_SILENCED
};

enum { SETUP_ENTRIES_MAX = 56 }; /* of a section; with its defaults, they fit into one command's options */

/* A key has one entry for each item of its list. */
struct setup_entry {
    char *key, *value;
    int line;
};

struct setup_section {
    enum setup_type type;
    char *name; /* a guard's type, a fenced table or a kind; otherwise "" */
    int line;
    struct setup_entry entries[SETUP_ENTRIES_MAX];
    size_t entry_count;
};

struct setup_file {
    const char *path; /* borrowed */
    struct setup_section *sections;
    size_t count;
};

/* The command's argument, or else the setting app_setup. NULL if there is neither. */
const char *setup_file_path(const struct cli *cli);
/* Release the file after a failure too. An error has the code setup_file, and names the line. */
bool setup_file_read(const char *path, struct setup_file *ret_file, struct error *error) MUST_USE;
/* The same for a text. `path` is for messages. */
bool setup_file_parse(const char *path, const char *text, struct setup_file *ret_file, struct error *error) MUST_USE;
void setup_file_release(struct setup_file *file);

/* The first of that type, or NULL. */
const struct setup_section *setup_file_find(const struct setup_file *file, enum setup_type type);
/* NULL if the section is NULL or lacks the key. */
const char *setup_section_get(const struct setup_section *section, const char *key);
/* A key of [application]. */
const char *setup_file_get(const struct setup_file *file, const char *key);
/* The forwarder's login, or NULL if it is the owner's. */
const char *setup_file_forwarder(const struct setup_file *file);

bool setup_entry_is(const struct setup_entry *entry, const char *key);
/* Of a guard or a fenced table. */
const char *setup_section_table(const struct setup_section *section);
bool setup_section_is_kind(const struct setup_section *section);
/* Whether it is a kind that the application's outbox feeds. */
bool setup_section_is_queue(const struct setup_section *section);
bool setup_file_has_outbox(const struct setup_file *file);
/* Whether it has a guard or a fenced table. */
bool setup_file_has_guard(const struct setup_file *file);
bool setup_file_has_jobs(const struct setup_file *file);
/* The reason for which it silences a check, or NULL. `subject` may be NULL. */
const char *setup_file_silence(const struct setup_file *file, const char *code, const char *subject);
/* For how long the gate keeps effect keys. */
int64_t setup_file_keep_effects_ms(const struct setup_file *file);

#endif
