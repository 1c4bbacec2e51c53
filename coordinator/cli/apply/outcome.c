/* See outcome.h. */
#include "coordinator/cli/apply/outcome.h"

#include "coordinator/cli/apply/history.h"
#include "coordinator/cli/setup_query.h"
#include "coordinator/cli/cli_query.h"

static bool is_open(const struct step *step) {
    return step_needs_work(step) || step->state == STEP_LEFT || step->state == STEP_DIFFERS ||
           step->state == STEP_FAILED;
}

/* The administrator's script completes a first set-up, and no further run would end its report. */
static bool awaits_first_script(const struct plan *plan, const struct step *step) {
    if (step->state != STEP_LEFT || step->party != PARTY_DATABASE)
        return false;
    for (const struct step *other = plan->steps; other < plan->steps + plan->count; other++)
        if ((other->type == &step_tables || other->type == &step_outbox) && other->state == STEP_IN_PLACE)
            return false;
    return true;
}

static void append_step(const struct step *step, struct buf *cause) {
    const char *state = step->state == STEP_LEFT ? " awaits a script or a login with more privileges" : "";
    buf_appendf(cause, "%s%s %s%s: %s", cause->size > 0 ? "; " : "", step->type->name, step->subject, state,
                buf_text(&step->detail));
}

static void warn(const struct plan *plan, const struct error *error) {
    cli_note(plan->cli, "warning: this run is not recorded for 'leasectl stuck' and the next run: %s", error->message);
}

void outcome_record(struct plan *plan) {
    if (plan->coordinator == NULL)
        return;
    struct buf differences = BUF_INIT;
    struct error error;
    const char *adoption = "";
    bool is_complete = true;
    for (struct step *step = plan->steps; step < plan->steps + plan->count; step++) {
        if (step->type == &step_kind && step->state == STEP_IN_PLACE && !step_kind_remember(plan, step) &&
            step->code == CLI_PERMISSION)
            step_set(step, STEP_IN_PLACE, "only lease_owner can record its settings");
        is_complete &= !is_open(step) && step->state != STEP_UNSEEN;
        if (step->type == &step_fences && step->state == STEP_DIFFERS)
            adoption = "another installation has served it, as before Leasehold was installed anew";
        else if (is_open(step) && !awaits_first_script(plan, step))
            append_step(step, &differences);
    }
    if (!history_write(plan, is_complete, &error) ||
        !history_report(plan, "setup_differs", buf_text(&differences), &error) ||
        !history_report(plan, "not_adopted", adoption, &error))
        warn(plan, &error);
    buf_release(&differences);
}

void outcome_record_mistakes(struct plan *plan) {
    struct buf mistakes = BUF_INIT;
    struct error error;
    for (const struct step *step = plan->steps; step < plan->steps + plan->count; step++)
        if (step->state == STEP_FAILED)
            append_step(step, &mistakes);
    if (plan->coordinator != NULL && !history_report(plan, "setup_differs", buf_text(&mistakes), &error))
        warn(plan, &error);
    buf_release(&mistakes);
}

enum cli_exit outcome_dismiss(struct cli *cli, const char *application) {
    struct db *db = NULL;
    struct error error;
    bool is_ok = cli_connect(cli, 0, CLI_QUERY_MS, &db, &error) &&
                 setup_write(db, cli_query("apply/dismiss"), (const char *const[]){application, NULL}, &error);
    db_free(db);
    if (!is_ok)
        return cli_fail_with(cli, &error);
    cli_note(cli, "dismissed: 'leasectl stuck' now reports no run of 'leasectl apply' for %s", application);
    return CLI_YES;
}
