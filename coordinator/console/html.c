/* Escaping; see html.h. */
#include "coordinator/console/html.h"

#include "common/lease.h"
#include "coordinator/report/text.h"

#include <ctype.h>
#include <string.h>

static const char *entity_of(char byte) {
    switch (byte) {
    case '&': return "&amp;";
    case '<': return "&lt;";
    case '>': return "&gt;";
    case '"': return "&quot;";
    case '\'': return "&#39;";
    default: return NULL;
    }
}

void html_append_value(struct buf *page, const char *text) {
    for (const char *at = text; *at != '\0'; at++) {
        const char *entity = entity_of(*at);
        if (entity != NULL)
            buf_append_text(page, entity);
        else
            buf_append_byte(page, *at);
    }
}

void html_append(struct buf *page, const char *text) {
    struct buf shown = BUF_INIT;
    text_append_escaped(&shown, text, strlen(text));
    html_append_value(page, buf_text(&shown));
    buf_release(&shown);
}

void html_append_in_url(struct buf *page, const char *text) {
    for (const char *at = text; *at != '\0'; at++)
        if (isalnum((unsigned char)*at) || strchr("-._~", *at) != NULL)
            buf_append_byte(page, *at);
        else
            buf_appendf(page, "%%%02X", (unsigned)(unsigned char)*at);
}

void html_append_lease_address(struct buf *page, const char *name) {
    size_t size = strcspn(name, "/");
    buf_appendf(page, "/lease?kind=%.*s&amp;lease=", (int)size, name);
    html_append_in_url(page, name + size + 1);
}

void html_append_job_address(struct buf *page, const char *kind, const char *job) {
    buf_append_text(page, "/job?kind=");
    html_append_in_url(page, kind);
    buf_append_text(page, "&amp;job=");
    html_append_in_url(page, job);
}

void html_append_unbroken(struct buf *page, const char *text) {
    struct buf word = BUF_INIT;
    while (*text != '\0') {
        buf_reset(&word);
        buf_append(&word, text, *text == ' ' ? 1 : strcspn(text, " "));
        text += word.size;
        bool can_break = strpbrk(word.data, "-/") != NULL;
        buf_append_text(page, can_break ? "<span class=\"whole\">" : "");
        html_append(page, word.data);
        buf_append_text(page, can_break ? "</span>" : "");
    }
    buf_release(&word);
}

void html_append_lease(struct buf *page, const char *name) {
    const char *slash = strchr(name, '/');
    if (slash == NULL || slash[1] == '\0' || !lease_kind_is_well_formed(name, (size_t)(slash - name))) {
        html_append(page, name);
        return;
    }
    buf_append_text(page, "<a href=\"");
    html_append_lease_address(page, name);
    buf_append_text(page, "\">");
    html_append(page, name);
    buf_append_text(page, "</a>");
}

void html_append_resource(struct buf *page, const char *name) {
    buf_append_text(page, "<a href=\"/resource?resource=");
    html_append_in_url(page, name);
    buf_append_text(page, "\">");
    html_append(page, name);
    buf_append_text(page, "</a>");
}
