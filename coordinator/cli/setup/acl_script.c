/* See acl_script.h. */
#include "coordinator/cli/setup/acl_script.h"

#include <ctype.h>
#include <string.h>

static void append_quoted(const char *text, struct buf *script) {
    buf_append_byte(script, '\'');
    for (; *text != '\0'; text++)
        buf_append(script, *text == '\'' ? "'\\''" : text, *text == '\'' ? strlen("'\\''") : 1);
    buf_append_byte(script, '\'');
}

static void append_variable(const char *party, struct buf *script) {
    for (; *party != '\0'; party++)
        buf_append_byte(script, (char)toupper((unsigned char)*party));
}

/* One that the file does not name comes from the environment. */
void acl_script_append_principal(const struct setup_section *kafka, const char *party, struct buf *script) {
    const char *principal = setup_section_get(kafka, party);
    append_variable(party, script);
    buf_append_byte(script, '=');
    if (principal != NULL) {
        buf_append_text(script, strchr(principal, ':') == NULL ? "User:" : "");
        append_quoted(principal, script);
    } else if (strcmp(party, "forwarder") == 0) {
        buf_append_text(script, "${FORWARDER:-$APPLICATION}");
    } else {
        buf_append_text(script, "${");
        append_variable(party, script);
        buf_appendf(script, ":?set it to the principal of the %s, such as User:name}", party);
    }
    buf_append_byte(script, '\n');
}

void acl_script_append_head(const char *title, struct buf *script) {
    buf_appendf(script,
                "#!/bin/sh\n# The Kafka ACLs of %s. It can be repeated:\n"
                "#   sh FILE --bootstrap-server HOST:PORT --command-config admin.properties\n"
                "set -eu\nKAFKA_ACLS=${KAFKA_ACLS:-kafka-acls.sh}\n",
                title);
}

void acl_script_append_grant(const char *party, const char *const *operations, const struct buf *resources,
                             struct buf *script) {
    buf_append_text(script, "\"$KAFKA_ACLS\" \"$@\" --add --allow-principal \"$");
    append_variable(party, script);
    buf_append_byte(script, '"');
    for (; *operations != NULL; operations++)
        buf_appendf(script, " --operation %s", *operations);
    buf_appendf(script, " \\\n %s\n", buf_text(resources));
}

void acl_script_append_own(const struct topic_list *topics, const char *group, struct buf *script) {
    struct buf all = BUF_INIT, outputs = BUF_INIT;
    for (const struct topic_seen *seen = topics->seen; seen < topics->seen + topics->count; seen++) {
        buf_appendf(&all, " --topic %s", buf_text(&seen->name));
        if (!seen->topic->is_input)
            buf_appendf(&outputs, " --topic %s", buf_text(&seen->name));
    }
    acl_script_append_head("the coordinators, and of the operator who creates their topics", script);
    acl_script_append_principal(NULL, "coordinator", script);
    acl_script_append_principal(NULL, "operator", script);
    acl_script_append_grant(
        "operator", (const char *const[]){"Create", "Describe", "DescribeConfigs", "AlterConfigs", NULL}, &all, script);
    acl_script_append_grant("coordinator", (const char *const[]){"Write", NULL}, &outputs, script);
    buf_appendf(&all, " --group %s", topics->prefix);
    append_quoted(group, &all);
    acl_script_append_grant("coordinator", (const char *const[]){"Read", NULL}, &all, script);
    buf_release(&all);
    buf_release(&outputs);
}
