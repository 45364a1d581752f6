using System.CommandLine;

namespace Barnabas.App.Commands.Completion;

/// <summary><c>barnabas completion</c>: prints a shell script that completes commands, options, topics and groups. Stateless.</summary>
internal static class CompletionCommand
{
    // Each script calls the program with the current line and the cursor position. Names come from the cluster and are untrusted, so the
    // shell must never evaluate them.
    private const string Bash = """
        # source <(barnabas completion bash)
        _barnabas() {
          local word=${COMP_WORDS[COMP_CWORD]} each
          COMPREPLY=()
          while IFS= read -r each; do
            if [[ -n $each && $each == "$word"* ]]; then COMPREPLY+=("$(printf %q "$each")"); fi
          done < <("${COMP_WORDS[0]}" "[suggest:$COMP_POINT]" "$COMP_LINE" 2>/dev/null)
        }
        complete -o default -F _barnabas barnabas

        """;

    private const string Zsh = """
        # source <(barnabas completion zsh)
        _barnabas() {
          local line="${(j: :)words[1,CURRENT]}"
          local -a found=("${(@f)$("${words[1]}" "[suggest:${#line}]" "$line" 2>/dev/null)}")
          found=(${found:#})
          (( $#found )) && compadd -- "${found[@]}" || _files
        }
        compdef _barnabas barnabas

        """;

    private const string Fish = """
        # barnabas completion fish | source
        function __barnabas
          set -l line (commandline -cp | string collect)
          set -l word (commandline -ct)
          set -l found (barnabas "[suggest:"(string length -- "$line")"]" "$line" 2>/dev/null | string match -- "$word*")
          if count $found >/dev/null
            string join \n -- $found
          else
            __fish_complete_path "$word"
          end
        end
        complete -c barnabas -f -a '(__barnabas)'

        """;

    private const string PowerShell = """
        # barnabas completion powershell | Out-String | Invoke-Expression
        Register-ArgumentCompleter -Native -CommandName barnabas -ScriptBlock {
          param($word, $line, $position)
          barnabas "[suggest:$position]" "$line" 2>$null | Where-Object { $_ -like "$word*" } | ForEach-Object {
            $text = if ($_ -match '^[\w.=/:+-]+$') { $_ } else { "'" + $_.Replace("'", "''") + "'" }
            [System.Management.Automation.CompletionResult]::new($text, $_, 'ParameterValue', $_)
          }
        }

        """;

    public static Command CreateCommand()
    {
        var shell = new Argument<string>("shell") { Description = "bash, zsh, fish or powershell" };
        shell.CompletionSources.Add("bash", "zsh", "fish", "powershell");
        var command = new Command("completion", "Print a shell completion script. Its first line shows how to load it") { shell };
        command.SetCheckedAction(
            (parsed, _) =>
            {
                Console.Out.Write(
                    parsed.GetValue(shell) switch
                    {
                        "bash" => Bash,
                        "zsh" => Zsh,
                        "fish" => Fish,
                        "powershell" or "pwsh" => PowerShell,
                        var unknown => throw new ArgumentException(
                            $"unsupported shell '{unknown}'; expected bash, zsh, fish or powershell"
                        ),
                    }
                );
                return Task.FromResult(0);
            }
        );
        return command;
    }
}
