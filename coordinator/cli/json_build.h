/* Builds JSON with jansson, from texts of any origin. Out of memory ends the process.
 *
 * An item's payload never passes through here, because jansson would change how its numbers are written. */
#ifndef LEASE_CLI_JSON_BUILD_H
#define LEASE_CLI_JSON_BUILD_H

#include "common/buf.h"

#include <jansson.h>

json_t *json_build_array(void);
json_t *json_build_object(void);
/* Bytes that are not UTF-8 become U+FFFD. */
json_t *json_build_string(const char *bytes, size_t size);

/* These two take the value. */
void json_build_add(json_t *array, json_t *value);
void json_build_set(json_t *object, const char *name, json_t *value);

/* NULL adds a null. */
void json_build_add_text(json_t *array, const char *text);
/* NULL sets nothing. */
void json_build_set_text(json_t *object, const char *name, const char *text);
/* Bytes that are no text are set as NAME_base64. NULL sets nothing. */
void json_build_set_bytes(json_t *object, const char *name, const void *bytes, size_t size);

/* Appends the value as compact text that is safe on a terminal, and frees the value. */
void json_build_finish(json_t *value, struct buf *text);

#endif
