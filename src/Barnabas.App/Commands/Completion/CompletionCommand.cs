using System.CommandLine;

namespace Barnabas.App.Commands.Completion;

/// <summary>
/// <c>barnabas completion</c>: what a shell runs at its start, so that the tabulator key completes commands, options, topics and groups. Stateless.
/// </summary>
internal static class CompletionCommand
{
    // Each asks the program itself, with the line so far and the place in it. Names come from others: a shell must never take them for code.
    private const string Bash = """
        # source <(barnabas completion bash)
        _barnabas() {
          local word=${COMP_WORDS[COMP_CWORD]} each
          COMPREPLY=()
          while IFS= read -r each; do
            [[ -n $each && $each == "$word"* ]] && COMPREPLY+=("$(printf %q "$each")")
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

    /// <summary>The command.</summary>
    public static Command New()
    {
        var shell = new Argument<string>("shell") { Description = "bash, zsh, fish or powershell" };
        shell.CompletionSources.Add("bash", "zsh", "fish", "powershell");
        var command = new Command("completion", "Prints what has a shell complete commands, topics and groups; its first line says how to use it") { shell };
        command.Does((parsed, _) =>
        {
            Console.Out.Write(parsed.GetValue(shell) switch
            {
                "bash" => Bash, "zsh" => Zsh, "fish" => Fish, "powershell" or "pwsh" => PowerShell,
                var other => throw new ArgumentException($"there is nothing for '{other}'; there are bash, zsh, fish and powershell"),
            });
            return Task.FromResult(0);
        });
        return command;
    }
}
