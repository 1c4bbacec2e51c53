/* leasectl completion: the script by which a shell asks this program what may stand next. The scripts know nothing themselves. */
#include "coordinator/cli/commands.h"

#include <string.h>

static const char bash_script[] =
    "# Completion of leasectl in bash: source <(leasectl completion bash)\n"
    "_leasectl() {\n"
    "    local word\n"
    "    COMPREPLY=()\n"
    "    while IFS=$'\\t' read -r word _; do\n"
    "        COMPREPLY+=(\"$word\")\n"
    "    done < <(\"${COMP_WORDS[0]}\" --complete \"${COMP_WORDS[@]:1:COMP_CWORD}\" 2>/dev/null)\n"
    "}\n"
    "complete -o default -F _leasectl leasectl\n";

static const char zsh_script[] =
    "#compdef leasectl\n"
    "# Completion of leasectl in zsh: source <(leasectl completion zsh), after compinit; or this text as _leasectl in the fpath\n"
    "_leasectl() {\n"
    "    local -a candidates\n"
    "    candidates=(\"${(@f)$(\"${words[1]}\" --complete \"${(@)words[2,CURRENT]}\" 2>/dev/null)}\")\n"
    "    candidates=(\"${(@)candidates:#}\")\n"
    "    if (( ${#candidates} == 0 )); then\n"
    "        _files\n"
    "    else\n"
    "        candidates=(\"${(@)candidates//:/\\\\:}\")\n"
    "        candidates=(\"${(@)candidates/$'\\t'/:}\")\n"
    "        _describe leasectl candidates\n"
    "    fi\n"
    "}\n"
    "if [ \"${funcstack[1]}\" = _leasectl ]; then _leasectl; else compdef _leasectl leasectl; fi\n";

static const char fish_script[] =
    "# Completion of leasectl in fish: leasectl completion fish | source; or this text as ~/.config/fish/completions/leasectl.fish\n"
    "function __leasectl_complete\n"
    "    set -l before (commandline -opc)\n"
    "    set -l last (commandline -ct)\n"
    "    set -l candidates ($before[1] --complete $before[2..-1] \"$last\" 2>/dev/null)\n"
    "    if test (count $candidates) -gt 0\n"
    "        printf '%s\\n' $candidates\n"
    "    else\n"
    "        __fish_complete_path \"$last\"\n"
    "    end\n"
    "end\n"
    "complete -c leasectl -f -a '(__leasectl_complete)'\n";

static const struct {
    const char *shell, *script;
} scripts[] = {{"bash", bash_script}, {"zsh", zsh_script}, {"fish", fish_script}};

static enum cli_exit run(struct cli *cli) {
    struct error error;
    for (size_t i = 0; i < sizeof scripts / sizeof scripts[0]; i++)
        if (strcmp(cli->arguments.words[0], scripts[i].shell) == 0) {
            fputs(scripts[i].script, cli->out);
            return CLI_YES;
        }
    error_set(&error, ERROR_REJECT, "usage", "completion is available for bash, zsh and fish, not for '%s'", cli->arguments.words[0]);
    return cli_fail_usage(cli, &error);
}

const struct cli_command command_completion = {
    .name = "completion",
    .usage = "bash|zsh|fish",
    .summary = "print a shell completion script",
    .help =
        "The script completes commands, options and known values (formats, states, outcomes, topics, kinds).\n"
        "It gets them from leasectl, so it keeps working after an upgrade.\n",
    .examples =
        "$ leasectl completion bash > /etc/bash_completion.d/leasectl\n"
        "  installs it for all users\n"
        "$ leasectl completion fish > ~/.config/fish/completions/leasectl.fish\n"
        "  installs it for you; in ~/.bashrc or ~/.zshrc (after compinit), use: source <(leasectl completion bash), or zsh\n",
    .words_least = 1,
    .words_most = 1,
    .judges_settings = true, /* a shell that starts must not fail over them */
    .run = run,
};
