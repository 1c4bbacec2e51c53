/* What may stand next on a command line, from the tables that parse it: commands, their options, the settings, and the words and values
 * whose names say what they are. The scripts of 'leasectl completion' ask for it at each press of the key; pure, and without settings.
 *
 * A value is known by what help calls it: `a|b|c` are the values themselves, and names in capitals are looked up in one table here. */
#include "coordinator/cli/cli.h"

#include "common/lease.h"
#include "common/topics.h"

#include <ctype.h>
#include <string.h>

enum { KNOWN_MAX = 2 * ARGUMENTS_OPTIONS_MAX };

struct known {
    char flag[48]; /* "--kind" */
    char letter;
    const char *value; /* NULL: takes none */
    const char *help;
};

struct completion {
    const struct cli_command *command; /* NULL: not said yet */
    struct buf said;                   /* the words of the command's name so far */
    size_t words;                      /* behind it */
    const struct known *awaits;        /* the last word is this option's value */
    struct known known[KNOWN_MAX];     /* the options that count here */
    size_t known_count;
    const char *last; /* what is there of the word that is completed */
    struct buf *out;
};

/* ---- candidates ---- */

static void suggest_sized(struct completion *completion, const char *word, size_t size, const char *what) {
    size_t begun = strlen(completion->last);
    if (size < begun || strncmp(word, completion->last, begun) != 0)
        return;
    buf_append(completion->out, word, size);
    if (what != NULL)
        buf_appendf(completion->out, "\t%s", what);
    buf_append_byte(completion->out, '\n');
}

static void suggest(struct completion *completion, const char *word, const char *what) {
    suggest_sized(completion, word, strlen(word), what);
}

static void suggest_formats(struct completion *completion) {
    for (size_t i = 0; output_format_names[i] != NULL; i++)
        suggest(completion, output_format_names[i], NULL);
}

static void suggest_states(struct completion *completion) {
    for (unsigned state = 0; state < LEASE_STATE_COUNT; state++)
        suggest(completion, lease_state_name((enum lease_state)state), NULL);
}

/* The states, and what lease.leases makes of a held one by the clock of now. */
static void suggest_conditions(struct completion *completion) {
    suggest_states(completion);
    suggest(completion, "covering", "held; its resources are still being covered");
    suggest(completion, "lapsed", "held, and past its expiry");
    suggest(completion, "unfenced", "in progress without a grant");
    suggest(completion, "resting", "a transfer that is on hold or withheld");
}

static void suggest_outcomes(struct completion *completion) {
    for (unsigned outcome = 0; outcome < LEASE_OUTCOME_COUNT; outcome++)
        suggest(completion, lease_outcome_name((enum lease_outcome)outcome), NULL);
}

static void suggest_topics(struct completion *completion) {
    for (unsigned id = 0; id < TOPIC_COUNT; id++)
        suggest(completion, topic_get((enum topic_id)id)->name, topic_get((enum topic_id)id)->contents);
}

/* Those that come with Leasehold: a kind is what `<kind>.events` is the topic of. */
static void suggest_kinds(struct completion *completion) {
    for (unsigned id = 0; id < TOPIC_COUNT; id++) {
        const char *name = topic_get((enum topic_id)id)->name, *end = strstr(name, ".events");
        if (end != NULL)
            suggest_sized(completion, name, (size_t)(end - name), NULL);
    }
}

static const struct {
    const char *name; /* as help calls the value */
    void (*suggest)(struct completion *completion);
} values[] = {
    {"FORMAT", suggest_formats},   {"STATE", suggest_states}, {"CONDITION", suggest_conditions},
    {"OUTCOME", suggest_outcomes}, {"TOPIC", suggest_topics}, {"KIND", suggest_kinds},
};

static void suggest_values(struct completion *completion, const char *name, size_t size) {
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++)
        if (strlen(values[i].name) == size && memcmp(values[i].name, name, size) == 0)
            values[i].suggest(completion);
    for (const char *at = name, *end = name + size; at < end && islower((unsigned char)*name);) {
        const char *bar = memchr(at, '|', (size_t)(end - at));
        size_t one = (size_t)((bar ? bar : end) - at);
        suggest_sized(completion, at, one, NULL);
        at += one + 1;
    }
}

/* ---- words, as the usage names them: "[apply|plan] [--wait SECONDS]" has one ---- */

/* The words come first in a usage; the first option ends them. */
static const char *word_of_usage(const char *usage, size_t index, size_t *ret_size) {
    for (;; index--) {
        usage += strspn(usage, " [");
        *ret_size = strcspn(usage, " ]");
        if (*ret_size == 0 || *usage == '-')
            return NULL;
        if (index == 0)
            return usage;
        usage += *ret_size;
        usage += strspn(usage, "].");
    }
}

static void suggest_word(struct completion *completion) {
    size_t size;
    const char *word = word_of_usage(completion->command->usage, completion->words, &size);
    if (word != NULL)
        suggest_values(completion, word, size);
}

/* ---- the next word of a command's name ---- */

/* Where the name goes on behind what was said; NULL: it is another command's. */
static const char *rest_of_name(const struct completion *completion, const struct cli_command *command) {
    size_t said = completion->said.size;
    if (said == 0)
        return command->name;
    bool goes_on = strncmp(command->name, buf_text(&completion->said), said) == 0 && command->name[said] == ' ';
    return goes_on ? command->name + said + 1 : NULL;
}

static bool is_suggested(const struct completion *completion, size_t before, const char *word, size_t size) {
    for (size_t i = 0; i < before; i++) {
        const char *other = rest_of_name(completion, cli_commands[i]);
        if (other != NULL && strcspn(other, " ") == size && memcmp(other, word, size) == 0)
            return true;
    }
    return false;
}

static void suggest_commands(struct completion *completion) {
    for (size_t i = 0; cli_commands[i] != NULL; i++) {
        const char *rest = rest_of_name(completion, cli_commands[i]);
        size_t size = rest != NULL ? strcspn(rest, " ") : 0;
        if (size > 0 && !is_suggested(completion, i, rest, size))
            suggest_sized(completion, rest, size, rest[size] == '\0' ? cli_commands[i]->summary : NULL);
    }
}

/* ---- options ---- */

static void know(struct completion *completion, const char *flag, char letter, const char *value, const char *help) {
    if (completion->known_count == KNOWN_MAX)
        return;
    struct known *known = &completion->known[completion->known_count++];
    *known = (struct known){.letter = letter, .value = value, .help = help};
    snprintf(known->flag, sizeof known->flag, "%s", flag);
}

static void know_setting(void *context, const struct config_told *told) {
    know(context, told->flag, 0, told->value, told->help);
}

static void know_options(struct completion *completion, const struct argument_option *options) {
    for (; options != NULL && options->name != NULL; options++) {
        char flag[48];
        snprintf(flag, sizeof flag, "--%s", options->name);
        know(completion, flag, options->letter, options->value, options->help);
    }
}

static const struct known *find_known(const struct completion *completion, const char *word) {
    for (size_t i = 0; i < completion->known_count; i++) {
        const struct known *known = &completion->known[i];
        if (strcmp(word, known->flag) == 0 || (known->letter != 0 && word[1] == known->letter && word[2] == '\0'))
            return known;
    }
    return NULL;
}

static void suggest_options(struct completion *completion) {
    for (size_t i = 0; i < completion->known_count; i++)
        suggest(completion, completion->known[i].flag, completion->known[i].help);
}

/* ---- reading the line ---- */

static void take_name(struct completion *completion, const char *word) {
    if (completion->said.size == 0 && strcmp(word, "help") == 0)
        return; /* 'leasectl help COMMAND' */
    if (completion->said.size > 0)
        buf_append_byte(&completion->said, ' ');
    buf_append_text(&completion->said, word);
    for (size_t i = 0; cli_commands[i] != NULL; i++)
        if (strcmp(cli_commands[i]->name, buf_text(&completion->said)) == 0) {
            completion->command = cli_commands[i];
            know_options(completion, cli_commands[i]->options);
            know_options(completion, cli_common_options);
        }
}

static void take_word(struct completion *completion, const char *word) {
    if (completion->awaits != NULL) {
        completion->awaits = NULL;
    } else if (word[0] == '-' && word[1] != '\0') {
        const struct known *known = find_known(completion, word);
        bool takes_next = known != NULL && known->value != NULL && known->value[0] != '['; /* "[=SECONDS]" stands in the same word */
        completion->awaits = takes_next ? known : NULL;
    } else if (completion->command == NULL) {
        take_name(completion, word);
    } else {
        completion->words++;
    }
}

void completion_append(int count, char *const *words, struct buf *out) {
    struct completion completion = {.last = count > 0 ? words[count - 1] : "", .out = out};
    config_help_each(options_schema(OPTIONS_LEASECTL), know_setting, &completion);
    for (int i = 0; i < count - 1; i++)
        take_word(&completion, words[i]);
    if (completion.awaits != NULL)
        suggest_values(&completion, completion.awaits->value, strlen(completion.awaits->value));
    else if (completion.last[0] == '-')
        suggest_options(&completion);
    else if (completion.command == NULL)
        suggest_commands(&completion);
    else
        suggest_word(&completion);
    buf_release(&completion.said);
}
