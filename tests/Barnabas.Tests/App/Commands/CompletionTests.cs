using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands;

[Collection(CommandsCollection.Name)]
public sealed class CompletionTests(CommandShell shell)
{
    // Calls the completion function as bash does when Tab is pressed at the end of a line.
    private const string Tab = """
        tab() {
          COMP_LINE=$1 COMP_POINT=${#1} COMP_WORDS=($1) COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
          if [[ $1 == *' ' ]]; then COMP_WORDS+=(''); COMP_CWORD=$((COMP_CWORD + 1)); fi
          # A lookup gives up after a second so that the shell stays responsive. A user would press Tab again.
          for _ in {1..20}; do _barnabas; [[ -z ${COMPREPLY[*]} ]] || break; done
          echo "$1: ${COMPREPLY[*]}"
        }
        source <(barnabas completion bash)

        """;

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Bash_completes_commands_options_and_existing_names()
    {
        var result = await shell.RunAsync(
            """
            barnabas topic create shoes
            barnabas topic create ships
            echo x | barnabas produce shoes
            barnabas consume shoes --from start -n 1 --group '$(touch hacked)' > read
            """
                + "\n"
                + Tab
                + """
                tab 'barnabas com'
                tab 'barnabas topic des'
                tab 'barnabas consume sh'
                tab 'barnabas consume shoes --fr'
                tab 'barnabas consume shoes --from ea'
                tab 'barnabas produce shoes -z zs'
                tab 'barnabas group seek g --topic sho'
                tab 'barnabas group lag $'
                [[ -e hacked ]] || echo nothing was run
                """,
            "/bin/bash"
        );
        Assert.Equal(
            [
                "barnabas com: completion",
                "barnabas topic des: describe",
                "barnabas consume sh: ships shoes",
                "barnabas consume shoes --fr: --from",
                "barnabas consume shoes --from ea: earliest",
                "barnabas produce shoes -z zs: zstd",
                "barnabas group seek g --topic sho: shoes",
                @"barnabas group lag $: \$\(touch\ hacked\)",
                "nothing was run",
            ],
            result.Lines
        );
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Each_shell_has_a_script_and_completion_works_without_a_broker()
    {
        var result = await shell.RunAsync(
            """
            for shell in bash zsh fish powershell; do barnabas completion $shell | grep -c 'suggest:'; done
            line="barnabas topic describe -b $CLOSED zz"
            barnabas "[suggest:${#line}]" "$line"
            """
        );
        Assert.Equal(["1", "1", "1", "1"], result.Lines);
        Assert.Contains("consume <topic>", (await shell.RunAsync("barnabas --help")).Output);
        Assert.Contains("expected bash, zsh, fish or powershell", (await shell.RunAsync("barnabas completion sh")).Errors);
    }
}
