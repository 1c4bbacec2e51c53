/* Text as HTML. Whatever comes from the database goes through here: what a terminal must not see, a page does not show either
 * (report/text.h), and no text can become markup. Pure functions. */
#ifndef LEASE_CONSOLE_HTML_H
#define LEASE_CONSOLE_HTML_H

#include "common/buf.h"

/* For contents, and for attributes in double quotes. */
void html_append(struct buf *page, const char *text);
/* For an attribute whose value is sent back: hidden characters stay, or it would name something else. */
void html_append_value(struct buf *page, const char *text);
/* A value behind '=' in an address. */
void html_append_in_url(struct buf *page, const char *text);
/* "cleanup/file-17" as a link to the page of that lease; other text as it is. */
void html_append_lease(struct buf *page, const char *name);
/* The addresses of the pages of the lease "cleanup/file-17" and of a job, for an attribute. */
void html_append_lease_address(struct buf *page, const char *name);
void html_append_job_address(struct buf *page, const char *kind, const char *job);
/* Text in which no line ends within a name or an option, such as 2026-06 or --actor. */
void html_append_unbroken(struct buf *page, const char *text);
/* "contract/42" as a link to who has it. */
void html_append_resource(struct buf *page, const char *name);

#endif
