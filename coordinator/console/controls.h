/* Sections with buttons for operator actions. files/actions.js handles the buttons. */
#ifndef LEASE_CONSOLE_CONTROLS_H
#define LEASE_CONSOLE_CONTROLS_H

#include "coordinator/console/rows.h"

rows_draw_fn controls_draw_kinds; /* counts that link to their lists; pause or resume */
rows_draw_fn controls_draw_lease; /* one lease and its errors; retry or cancel; its payload */

#endif
