/* See json_build.h. */
#include "coordinator/cli/json_build.h"

#include "coordinator/report/text.h"

#include <stdlib.h>
#include <string.h>

json_t *json_build_array(void) {
    return memory_or_exit(json_array());
}

json_t *json_build_object(void) {
    return memory_or_exit(json_object());
}

json_t *json_build_string(const char *bytes, size_t size) {
    json_t *string = json_stringn(bytes, size);
    if (string != NULL)
        return string;
    struct buf repaired = BUF_INIT;
    buf_json_string(&repaired, bytes, size);
    string = memory_or_exit(json_loadb(repaired.data, repaired.size, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL));
    buf_release(&repaired);
    return string;
}

void json_build_add(json_t *array, json_t *value) {
    if (json_array_append_new(array, value) != 0)
        memory_or_exit(NULL);
}

void json_build_set(json_t *object, const char *name, json_t *value) {
    json_t *key = json_build_string(name, strlen(name));
    if (json_object_set_new_nocheck(object, json_string_value(key), value) != 0)
        memory_or_exit(NULL);
    json_decref(key);
}

void json_build_add_text(json_t *array, const char *text) {
    json_build_add(array, text != NULL ? json_build_string(text, strlen(text)) : json_null());
}

void json_build_set_text(json_t *object, const char *name, const char *text) {
    if (text != NULL)
        json_build_set(object, name, json_build_string(text, strlen(text)));
}

void json_build_set_bytes(json_t *object, const char *name, const void *bytes, size_t size) {
    if (bytes == NULL)
        return;
    if (text_is_utf8(bytes, size)) {
        json_build_set(object, name, json_build_string(bytes, size));
        return;
    }
    struct buf key = BUF_INIT, encoded = BUF_INIT;
    buf_appendf(&key, "%s_base64", name);
    text_append_base64(&encoded, bytes, size);
    json_build_set_text(object, buf_text(&key), buf_text(&encoded));
    buf_release(&key);
    buf_release(&encoded);
}

void json_build_finish(json_t *value, struct buf *text) {
    char *dumped = memory_or_exit(json_dumps(value, JSON_COMPACT));
    buf_json_text(text, dumped, strlen(dumped));
    free(dumped);
    json_decref(value);
}
