/* The step of `leasectl apply` that finds a database which another installation has served. */
#include "coordinator/cli/apply/adoption.h"
#include "coordinator/cli/apply/plan.h"

static bool look_at_fences(struct plan *plan, struct step *step) {
    struct adoption adoption;
    struct error error;
    if (plan->coordinator == NULL)
        return step_set(step, STEP_UNSEEN, "no --database or LEASE_DATABASE is set");
    if (!adoption_look(plan->coordinator, plan->db, false, &adoption, &error))
        return step_fail_in_leasehold(step, &error);
    step->state = adoption_is_needed(&adoption) ? STEP_DIFFERS : STEP_IN_PLACE;
    if (step->state == STEP_DIFFERS) {
        step->is_tolerated = arguments_has(&plan->cli->arguments, "allow-unadopted");
        adoption_append_cause(&adoption, &step->detail);
        buf_append_text(&step->detail, "; " ADOPTION_CONDITION ", run '" ADOPTION_COMMAND "'");
    }
    return true;
}

const struct step_type step_fences = {"fences", look_at_fences, NULL, NULL};
