using System.Diagnostics;
using System.Text;

namespace Barnabas.Shared;

/// <summary>The exit code, standard output and standard error of a completed command.</summary>
internal sealed record CommandResult(string Name, int ExitCode, byte[] Output, string Errors)
{
    public string Text => Encoding.UTF8.GetString(Output);

    /// <summary>Fails the test with the command's output unless the command succeeded.</summary>
    public CommandResult Succeeded()
    {
        Assert.True(ExitCode == 0, $"{Name} exited with {ExitCode}\n{Tail(Text)}\n{Tail(Errors)}");
        return this;
    }

    private static string Tail(string text) => text.Length <= 4000 ? text : $"…{text[^4000..]}";
}

/// <summary>Runs commands to completion. Stateless.</summary>
internal static class Command
{
    /// <summary>
    /// Runs a command with the given standard input, and fails the test on timeout. Pass <paramref name="limit"/> only for unusually long
    /// work.
    /// </summary>
    public static CommandResult Run(
        string program,
        IEnumerable<string> arguments,
        ReadOnlyMemory<byte> input = default,
        TimeSpan? limit = null
    )
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            RedirectStandardInput = true,
            StandardErrorEncoding = Encoding.UTF8,
            WorkingDirectory = Path.GetTempPath(),
        };
        using var process = Programs.Start(start);
        var output = new MemoryStream();
        var reading = process.StandardOutput.BaseStream.CopyToAsync(output);
        var errors = process.StandardError.ReadToEndAsync();
        var writing = WriteInputAsync(process, input);
        if (!process.WaitForExit(limit ??= Polling.Limit))
        {
            process.Kill(entireProcessTree: true);
            throw new TimeoutException(
                $"{program} {string.Join(' ', start.ArgumentList)} did not exit within {limit.Value.TotalSeconds} s\n{errors.Result}"
            );
        }

        Task.WaitAll(reading, errors, writing);
        var name = $"{Path.GetFileName(program)} {string.Join(' ', start.ArgumentList)}";
        return new CommandResult(name, process.ExitCode, output.ToArray(), errors.Result);
    }

    private static async Task WriteInputAsync(Process process, ReadOnlyMemory<byte> input)
    {
        try
        {
            await process.StandardInput.BaseStream.WriteAsync(input);
            process.StandardInput.Close();
        }
        catch (IOException)
        {
            // The command exited without reading all its input. Its exit code shows whether that is an error.
        }
    }
}
