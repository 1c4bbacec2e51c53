/* The settings of a kind, as options and as columns of lease.kind; implemented in command_kind.c. */
#ifndef LEASE_CLI_KIND_SETTINGS_H
#define LEASE_CLI_KIND_SETTINGS_H

#include "coordinator/cli/cli.h"

/* The option of each setting, such as "brake-after"; NULL after the last. */
const char *kind_settings_option(size_t index);
/* `key` is one of those, perhaps with underscores. The error is that of the option. */
bool kind_settings_check(const char *key, const char *value, struct error *error) MUST_USE;
/* Appends the given settings as a JSON object of columns. */
bool kind_settings_append(const struct arguments *arguments, struct buf *json, struct error *error) MUST_USE;
/* Runs `kind set` with such an object in place of the values of its options. */
enum cli_exit kind_settings_write(struct cli *cli, const char *json);

#endif
