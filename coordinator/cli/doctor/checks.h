/* `leasectl doctor` for an application: the checks of findings/checks.toml, and all else that is wrong with it. It
 * changes nothing. */
#ifndef LEASE_CLI_CHECKS_H
#define LEASE_CLI_CHECKS_H

#include "coordinator/cli/apply/plan.h"
#include "coordinator/cli/doctor/doctor.h"

struct checks {
    struct plan plan; /* the set-up file, and the connections */
    struct output output;
    size_t counts[DOCTOR_STATES];
    struct buf explained; /* the codes whose advice follows the table, as ",a,,b," */
    size_t lines;         /* with the silenced ones */
};

enum cli_exit checks_run(struct cli *cli);

/* One line, unless the file silences it. With `advice` NULL, the catalogue's entry for `code` gives that. */
void checks_say(struct checks *checks, enum doctor_state state, const char *code, const char *subject,
                const char *advice, const char *format, ...) __attribute__((format(printf, 6, 7)));
/* For a part that could not be checked. */
void checks_say_unseen(struct checks *checks, const char *subject, const char *cause);

/* Each says what it finds, and describes in `fine` what it has seen, for the case that it finds nothing. */
void checks_look_at_jobs(struct checks *checks, struct buf *fine);
void checks_look_at_keys(struct checks *checks, struct buf *fine);
void checks_look_at_server(struct checks *checks, struct buf *fine);
void checks_look_at_kinds(struct checks *checks, struct buf *fine);

#endif
